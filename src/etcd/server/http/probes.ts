// /health, /livez and /readyz. Probes read them, so bodies and status codes are those of etcd.

import { emptyRangeRequest } from '../../api/kv-codec.ts';
import { AlarmType } from '../../api/maintenance.ts';
import type { Member } from '../member/member.ts';

const CHECK_TIMEOUT_MS = 7000;

/** Resolves to null when all is well, else to the reason. */
type Check = (member: Member) => Promise<string | null>;

const CHECKS: Readonly<Record<string, Check>> = {
  serializable_read: async member => {
    const key = Uint8Array.of(0);
    const answer = member.kv.range({ ...emptyRangeRequest(), key, countOnly: true });
    return 'text' in answer ? answer.text : null;
  },
  linearizable_read: member => linearizableRead(member),
  data_corruption: async member => corruptionOf(member),
  // Check for a vote: a member that returns with an empty disk is not even a learner at first. The promotion must be
  // committed: until then the member list shows a learner, and a new leader may discard the entry.
  non_learner: async ({ id, driver, membership }) => {
    const versions = [driver.report().raft, membership.committedVersion()];
    const votes = versions.every(({ config }) => config.voters.includes(id));
    return votes || membership.awaitsDeclaration
      ? null
      : 'does not vote. To probe a learner, add ?exclude=non_learner';
  },
  declared_members: member => declaredMembers(member),
  one_cluster: async member => splitOf(member),
  authentication: async member => (member.callers.awaitsAuth ? 'it is not on yet' : null),
  stopping: async member => (member.stopping ? 'the server is stopping' : null),
};
export const LIVEZ = ['serializable_read'];
export const READYZ = [
  'data_corruption',
  'serializable_read',
  'linearizable_read',
  'non_learner',
  'declared_members',
  'one_cluster',
  'authentication',
  'stopping',
];

/** The part of a URL that probes read. */
interface ProbeUrl {
  readonly searchParams: {
    get(name: string): string | null;
    getAll(name: string): string[];
    has(name: string): boolean;
  };
}

export interface HttpResponse {
  readonly status: number;
  /** Plain text when left out. */
  readonly type?: string;
  readonly body: string;
}

export const NOT_FOUND: HttpResponse = { status: 404, body: '404 page not found\n' };

export async function health(member: Member, url: ProbeUrl): Promise<HttpResponse> {
  if (member.driver.leader === 0) return healthResponse('RAFT NO LEADER');
  if (splitOf(member) !== null) return healthResponse('TWO CLUSTERS');
  if (member.callers.awaitsAuth) return healthResponse('AUTHENTICATION OFF');
  const isExcluded = url.searchParams.getAll('exclude').includes('CORRUPT');
  if (!isExcluded && corruptionOf(member) !== null) return healthResponse('ALARM CORRUPT');
  const isFull = member.alarms.raised().some(({ alarm }) => alarm === AlarmType.NOSPACE);
  if (isFull && !url.searchParams.getAll('exclude').includes('NOSPACE'))
    return healthResponse('ALARM NOSPACE');
  const serializable = url.searchParams.get('serializable') === 'true';
  const check = serializable ? CHECKS.serializable_read! : linearizableRead;
  const problem = await check(member);
  return healthResponse(problem === null ? '' : `RANGE ERROR:${problem}`);
}

export async function checks(
  member: Member,
  all: readonly string[],
  only: string | undefined,
  url: ProbeUrl,
): Promise<HttpResponse> {
  const names = all
    .filter(name => name !== 'declared_members' || member.config.autoMembers)
    .filter(name => name !== 'authentication' || member.config.rootPasswordFile !== null)
    .filter(name => name !== 'one_cluster' || splitOf(member) !== null);
  if (only !== undefined && !names.includes(only)) return NOT_FOUND;
  const excluded = new Set(url.searchParams.getAll('exclude').flatMap(e => e.split(',')));
  const chosen = only === undefined ? names.filter(name => !excluded.has(name)) : [only];
  const lines: string[] = [];
  let failed = false;
  for (const name of chosen) {
    const problem = await CHECKS[name]!(member);
    failed ||= problem !== null;
    lines.push(problem === null ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`);
  }
  const detailed = failed || url.searchParams.has('verbose');
  return {
    status: failed ? 503 : 200,
    body: (detailed ? lines.join('') : '') + (failed ? '' : 'ok\n'),
  };
}

/**
 * Reports corruption only if an operator or a majority confirmed it. Otherwise probes would take every member out of
 * service.
 */
function corruptionOf({ storeCheck, alarms, id }: Member): string | null {
  if (alarms.raised().some(({ alarm }) => alarm === AlarmType.CORRUPT))
    return 'alarm activated: CORRUPT';
  const alarm = storeCheck.alarms.get(id);
  return alarm?.isOutvoted ? alarm.text : null;
}

/** etcd has no such check, so it is listed only while it fails. */
function splitOf({ membership }: Member): string | null {
  return membership.waitCode === 'membersElsewhere' ? membership.waitsFor : null;
}

/** Keeps a rollout from stopping the next member while removals are pending, which could cost the quorum. */
async function declaredMembers(member: Member): Promise<string | null> {
  if (member.hasSettled) return null;
  if (member.driver.leader === 0) return 'no leader is known';
  // After the read, this member has the membership that was committed when the probe began.
  const problem = (await linearizableRead(member)) ?? member.membership.rolloutWait;
  member.hasSettled ||= problem === null;
  return problem;
}

function linearizableRead(member: Member): Promise<string | null> {
  return new Promise(resolve => {
    const timer = member.host.clock.after(CHECK_TIMEOUT_MS, () => resolve('timed out'));
    const settle = (problem: string | null) => {
      timer.cancel();
      resolve(problem);
    };
    member.driver.read({ ready: () => settle(null), failed: error => settle(error.message) });
  });
}

function healthResponse(reason: string): HttpResponse {
  const healthy = reason === '';
  return jsonResponse(healthy ? 200 : 503, { health: healthy ? 'true' : 'false', reason });
}

export function jsonResponse(status: number, body: object): HttpResponse {
  return { status, type: 'application/json', body: JSON.stringify(body) };
}
