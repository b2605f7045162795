// The readers of log records, on random histories of a follower whose true log is known at each record.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { markData } from '../../../src/core/engine/raft/extensions/marks.ts';
import type { Entry, LogId } from '../../../src/core/engine/raft/types.ts';
import { LogShape } from '../../../src/core/engine/storage/log/log-shape.ts';
import * as records from '../../../src/core/engine/storage/log/record.ts';
import { Replay } from '../../../src/core/engine/storage/log/replay.ts';
import { committedHistory } from '../../../src/core/engine/storage/salvage/committed-history.ts';
import {
  entriesAfter,
  outlineOf,
} from '../../../src/core/engine/storage/salvage/intact-entries.ts';
import type { ScannedRecord } from '../../../src/core/engine/storage/salvage/scan-log.ts';
import { ByteWriter, WireError } from '../../../src/core/engine/wire/bytes.ts';
import { Dice } from '../../support/dice.ts';
import { CONFIG, entries, entry, hardState, snapshotAt } from '../conformance/storage-fixtures.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];
const GAP = { kind: 'gap' } as const;
const nameOf = ({ index, term }: LogId) => `${index}@${term}`;
const namesOf = (ids: readonly LogId[]) => ids.map(nameOf).join(' ');

class Follower {
  readonly records: records.LogRecord[] = [];
  /** The term at each index of the true log, also where this node has only a snapshot. */
  terms = [0];
  /** The entries since the last snapshot that replaced the log. */
  held: Entry[] = [];
  base = 0;
  commitIndex = 0;
  term = 1;
  /** The entry before each entry that was ever written. */
  readonly previous = new Map<string, string>();
  readonly #dice: Dice;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.records.push(this.preamble());
  }

  get last(): LogId {
    return this.idAt(this.terms.length - 1);
  }

  idAt(index: number): LogId {
    return { term: this.terms[index]!, index };
  }

  metaAt(index: number) {
    return snapshotAt(index, this.terms[index]!);
  }

  preamble(): records.LogRecord {
    const state = hardState(this.term, 3, this.commitIndex);
    return { kind: 'preamble', hardState: state, base: this.metaAt(this.base), last: this.last };
  }

  step(): records.LogRecord {
    const record = this.#next();
    this.records.push(record);
    return record;
  }

  #next(): records.LogRecord {
    const dice = this.#dice;
    const committed = Math.max(this.commitIndex, this.base);
    const kind = dice.pick([
      'append',
      'append',
      'overwrite',
      'commit',
      'commit',
      'compact',
      'other',
    ]);
    if (kind === 'append') return this.#append(this.last.index + 1);
    if (kind === 'overwrite') {
      this.term += 1;
      return this.#append(dice.between(committed, this.last.index) + 1);
    }
    if (kind === 'commit') {
      this.commitIndex = dice.between(committed, this.last.index);
      return { kind: 'hardState', hardState: hardState(this.term, 3, this.commitIndex) };
    }
    if (kind === 'compact' && this.base < this.commitIndex) {
      this.base = dice.between(this.base + 1, this.commitIndex);
      const meta = this.metaAt(this.base);
      return dice.pick([
        { kind, meta },
        { kind: 'install', meta, keepSuffix: true },
      ]);
    }
    if (dice.chance(0.8)) return dice.pick([{ kind: 'closed' }, this.preamble()]);
    this.term += 1;
    this.base = committed + dice.between(1, 4);
    this.terms = [
      ...this.terms.slice(0, committed + 1),
      ...Array(this.base - committed).fill(this.term),
    ];
    this.held = [];
    return { kind: 'install', meta: this.metaAt(this.base), keepSuffix: false };
  }

  #append(from: number): records.LogRecord {
    const dice = this.#dice;
    this.terms.length = from;
    const added = Array.from({ length: dice.between(1, 3) }, (_, i): Entry => {
      if (dice.chance(0.1)) this.term += 1;
      const plain = entry(from + i, this.term, 1);
      this.previous.set(nameOf(plain), nameOf(this.last));
      this.terms.push(this.term);
      const mark = { ...plain, kind: 'noop', data: markData(from + i) } as const;
      return dice.pick([plain, plain, mark, { ...plain, kind: 'config', config: CONFIG }]);
    });
    this.held = [...this.held.filter(({ index }) => index < from), ...added];
    return { kind: 'entries', entries: added };
  }
}

function encode(record: records.LogRecord): Uint8Array {
  const writer = new ByteWriter();
  if (record.kind === 'entries')
    records.writeEntriesRecord(writer, record.entries, 0, record.entries.length);
  else if (record.kind === 'hardState') records.writeHardStateRecord(writer, record.hardState);
  else if (record.kind === 'install')
    records.writeInstallRecord(writer, record.meta, record.keepSuffix);
  else if (record.kind === 'compact') records.writeCompactRecord(writer, record.meta);
  else if (record.kind === 'preamble') records.writePreambleRecord(writer, record);
  else records.writeClosedRecord(writer);
  return writer.view();
}

