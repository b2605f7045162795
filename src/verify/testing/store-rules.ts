// The rules of checkStore(). Each gets two clients of one empty store, which stand for two processes.

import { verifyBackup } from '../../library/node/backups/format.ts';
import type { CheckpointStore, StoredLease } from '../../library/stores/checkpoint-options.ts';
import { type SampleOptions, sampleCheckpoint } from './sample-checkpoint.ts';

export type Rule = (a: StoreClient, b: StoreClient) => Promise<void>;
type Version = readonly [generation: number, index: number];

const LARGE = 2 ** 52;
const WRITERS = [1, 2, 3, 4, 5, 6];
const ROUNDS = 5;
/** Enough for a store with one record for each revision to prune some. */
const RENEWALS = 40;

export class StoreClient {
  readonly store: CheckpointStore;
  readonly signal: AbortSignal;

  constructor(store: CheckpointStore, signal: AbortSignal) {
    this.store = store;
    this.signal = signal;
  }

  async save(
    version: Version,
    [generation, index]: Version = version,
    sample: SampleOptions = {},
  ): Promise<boolean> {
    const options = { replacesUpTo: { generation, index }, keep: 2, signal: this.signal };
    return this.store.save(sampleCheckpoint(...version, sample), options);
  }

  /** Verifies the checksums too. */
  async load(): Promise<Version | null> {
    const bytes = await this.store.load({ signal: this.signal });
    if (bytes === null) return null;
    same('the type of the result of load()', typeof bytes, 'object');
    const { generation = 0, index } = await verifyBackup(bytes);
    return [generation, index];
  }

  async saveLease(lease: StoredLease): Promise<boolean> {
    return this.store.saveLease(lease, { signal: this.signal });
  }

  async loadLease(): Promise<StoredLease | null> {
    const lease = await this.store.loadLease({ signal: this.signal });
    return lease && { revision: lease.revision, value: lease.value };
  }
}

export const CHECKPOINT_RULES: Readonly<Record<string, Rule>> = {
  'load() returns null or the saved bytes': async (a, b) => {
    same('load() of an empty store', await b.load(), null);
    same('the first save()', await a.save([2, 2], [1, 1], { blocks: 20 }), true);
    same('load()', await b.load(), [2, 2]);
  },
  'save() compares the stored version with replacesUpTo': async (a, b) => {
    const saves: [version: Version, upTo: Version, isSaved: boolean][] = [
      [[2, 9], [0, 0], true],
      [[2, 10], [2, 10], true],
      [[2, 9], [2, 9], false],
      [[1, 99], [1, 99], false],
      [[3, 30], [2, 9], false],
      [[9, 30], [2, 10], true],
      [[10, 20], [10, 20], true],
      [[LARGE + 1, LARGE + 2], [10, 20], true],
      [[LARGE, LARGE + 3], [LARGE, LARGE + 3], false],
      [[LARGE + 1, LARGE + 1], [LARGE + 1, LARGE + 1], false],
    ];
    let stored: Version | null = null;
    for (const [version, upTo, isSaved] of saves) {
      same(
        `save() with replacesUpTo (${upTo}) over (${stored})`,
        await a.save(version, upTo),
        isSaved,
      );
      if (isSaved) stored = version;
      same('load()', await b.load(), stored);
    }
  },
  'only one of concurrent saves wins': async (a, b) => {
    for (let round = 1; round <= ROUNDS; round++) {
      const upTo = (await a.load()) ?? ([0, 0] as const);
      const versions = WRITERS.map((n): Version => [round, n]);
      await race(
        versions,
        (version, i) => (i % 2 ? a : b).save(version, upTo),
        () => b.load(),
      );
    }
  },
  'a save whose stream fails changes nothing': async (a, b) => {
    await a.save([1, 1]);
    const beforeEnd = (): Promise<void> => Promise.reject(new Error('the snapshot failed'));
    await rejects('save()', a.save([1, 3], [1, 3], { beforeEnd }));
    same('load()', await b.load(), [1, 1]);
    same('the next save()', await a.save([1, 2]), true);
  },
  'an aborted save changes nothing': async (a, b) => {
    await rejects('save()', new StoreClient(a.store, AbortSignal.abort()).save([1, 1]));
    same('load()', await b.load(), null);
  },
  'saveAside() does not change the checkpoint': async (a, b) => {
    const { store, signal } = a;
    await store.saveAside?.(sampleCheckpoint(5, 5), { signal });
    same('load()', await b.load(), null);
    same('save()', await a.save([1, 1]), true);
    // Several members of a replaced cluster may save the same state.
    await store.saveAside?.(sampleCheckpoint(5, 5), { signal });
    same('load()', await b.load(), [1, 1]);
  },
};

