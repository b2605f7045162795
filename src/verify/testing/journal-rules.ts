// The rules of checkStore() for the journal and for the messages of standbys. They apply if the store has those methods.

import type { JournalRecord } from '../../library/stores/checkpoint-options.ts';
import { type Rule, race, rejects, type StoreClient, same } from './store-rules.ts';

const RECORDS = 12;
const WRITERS = [1, 2, 3, 4, 5, 6];
/** Every byte value, and more than a store may keep in line. */
const BYTES = Uint8Array.from({ length: 300_000 }, (_, i) => i % 257);

export const JOURNAL_RULES: Readonly<Record<string, Rule>> = {
  'loadJournal() returns the records in order': async (a, b) => {
    same('loadJournal(0) of an empty store', await load(b, 0), []);
    same("loadJournal('last') of an empty store", await load(b, 'last'), []);
    const records = [
      record(1),
      { sequence: 2, data: BYTES },
      ...range(3, RECORDS).map(n => record(n)),
    ];
    for (const one of records)
      same(`appendJournal() of record ${one.sequence}`, await append(a, one), true);
    for (const after of [0, 1, RECORDS - 1, RECORDS])
      same(`loadJournal(${after})`, await load(b, after), records.slice(after).map(plain));
    same("loadJournal('last')", await load(b, 'last'), [plain(record(RECORDS))]);
    same('load() of a store with only a journal', await b.load(), null);
  },
  'appendJournal() accepts only the next sequence number, also after pruning': async (a, b) => {
    same('appendJournal() of record 2 in an empty store', await append(a, record(2)), false);
    for (const n of range(1, RECORDS)) await append(n % 2 ? a : b, record(n));
    for (const before of [5, RECORDS + 5]) {
      await b.store.pruneJournal(before, { signal: b.signal });
      for (const n of [1, 2, 4, 5, RECORDS - 1, RECORDS, RECORDS + 2])
        same(
          `appendJournal() of record ${n} after ${RECORDS}`,
          await append(a, record(n, 1)),
          false,
        );
      const left = range(Math.min(before, RECORDS), RECORDS).map(n => plain(record(n)));
      same(`loadJournal(0) after pruneJournal(${before})`, await load(a, 0), left);
    }
    same('the next appendJournal()', await append(a, record(RECORDS + 1)), true);
  },
  'only one writer of a record wins': async (a, b) => {
    for (const sequence of range(1, 5)) {
      await race(
        WRITERS.map(writer => plain(record(sequence, writer))),
        (_, i) => append(i % 2 ? a : b, record(sequence, WRITERS[i])),
        async () => (await load(b, 'last'))[0] ?? null,
      );
    }
  },
  'hasCheckpoint() agrees with load()': async (a, b) => {
    if (b.store.hasCheckpoint === undefined) return;
    const ask = () => b.store.hasCheckpoint!({ signal: b.signal });
    await append(a, record(1));
    same('hasCheckpoint() of a store with only a journal', await ask(), false);
    await a.save([1, 1]);
    same('hasCheckpoint() after a save', await ask(), true);
  },
  'an aborted appendJournal() changes nothing': async (a, b) => {
    await rejects(
      'appendJournal()',
      a.store.appendJournal(record(1), { signal: AbortSignal.abort() }),
    );
    same('loadJournal(0)', await load(b, 0), []);
  },
};

export const MESSAGE_RULES: Readonly<Record<string, Rule>> = {
  'takeMessages() returns the messages of one mailbox in order': async (a, b) => {
    const messages = [BYTES, ...range(1, RECORDS).map(n => Uint8Array.of(n))];
    same('takeMessages() of an empty store', await take(b, 'calls'), []);
    await a.store.sendMessage!('calls-2', Uint8Array.of(0), { signal: a.signal });
    for (const data of messages) await a.store.sendMessage!('calls', data, { signal: a.signal });
    same('takeMessages()', await take(b, 'calls'), messages.map(textOf));
    same('the next takeMessages()', await take(a, 'calls'), []);
    same('takeMessages() of another mailbox', await take(b, 'calls-2'), ['0']);
  },
  'no message is taken twice': async (a, b) => {
    for (const n of range(1, RECORDS))
      await a.store.sendMessage!('calls', Uint8Array.of(n), { signal: a.signal });
    const taken = await Promise.all(WRITERS.map(n => take(n % 2 ? a : b, 'calls')));
    same(
      'the messages of concurrent calls',
      taken.flat().sort(),
      range(1, RECORDS).map(String).sort(),
    );
  },
};

function append(client: StoreClient, one: JournalRecord): Promise<boolean> {
  return client.store.appendJournal(one, { signal: client.signal });
}

/** Follows the pages. */
async function load(client: StoreClient, after: number | 'last'): Promise<[number, string][]> {
  const page = await client.store.loadJournal(after, { signal: client.signal });
  if (page === null) throw new Error('loadJournal() returned null, so the store keeps no journal');
  const last = page.at(-1)?.sequence;
  const goesOn = after !== 'last' && last !== undefined && last > after;
  return [...page.map(plain), ...(goesOn ? await load(client, last) : [])];
}

async function take({ store, signal }: StoreClient, mailbox: string): Promise<string[]> {
  return (await store.takeMessages!(mailbox, { signal })).map(textOf);
}

function record(sequence: number, writer: number = 0): JournalRecord {
  return { sequence, data: Uint8Array.of(sequence, writer) };
}

function plain({ sequence, data }: JournalRecord): [number, string] {
  return [sequence, textOf(data)];
}

function textOf(data: Uint8Array): string {
  return ArrayBuffer.isView(data) ? data.join() : `a ${typeof data}`;
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}
