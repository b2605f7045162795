import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import type {
  CheckpointStore,
  JournalRecord,
  StoredLease,
} from '../../library/stores/checkpoint-options.ts';
import { isNewer } from '../../library/stores/checkpoint-options.ts';
import { checkStore } from './store-check.ts';

type Store = Required<CheckpointStore>;
interface Data {
  saved?: { generation: number; index: number; bytes: Buffer };
  lease?: StoredLease | undefined;
  journal?: JournalRecord[];
  messages?: [string, Uint8Array][];
}
/** Replaces methods of a correct store. */
type Bug = (good: Store, data: Data) => Partial<Store>;

function correct(data: Data): Store {
  const journal = () => (data.journal ??= []);
  return {
    load: async () => data.saved?.bytes ?? null,
    async save(checkpoint, { replacesUpTo, signal }) {
      const bytes = await buffer(checkpoint);
      signal.throwIfAborted();
      if (data.saved && isNewer(data.saved, replacesUpTo)) return false;
      data.saved = { ...checkpoint, bytes };
      return true;
    },
    loadLease: async () => data.lease ?? null,
    async saveLease(lease, { signal }) {
      signal.throwIfAborted();
      if ((data.lease?.revision ?? 0) !== lease.revision - 1) return false;
      data.lease = lease;
      return true;
    },
    saveAside: async () => {},
    hasCheckpoint: async () => data.saved !== undefined,
    loadJournal: async after =>
      after === 'last'
        ? journal().slice(-1)
        : journal()
            .filter(({ sequence }) => sequence > after)
            .slice(0, 5),
    async appendJournal(record, { signal }) {
      signal.throwIfAborted();
      return (
        (journal().at(-1)?.sequence ?? 0) === record.sequence - 1 && journal().push(record) > 0
      );
    },
    async pruneJournal(before) {
      data.journal = journal().filter(
        (one, i, all) => one.sequence >= before || i === all.length - 1,
      );
    },
    async sendMessage(mailbox, bytes) {
      data.messages = [...(data.messages ?? []), [mailbox, bytes]];
    },
    async takeMessages(mailbox) {
      const all = data.messages ?? [];
      data.messages = all.filter(([to]) => to !== mailbox);
      return all.flatMap(([to, bytes]) => (to === mailbox ? [bytes] : []));
    },
  };
}

function storesWith(bug: Bug): (name: string) => Store {
  const all: Record<string, Data> = {};
  return name => {
    all[name] ??= {};
    return { ...correct(all[name]), ...bug(correct(all[name]), all[name]) };
  };
}

const signal = new AbortController().signal;
const ANY = { generation: Number.POSITIVE_INFINITY, index: 0 };
const acceptsLease =
  (accepts: (given: number, stored: number) => boolean | Promise<boolean>): Bug =>
  (_, data) => ({
    async saveLease(lease) {
      if (!(await accepts(lease.revision, data.lease?.revision ?? 0))) return false;
      data.lease = lease;
      return true;
    },
  });
const changesLease =
  (change: (lease: StoredLease) => object): Bug =>
  (_, data) => ({
    loadLease: async () => (data.lease ? { ...data.lease, ...change(data.lease) } : null),
  });

