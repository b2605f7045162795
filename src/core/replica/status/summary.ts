// The statuses that the leader of a large cluster sends to every member. They suffice to find the same problems as the
// leader does, and their size does not grow with the number of healthy members.

import {
  CLOCK_SKEW_MS,
  clockAheadMs,
  LAGGING_ENTRIES,
  type LinkStatus,
  type ReceivedStatus,
} from '../../base/member-status.ts';

const OTHERS_MAX = 16;

/**
 * The leader's status and those of a few notable members, in a shortened form.
 * @param statuses The leader's first.
 */
export function summaryOf([leader, ...others]: readonly ReceivedStatus[]): ReceivedStatus[] {
  const { id, links, version } = leader!.status;
  const running = new Set([id, ...links.filter(one => one.state !== 'down').map(({ to }) => to)]);
  const isBroken = ({ to, state, problem }: LinkStatus) =>
    state !== 'up' && problem !== null && running.has(to);
  const committed = Math.max(0, ...others.map(({ status }) => status.commitIndex));
  const isNotable = ({ status, ageMs }: ReceivedStatus) =>
    Math.abs(clockAheadMs({ status, ageMs }, leader!)) > CLOCK_SKEW_MS ||
    status.problems.length > 0 ||
    status.links.some(isBroken) ||
    status.version !== version ||
    (status.appliedIndex > 0 && committed - status.appliedIndex >= LAGGING_ENTRIES);
  const notable = others
    .filter(one => running.has(one.status.id) && isNotable(one))
    .sort((a, b) => b.status.problems.length - a.status.problems.length)
    .slice(0, OTHERS_MAX);
  // A link that is up proves that the other end of a broken link is running.
  const ends = new Set(notable.flatMap(one => one.status.links.filter(isBroken).map(l => l.to)));
  const trimmed = ({ status, ageMs }: ReceivedStatus, isKept: (link: LinkStatus) => boolean) => ({
    status: { ...status, links: status.links.filter(isKept) },
    ageMs,
  });
  return [
    trimmed(leader!, ({ to, state }) => state !== 'up' || ends.has(to)),
    ...notable.map(one => trimmed(one, isBroken)),
  ];
}
