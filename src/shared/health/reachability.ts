// Decides from the members' links which members are running, and which links between running members are broken.

import type { LinkStatus, ReceivedStatus } from '../../core/base/member-status.ts';

/** An older status says nothing about the present. The monitor asks for new ones every five seconds. */
const RECENT_MS = 7000;
/** Members that ping a silent peer notice its loss up to one ping interval apart. */
const DETECTION_SKEW_MS = 1200;

export class Reachability {
  readonly #local: ReceivedStatus;
  readonly #statuses: readonly ReceivedStatus[];

  /** @param statuses The local member first. */
  constructor(statuses: readonly ReceivedStatus[]) {
    this.#local = statuses[0]!;
    this.#statuses = statuses;
  }

  /** Whether this member, or a peer that it hears from, is connected to the member. Null if none has a link to it. */
  isRunning(id: number): boolean | null {
    if (id === this.#local.status.id) return true;
    const own = linkTo(this.#local, id);
    if (own !== undefined && own.state !== 'down') return true;
    // A status from before the local link went down would keep a crashed member alive for seconds.
    const ageMaxMs = Math.min(RECENT_MS, (own?.ageMs ?? Infinity) - DETECTION_SKEW_MS);
    const witnesses = this.#statuses.filter(one => one.ageMs < ageMaxMs && this.#isHeard(one));
    const links = witnesses.flatMap(witness => linkTo(witness, id) ?? []);
    if (links.some(({ state }) => state !== 'down')) return true;
    if (own === undefined && links.length > 0) return false;
    if (this.#statuses.some(one => one.status.id === id && one.ageMs < ageMaxMs)) return true;
    return own === undefined ? null : false;
  }

  /** The status of a running member, if it describes the present. */
  recent(id: number): ReceivedStatus | undefined {
    const received = this.#statuses.find(({ status }) => status.id === id);
    return received && received.ageMs < RECENT_MS && this.isRunning(id) ? received : undefined;
  }

  /** Whether a link that is not up has failed, and is not merely about to connect to a peer that has just started. */
  isBroken(from: ReceivedStatus, link: LinkStatus): boolean {
    if (link.state === 'up' || link.problem === null || !this.isRunning(link.to)) return false;
    const own = linkTo(this.#local, link.to);
    const runningForMs = own !== undefined && own.state !== 'down' ? own.ageMs : Infinity;
    // A reversed link comes into use as soon as the peer is back, before the member has dialed again.
    return runningForMs > from.ageMs + DETECTION_SKEW_MS;
  }

  #isHeard({ status }: ReceivedStatus): boolean {
    return linkTo(this.#local, status.id)?.state !== 'down';
  }
}

export function linkTo({ status }: ReceivedStatus, id: number): LinkStatus | undefined {
  return status.links.find(({ to }) => to === id);
}