const replacesLog = (record: ScannedRecord) => record.kind === 'install' && !record.keepSuffix;

test.each(SEEDS)(
  'a replay from any preamble has the true log, or says what is missing, seed %i',
  seed => {
    const dice = new Dice(seed);
    const follower = new Follower(dice);
    const trailing = seed % 3;
    const begin = () => {
      const replay = new Replay(trailing);
      assert.equal(replay.finish(), null);
      assert.throws(() => replay.batch(encode({ kind: 'closed' })), WireError);
      replay.batch(encode(follower.preamble()));
      const { term } = follower;
      return { replay, seen: new Set<Entry>(), maxIndex: 0, droppedAll: false, term };
    };
    let reader = begin();
    for (let step = 0; step < 200; step++) {
      const record = follower.step();
      const { replay, seen } = reader;
      replay.batch(encode(record));
      if ('hardState' in record) reader.term = record.hardState.currentTerm;
      if (replacesLog(record)) Object.assign(reader, { maxIndex: 0, droppedAll: true });
      for (const added of record.kind === 'entries' ? record.entries : []) {
        seen.add(added);
        reader.maxIndex = Math.max(reader.maxIndex, added.index);
      }
      const { base, last, held, commitIndex } = follower;
      const missing = held.filter(one => one.index > base && !seen.has(one));
      if (missing.length > 0) {
        const message = `the entries ${base + 1} to ${missing.at(-1)!.index} are missing`;
        assert.throws(() => replay.finish(), { message });
      } else {
        const state = replay.finish()!;
        const expected = held.filter(one => one.index > base - trailing && seen.has(one));
        assert.equal(namesOf(state.entries), namesOf(expected));
        assert.deepEqual([state.snapshot.last, replay.shape!.last], [follower.idAt(base), last]);
        assert.deepEqual(state.hardState, hardState(reader.term, 3, Math.max(commitIndex, base)));
      }
      const beyond = { kind: 'compact', meta: snapshotAt(last.index + 1, last.term) } as const;
      const hole = { kind: 'entries', entries: [entry(last.index + 2, last.term)] } as const;
      const other = dice.pick([
        { ...last, index: last.index + 1 },
        { ...last, term: last.term + 1 },
      ]);
      const contradiction = dice.pick([
        { last: other },
        { base: snapshotAt(other.index, other.term) },
      ]);
      const wrong = dice.pick([beyond, hole, { ...follower.preamble(), ...contradiction }]);
      assert.throws(() => replay.batch(encode(wrong)), WireError);
      if (dice.chance(0.2)) {
        const { maxIndex, droppedAll } = reader;
        assert.deepEqual(replay.takeSegmentSummary(), { maxIndex, droppedAll });
        Object.assign(reader, { maxIndex: 0, droppedAll: false });
      }
      if (dice.chance(0.05)) reader = begin();
    }
  },
);

test.each(SEEDS)('the outline of a log knows each term, and what may follow, seed %i', seed => {
  const dice = new Dice(seed);
  const follower = new Follower(dice);
  const shape = new LogShape(follower.metaAt(0), follower.last);
  for (let step = 0; step < 150; step++) {
    const record = follower.step();
    if (record.kind === 'entries') shape.append(record.entries);
    if (record.kind === 'install') shape.install(record.meta, record.keepSuffix);
    if (record.kind === 'compact') shape.compact(record.meta);
    shape.append([]);
    const { base, last, terms } = follower;
    for (let index = base; index <= last.index + 1; index++)
      for (const term of [-1, 0, 1].map(by => (terms[index] ?? last.term) + by))
        assert.equal(shape.matches({ index, term }), terms[index] === term);
    for (const index of [base, base + 1, last.index, last.index + 1, last.index + 2])
      for (const term of [last.term - 1, last.term].filter(term => term >= 0)) {
        const isInside = index > base && index <= last.index;
        const fits = isInside || (index === last.index + 1 && term === last.term);
        assert.equal(shape.problemWith(entries(index, index + 1, term, 0)) === null, fits);
        for (const second of [entry(index + 2, term + 1, 0), entry(index + 1, term, 0)])
          assert.notEqual(shape.problemWith([entry(index, term + 1, 0), second]), null);
      }
    const live = follower.held.filter(({ index }) => index > base);
    const first = live.slice(0, dice.between(0, live.length));
    const isPart = first.length > 0 && first.length < live.length;
    assert.equal(shape.countHeld(first), first.length - Number(isPart));
    assert.equal(shape.countHeld([...first, entry(base + first.length + 1, 999)]), first.length);
  }
});

