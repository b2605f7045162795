// What the commands of transactions record besides their rows.

import { expect, test } from 'vitest';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import { TransactionTable } from '../../../src/library/node/tables/transaction-table.ts';

function setUp(format: number) {
  const tables = {
    format,
    lastWriteIndex: 0,
  };
  const engine = { repeat() {} };
  const table = new TransactionTable(
    engine as never,
    new Map() as never,
    tables as never,
    {} as never,
  );
  let index = 0;
  const apply = (fields: object) => {
    const command = jsonCodec.encode({ writer: [1, 7], base: table.lock.version, ...fields });
    table.apply({ command, isTransaction: true } as never, ++index);
  };
  return { tables, table, apply };
}

test.each([
  [11, 0],
  [12, 12],
])('a database that begins in cluster format %d keeps the first format %d', (format, first) => {
  const { tables, table, apply } = setUp(format);
  expect(table.firstFormat).toBe(first);
  apply({ do: 'acquire' });
  tables.format += 1;
  apply({ do: 'release' });
  expect(table.firstFormat).toBe(first);
});

test('a command that only moves or renews the write lock does not count as a write', () => {
  const { tables, table, apply } = setUp(12);
  apply({ do: 'acquire' });
  apply({ do: 'commit', next: 'keep', writes: ['a'] });
  apply({ do: 'commit', next: 'keep' });
  apply({ do: 'release' });
  expect([tables.lastWriteIndex, table.lock.holder]).toEqual([2, null]);
});
