// What users of a client do at once while leaders die: writes under a watch, a lease kept alive, a lock and an
// election. They find out what was lost, doubled or held by two.

import { pause, until } from '../../../../support/process-wait.ts';

const AT_ONCE = 3;
const HELD_MS = 2;
const REFUSED_MS = 20;
/** A client that has met several dead members may not try again for some seconds. */
const GIVE_UP_MS = 30_000;

/** Each call may reject, for whatever reason; then it is made again. */
export interface TriedClient {
  /** Puts a key unless it is there. */
  create(key: string): Promise<void>;
  /** Tells of each put below a prefix from a revision on, until the signal or a failure ends it. */
  watch(prefix: string, from: number, told: Told, end: AbortSignal): Promise<void>;
  /** Keeps a lease with this key until the signal. Rejects when the lease ended before. */
  keepLease(key: string, renewed: () => void, end: AbortSignal): Promise<void>;
  lock(name: string, hold: () => Promise<void>): Promise<void>;
  lead(name: string, rule: () => Promise<void>): Promise<void>;
  has(key: string): Promise<boolean>;
  close(): void;
}

export type Told = (key: string, revision: number) => void;

interface Work {
  readonly client: TriedClient;
  readonly end: AbortSignal;
  /** Once for each event, renewal, hold or term. */
  readonly advance: () => void;
}

const JOBS = {
  watch: watchWrites,
  lease: keepLease,
  lock: (work: Work) => oneAtATime(work, hold => work.client.lock('lock', hold)),
  election: (work: Work) => oneAtATime(work, rule => work.client.lead('election', rule)),
} as const;

export type JobName = keyof typeof JOBS;

export class Users {
  /** How far each job is. */
  readonly counts: Record<JobName, number> = { watch: 0, lease: 0, lock: 0, election: 0 };
  /** What each job found wrong, after the signal; null for nothing. */
  readonly problems: Promise<Record<JobName, string | null>>;

  constructor(client: TriedClient, end: AbortSignal) {
    const names = Object.keys(JOBS) as JobName[];
    const jobs = names.map(async name => {
      const advance = () => {
        this.counts[name] += 1;
      };
      const problem = await JOBS[name]({ client, end, advance }).catch(String);
      return [name, problem] as const;
    });
    this.problems = Promise.all(jobs).then(Object.fromEntries);
  }
}

async function watchWrites({ client, end, advance }: Work): Promise<string | null> {
  const seen = new Set<string>();
  let last = 0;
  let problem: string | null = null;
  const told: Told = (key, revision) => {
    if (seen.has(key) || revision <= last) problem ??= `${key} came twice or too late`;
    seen.add(key);
    last = revision;
    advance();
  };
  const complete = new AbortController();
  const follow = async () => {
    while (!complete.signal.aborted) {
      await client.watch('w/', last + 1, told, complete.signal).catch(() => pause(REFUSED_MS));
    }
  };
  const watching = follow();
  const written = await together(async writer => {
    let count = 0;
    for (; !end.aborted; count++) await again(() => client.create(`w/${writer}/${count}`));
    return count;
  });
  await again(() => client.create('w/end'));
  const isTold = () => seen.has('w/end') || problem !== null;
  await until('the watch tells of the last write', isTold, GIVE_UP_MS);
  complete.abort();
  await watching;
  const count = written.reduce((sum, one) => sum + one, 1);
  return problem ?? (seen.size === count ? null : `${count} writes, ${seen.size} events`);
}

async function keepLease({ client, end, advance }: Work): Promise<string | null> {
  await client.keepLease('lease/key', advance, end);
  const isThere = await again(() => client.has('lease/key'));
  return isThere ? null : 'the key of the lease is gone';
}

async function oneAtATime(
  { end, advance }: Work,
  use: (held: () => Promise<void>) => Promise<void>,
): Promise<string | null> {
  let holders = 0;
  let most = 0;
  const held = async () => {
    holders += 1;
    most = Math.max(most, holders);
    await pause(HELD_MS);
    holders -= 1;
    advance();
  };
  await together(async () => {
    while (!end.aborted) await use(held).catch(() => pause(REFUSED_MS));
  });
  return most === 1 ? null : `${most} held it at once`;
}

function together<T>(run: (number: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: AT_ONCE }, (_, number) => run(number)));
}

/** For what may be done twice: its answer may have been lost. */
export async function again<T>(run: () => Promise<T>): Promise<T> {
  const { answer } = await until(
    'a call succeeds',
    async () => ({ answer: await run() }),
    GIVE_UP_MS,
  );
  return answer;
}

/** Resolves at once for a signal that was given. */
export function given(signal: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    if (signal.aborted) resolve();
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
