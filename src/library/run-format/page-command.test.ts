import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { pageTables } from '../../../test/support/page-tables.ts';
import { applyPageCommand, encodePageCommand, PageCommands, PageReply } from './page-command.ts';
import { type StoredPart, writePart } from './page-parts.ts';
import type { Page } from './page-tables.ts';

const END = { format: 2, pageSize: 0, pageCount: 0, untidy: 0 };
const ROW_IDS = 'SELECT rowid, batch FROM kontiki_run_pages ORDER BY rowid';
const NUMBERS = [0, 1, -1, 2 ** 31, Number.MAX_SAFE_INTEGER, -Number.MAX_SAFE_INTEGER];

function commandOf(sequence: number, pages: Page[], stored = new Map<number, Uint8Array>()) {
  const part = { batch: sequence, pages, isStaged: false, end: END };
  return encodePageCommand({ epoch: 0, sequence }, part, number => stored.get(number));
}

test('a command has the effect of its part, with any rows, whenever they are stored', () => {
  // Few values, so that a row has much in common with the one that it replaces.
  const byte = fc.integer({ min: 0, max: 9 }).map(n => (n === 0 ? 255 : 1));
  const bytes = fc
    .tuple(fc.array(byte, { maxLength: 70, size: 'max' }), fc.nat(4))
    .map(([values, offset]) => Uint8Array.from(values).subarray(offset));
  const pages = fc.uniqueArray(fc.tuple(fc.constantFrom(...NUMBERS), bytes), {
    selector: ([number]) => number,
  });
  const often = fc.nat(3).map(n => n > 0);
  const flags = { isLast: often, isTidy: often, holds: often, onlyPatches: fc.boolean() };
  const parts = fc.array(fc.record({ pages, ...flags }), { maxLength: 12, size: 'max' });
  fc.assert(
    fc.property(parts, all => {
      using direct = pageTables();
      using drafted = pageTables();
      const stored = new Map<number, Uint8Array>();
      let batch = 1;
      let isStaged = false;
      const commands = new PageCommands(direct);
      for (const [i, { isLast, isTidy, holds, onlyPatches, ...drawn }] of all.entries()) {
        isStaged ||= !isLast;
        const pages = drawn.pages.filter(([number]) => !onlyPatches || stored.has(number));
        const end = isLast ? { ...END, pageCount: i, untidy: isTidy ? 0 : 1 } : null;
        const part: StoredPart = { batch, pages, isStaged, end };
        const position = { epoch: 0, sequence: i + 1 };
        const command = encodePageCommand(position, part, n => stored.get(n));
        commands.apply(command);
        expect(commands.apply(command)).toBe(PageReply.applied);
        if (!holds) commands.store();
        writePart(drafted, part);
        for (const [number, bytes] of pages) stored.set(number, bytes);
        if (isLast) [batch, isStaged] = [batch + 1, false];
      }
      commands.store();
      expect(direct.rows()).toEqual(drafted.rows());
      expect(direct.all(ROW_IDS)).toEqual(drafted.all(ROW_IDS));
      expect(direct.rows().flat()).not.toContain(null);
      expect(direct.pointer()).toEqual({ ...drafted.pointer(), sequence: all.length });
    }),
    { numRuns: 100 },
  );
});

test('a patch has only the changed bytes, also of a row that grows', () => {
  const stored = new Map([[1, new Uint8Array(4096)]]);
  const changed = new Uint8Array(4099).fill(7, 100, 104).fill(7, 4096);
  expect(commandOf(1, [[1, changed]], stored).length).toBeLessThan(30);
});

test('only the next command of the epoch changes anything', () => {
  using sql = pageTables();
  const [first, second, third] = [1, 2, 3].map(n => commandOf(n, [[1, Uint8Array.of(n)]]));
  const replies = [second, first, second, first].map(one => applyPageCommand(sql, one!));
  sql.run('UPDATE kontiki_run_pointer SET epoch = 1');
  replies.push(applyPageCommand(sql, third!), applyPageCommand(sql, second!));
  const { applied, early, deposed } = PageReply;
  expect(replies).toEqual([early, applied, applied, applied, deposed, deposed]);
  expect(sql.rows()).toEqual([['1', 2, '02']]);
});

test('a patch of a missing row throws', () => {
  using sql = pageTables();
  const command = commandOf(1, [[5, new Uint8Array(8)]], new Map([[5, new Uint8Array(8)]]));
  expect(() => applyPageCommand(sql, command)).toThrow('the row 5 of a patch is missing');
});