export const LEASE_RULES: Readonly<Record<string, Rule>> = {
  'loadLease() returns null or the saved record': async (a, b) => {
    same('loadLease() of an empty store', await b.loadLease(), null);
    const values = [JSON.stringify({ z: `'"\\$1 é 锁 🔒`, a: 'x'.repeat(4000) }), '{"a": 1.0}'];
    for (const [i, value] of values.entries()) {
      const lease = { revision: i + 1, value };
      same('saveLease()', await a.saveLease(lease), true);
      same('loadLease()', await b.loadLease(), lease);
    }
  },
  'saveLease() accepts only the next revision': async (a, b) => {
    same('saveLease() of revision 2 in an empty store', await a.saveLease(record(2)), false);
    for (let n = 1; n <= RENEWALS; n++)
      same(`saveLease() of revision ${n}`, await (n % 2 ? a : b).saveLease(record(n)), true);
    for (const n of [1, 2, RENEWALS - 1, RENEWALS, RENEWALS + 2]) {
      same(`saveLease() of revision ${n} over ${RENEWALS}`, await a.saveLease(record(n, 1)), false);
      same('loadLease()', await b.loadLease(), record(RENEWALS));
    }
  },
  'only one writer of a revision wins': async (a, b) => {
    for (let revision = 1; revision <= ROUNDS; revision++) {
      const leases = WRITERS.map(writer => record(revision, writer));
      await race(
        leases,
        (lease, i) => (i % 2 ? a : b).saveLease(lease),
        () => b.loadLease(),
      );
    }
  },
  'an aborted saveLease() changes nothing': async (a, b) => {
    await rejects(
      'saveLease()',
      new StoreClient(a.store, AbortSignal.abort()).saveLease(record(1)),
    );
    same('loadLease()', await b.loadLease(), null);
  },
  'the lease is independent of a save in progress': async (a, b) => {
    await a.saveLease(record(1));
    same('load() of a store with only a lease', await b.load(), null);
    const beforeEnd = async (): Promise<void> => {
      same('loadLease()', await a.loadLease(), record(1));
      same('saveLease()', await a.saveLease(record(2)), true);
    };
    same('save()', await a.save([1, 1], [1, 1], { beforeEnd }), true);
    same('loadLease() after save()', await b.loadLease(), record(2));
    await a.saveLease(record(3));
    same('load() after saveLease()', await b.load(), [1, 1]);
  },
};

/**
 * Writes the values concurrently, and checks that at most one write wins. A writer may throw under contention, and then its
 * value may be stored or not.
 */
export async function race<T>(
  values: readonly T[],
  write: (value: T, i: number) => Promise<boolean>,
  read: () => Promise<T | null>,
): Promise<void> {
  const results = await Promise.all(values.map((value, i) => write(value, i).catch(() => false)));
  const winners = values.filter((_, i) => results[i]);
  if (winners.length > 1) throw new Error(`${winners.length} writers got true`);
  const stored = await read();
  if (winners.length === 1) same('the stored value', stored, winners[0]);
  else if (!values.map(textOf).includes(textOf(stored))) throw new Error('no write was stored');
}

function record(revision: number, writer: number = 0): StoredLease {
  return { revision, value: JSON.stringify({ revision, writer }) };
}

export async function rejects(what: string, call: Promise<unknown>): Promise<void> {
  same(what, (await Promise.allSettled([call]))[0].status, 'rejected');
}

export function same(what: string, actual: unknown, expected: unknown): void {
  const found = textOf(actual);
  const wanted = textOf(expected);
  if (found === wanted) return;
  const short = (text: string): string =>
    text.length > 100 ? `${text.slice(0, 100)}… (${text.length} characters)` : text;
  throw new Error(`${what} was ${short(found)} instead of ${short(wanted)}`);
}

function textOf(value: unknown): string {
  return String(JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}n` : part)));
}
