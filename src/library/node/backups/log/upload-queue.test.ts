import { expect, test } from 'vitest';
import { Dice } from '../../../../../test/support/dice.ts';
import { markData } from '../../../../core/engine/raft/extensions/marks.ts';
import { type Entry, NO_DATA } from '../../../../core/engine/raft/types.ts';
import { type InternalCommand, internalCommandData } from '../../formats/envelope.ts';
import { LAST_BACKUP } from '../../formats/last-backup.ts';
import { markName } from './chain.ts';
import { UploadQueue } from './upload-queue.ts';

type Content = Pick<Entry, 'kind' | 'data'>;

const command = (data: Uint8Array): Content => ({ kind: 'command', data });
const internal = (kind: string, order: object) =>
  command(internalCommandData({ kind, order } as InternalCommand));

/** The entries that a restore would miss. */
const WRITES = [
  command(Uint8Array.of(1)),
  command(new Uint8Array(1024 * 1024)),
  internal('map', { map: 'settings', key: 'a', text: '1' }),
  internal('schedule', { do: 'upsert' }),
  internal('schedule', { do: 'end' }),
  internal('schema', {}),
];
const MARK: Content = { kind: 'noop', data: markData(7) };
/** The entries that an idle cluster goes on writing. */
const IDLE: Content[] = [
  MARK,
  { kind: 'noop', data: NO_DATA },
  internal('map', { ...LAST_BACKUP, text: '1' }),
  internal('lock', { do: 'claim' }),
  internal('schedule', { do: 'rollCall' }),
  internal('compare', {}),
];

test.each([1, 2, 3])(
  'segments have each entry once, and are due exactly while a write is not stored, seed %i',
  seed => {
    const dice = new Dice(seed);
    const contents: Content[] = [];
    const entries: Entry[] = [];
    const log = { entryAt: (index: number) => entries[index - 1] };
    const queue = new UploadQueue('chain', { index: 0, mark: 'first' });
    let stored = queue.stored;
    for (let step = 0; step < 300; step++) {
      const content = dice.pick(dice.chance(0.3) ? WRITES : IDLE);
      const index = contents.push(content);
      entries.push({ ...content, index, term: index, session: 0, sequence: 0, config: null });
      expect(queue.fill(index, log)).toBe(true);
      expect(queue.hasChanges).toBe(contents.slice(stored.index).some(one => WRITES.includes(one)));
      if (dice.chance(0.6)) continue;
      const { after, last, entries: own } = queue.peek();
      expect(after).toEqual(stored);
      expect(own.map(one => one.index - after.index)).toEqual(own.map((_, i) => i + 1));
      // A segment belongs to one leadership, so only its first entry may be a mark.
      expect(contents.slice(after.index + 1, last.index)).not.toContain(MARK);
      const first = after.index + 1;
      const begun =
        contents[after.index] === MARK && markName({ index: first, term: first, value: 7 });
      stored = { index: after.index + own.length, mark: begun || after.mark };
      expect(last).toEqual(stored);
      queue.removeUpTo(last);
    }
    expect(queue.fill(entries.length + 1, log)).toBe(false);
  },
);
