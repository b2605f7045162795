import { expect, test } from 'vitest';
import type { ComparisonCommand } from '../formats/table-commands.ts';
import { applyComparison, emptyComparison, isSuspect } from './comparison-table.ts';

const NODES = [1, 2, 3];
const roster = { members: NODES, voters: NODES };

function cluster() {
  const table = emptyComparison(1);
  let index = 0;
  const apply = (command: ComparisonCommand) => applyComparison(table, ++index, command);
  const pass = (...hashes: number[]) => {
    apply({ do: 'scan', expected: NODES, ...roster });
    const report = { round: index, program: '', engine: '', next: null };
    for (const node of NODES)
      apply({ do: 'scanned', node, parts: [['rows', hashes[node - 1]!]], ...report });
  };
  const differs = (node: number) =>
    apply({
      do: 'differs',
      node,
      birth: 1,
      index: index + 1,
      others: NODES.filter(one => one !== node),
      ...roster,
    });
  return {
    table,
    apply,
    pass,
    differs,
    suspects: () => NODES.filter(node => isSuspect(table, node)),
  };
}

test('takes at most a minority out of service, also across restarts', () => {
  const { table, apply, differs } = cluster();
  differs(1);
  apply({ do: 'started', node: 1, birth: 1 });
  differs(3);
  expect(table.suspended.map(({ node }) => node)).toEqual([1]);
  expect(table.findings).toHaveLength(2);
});

test('a copy is no second witness for its source', () => {
  const { table, apply, pass, suspects } = cluster();
  pass(7, 7, 7);
  apply({ do: 'copied', node: 2, source: 1, index: 1 });
  pass(8, 8, 7);
  expect(table.findings).toMatchObject([{ groups: [[1, 2], [3]] }]);
  expect(suspects()).toEqual([]);
});

test('a difference in state suspends nobody, and ends with a pass that finds none', () => {
  const { table, pass, suspects } = cluster();
  pass(7, 7, 8);
  expect([suspects(), table.suspended]).toEqual([[3], []]);
  pass(9, 9, 9);
  expect(table.findings).toEqual([]);
});