test.each<[string, string, Bug]>([
  [
    'only keeps sequence numbers unique',
    'also after pruning',
    (good, data) => ({
      appendJournal: async (record, options) =>
        record.sequence < (data.journal?.[0]?.sequence ?? 0) || good.appendJournal(record, options),
    }),
  ],
  [
    'prunes the last record',
    'also after pruning',
    (_, data) => ({
      pruneJournal: async before =>
        void (data.journal = data.journal!.filter(one => one.sequence >= before)),
    }),
  ],
  [
    'compares the sequence number before it appends',
    'one writer of a record',
    (good, data) => ({
      async appendJournal(record, options) {
        const [last] = (await good.loadJournal('last', options))!;
        return (last?.sequence ?? 0) === record.sequence - 1 && data.journal!.push(record) > 0;
      },
    }),
  ],
  [
    'reads messages before it deletes them',
    'taken twice',
    (good, data) => ({
      async takeMessages(mailbox, options) {
        const found = await (data.messages ?? []).filter(([to]) => to === mailbox);
        await good.takeMessages(mailbox, options);
        return found.map(([, bytes]) => bytes);
      },
    }),
  ],
  [
    'returns undefined when empty',
    'saved bytes',
    (_, data) => ({ load: async () => data.saved?.bytes as Buffer }),
  ],
  [
    'keeps bytes as text',
    'saved bytes',
    (_, data) => ({ load: async () => (data.saved ? Buffer.from(`${data.saved.bytes}`) : null) }),
  ],
  [
    'compares with the new version',
    'compares',
    good => ({ save: (c, o) => good.save(c, { ...o, replacesUpTo: c }) }),
  ],
  [
    'has 32-bit columns',
    'compares',
    good => ({ save: (c, o) => good.save({ ...c, index: c.index | 0 }, o) }),
  ],
  [
    'compares before it reads the stream',
    'concurrent saves',
    (good, data) => ({
      save: async (c, o) =>
        !(data.saved && isNewer(data.saved, o.replacesUpTo)) &&
        good.save(c, { ...o, replacesUpTo: ANY }),
    }),
  ],
  [
    'reports errors as conflicts',
    'stream fails',
    good => ({ save: (c, o) => good.save(c, o).catch(() => false) }),
  ],
  [
    'ignores the signal of save()',
    'aborted save',
    good => ({ save: (c, o) => good.save(c, { ...o, signal }) }),
  ],
  [
    'loads what was saved aside',
    'saveAside',
    good => ({
      saveAside: async c => void (await good.save(c, { signal, keep: 1, replacesUpTo: c })),
    }),
  ],
  [
    'returns the revision as a string',
    'saved record',
    changesLease(({ revision }) => ({ revision: `${revision}` })),
  ],
  [
    'truncates the value',
    'saved record',
    changesLease(({ value }) => ({ value: value.slice(0, 255) })),
  ],
  [
    'normalizes JSON',
    'saved record',
    changesLease(({ value }) => ({ value: JSON.stringify(JSON.parse(value)) })),
  ],
  [
    'caches the lease',
    'saved record',
    good => {
      let cached: StoredLease | null = null;
      return { loadLease: async o => (cached ??= await good.loadLease(o)) };
    },
  ],
  [
    'inserts any first revision',
    'next revision',
    acceptsLease((n, stored) => stored === 0 || n === stored + 1),
  ],
  [
    'skips revisions',
    'next revision',
    acceptsLease((n, stored) => (stored === 0 ? n === 1 : n > stored)),
  ],
  [
    'accepts a pruned revision',
    'next revision',
    acceptsLease((n, stored) => n === stored + 1 || n < stored - 10),
  ],
  [
    'reads and then writes the lease',
    'one writer',
    acceptsLease(async (n, stored) => n === stored + 1),
  ],
  [
    'ignores the signal of saveLease()',
    'aborted saveLease',
    good => ({ saveLease: lease => good.saveLease(lease, { signal }) }),
  ],
  [
    'rewrites the lease with the checkpoint',
    'independent',
    (good, data) => ({
      save(c, o) {
        const { lease } = data;
        return good.save(c, o).finally(() => Object.assign(data, { lease }));
      },
    }),
  ],
])('a store that %s is rejected', async (_, rule, bug) => {
  await expect(checkStore(storesWith(bug))).rejects.toThrow(new RegExp(`rule "[^"]*${rule}`));
});

test('a store whose lease waits for a save is rejected', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const open = storesWith(good => {
    let saving: Promise<boolean> | undefined;
    return {
      save: (c, o) => (saving = good.save(c, o)),
      async loadLease(o) {
        if (saving !== undefined) vi.advanceTimersByTime(60_000);
        await saving;
        return good.loadLease(o);
      },
    };
  });
  await expect(checkStore(open)).rejects.toThrow(/independent.*did not finish/);
});

test('a correct store passes, and one without a lease or a journal does not', async () => {
  const open = storesWith(() => ({}));
  await checkStore(open);
  const without = (method: string) => (name: string) => ({ ...open(name), [method]: undefined });
  await expect(checkStore(without('loadLease'))).rejects.toThrow('lacks loadLease()');
  await expect(checkStore(without('appendJournal'))).rejects.toThrow('lacks appendJournal()');
  await expect(checkStore(open, { lease: false as never })).rejects.toThrow('Add their methods');
});