test.each(SEEDS)(
  'a salvage reads an intact log exactly, and invents nothing across gaps, seed %i',
  seed => {
    const dice = new Dice(seed);
    for (let round = 0; round < 40; round++) {
      const follower = new Follower(dice);
      for (let steps = dice.between(1, 25); steps > 0; steps--) follower.step();
      const { records: all, base, commitIndex, held, last, term } = follower;
      const from = follower.idAt(dice.between(base, Math.max(base, commitIndex)));
      const live = held.filter(({ index }) => index > from.index);
      if (!all.some(replacesLog)) {
        assert.equal(namesOf(entriesAfter(from, all)), namesOf(live));
        const { committed, marks } = committedHistory(all);
        const sure = held.filter(one => one.index <= commitIndex);
        const named = sure.filter(one => one.kind === 'noop' || one.index === commitIndex);
        assert.equal(namesOf(committed.slice(outlineOf(all).bases.length)), namesOf(named));
        const written = all.flatMap(record => (record.kind === 'entries' ? record.entries : []));
        assert.equal(namesOf(marks), namesOf(written.filter(({ kind }) => kind === 'noop')));
        const configs = held.filter(({ kind }) => kind === 'config');
        assert.equal(namesOf(outlineOf(all).configEntries), namesOf(configs));
        assert.equal(committedHistory(all).books.length, configs.length);
      }
      const { bases, configEntries: _, ...outline } = outlineOf(all);
      assert.deepEqual(outline, { end: last, lastKnownIndex: last.index, commitIndex, term });
      assert.deepEqual(bases.at(-1)!.last, follower.idAt(base));
      // An interrupted salvage leaves an older copy after the log.
      const twice = outlineOf([...all, follower.preamble(), GAP, all[0]!]);
      assert.deepEqual([twice.commitIndex, twice.term], [commitIndex, term]);
      for (const record of all) checkAlone(record);

      for (const lost of all.keys()) {
        const rest = all.map((record, i) => (i === lost || dice.chance(0.1) ? GAP : record));
        const found = entriesAfter(from, rest);
        for (const [i, one] of found.entries()) {
          const isOwnBranch = follower.previous.get(nameOf(one)) === nameOf(found[i - 1] ?? from);
          // Entries from before `from` was committed may belong to a branch whose end is lost.
          assert.ok(isOwnBranch || i === 0, `${namesOf(found)} after ${nameOf(from)}`);
        }
        for (const id of committedHistory(rest).committed)
          assert.deepEqual(id, follower.idAt(id.index));
        const { end } = outlineOf(rest);
        const afterGaps = rest.slice(rest.lastIndexOf(GAP) + 1);
        const showsEnd = afterGaps.some(
          one => replacesLog(one) || /entries|preamble/.test(one.kind),
        );
        assert.deepEqual(end, showsEnd ? last : null);
      }
    }
  },
);

/** What one record between two gaps reveals. */
function checkAlone(record: records.LogRecord): void {
  const { lastKnownIndex, commitIndex, term } = outlineOf([GAP, record, GAP]);
  const state = 'hardState' in record ? record.hardState : hardState(0);
  const end =
    record.kind === 'entries' ? record.entries.at(-1) : 'last' in record ? record.last : undefined;
  const meta = 'meta' in record ? record.meta.last : undefined;
  assert.equal(lastKnownIndex, (end ?? meta)?.index ?? state.commitIndex);
  assert.equal(commitIndex, state.commitIndex);
  assert.equal(
    term,
    state.currentTerm || ((end ?? (replacesLog(record) ? meta : null))?.term ?? 0),
  );
}

test('entries are joined across a gap if the earlier one is committed or of the same term', () => {
  const base = { index: 4, term: 2 };
  const write = (...list: Entry[]) => ({ kind: 'entries', entries: list }) as const;
  const install = (keepSuffix: boolean) =>
    ({ kind: 'install', meta: snapshotAt(4, 2), keepSuffix }) as const;
  for (const termAtBase of [1, 2])
    for (const commitIndex of [4, 5, 6, 9])
      for (const between of [GAP, install(false), install(true)])
        for (const index of [5, 6, 7, 8])
          for (const term of [1, 3, 4]) {
            const before = write(entry(3, 1), entry(4, termAtBase), entry(5, 3), entry(6, 3));
            const commit = { kind: 'hardState', hardState: hardState(4, 0, commitIndex) } as const;
            const stale = { kind: 'hardState', hardState: hardState(4, 0, 1) } as const;
            const found = entriesAfter(base, [
              before,
              commit,
              stale,
              between,
              write(entry(index, term)),
            ]);
            const kept = termAtBase === 2 ? ['5@3', '6@3'] : [];
            const isBroken = between === GAP || replacesLog(between);
            const isSure = !isBroken || index - 1 <= commitIndex || term === 3;
            const follows = termAtBase === 2 ? index <= 7 && isSure : index === 5 && isBroken;
            const isNew = follows && term > 1 && !kept.includes(`${index}@${term}`);
            const expected = isNew ? [...kept.slice(0, index - 5), `${index}@${term}`] : kept;
            assert.equal(namesOf(found), expected.join(' '));
          }
});
