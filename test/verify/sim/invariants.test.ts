import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** `A-01 to A-03, A-07` */
function idsOf(cell: string): string[] {
  return cell.split(', ').flatMap(part => {
    const [first = 0, last = first] = [...part.matchAll(/A-(\d\d)/g)].map(([, n]) => Number(n));
    return Array.from({ length: last - first + 1 }, (_, i) => name(first + i));
  });
}

const name = (n: number) => `A-${String(n).padStart(2, '0')}`;

test('test/verify/sim/README.md says of each invariant once what checks it', () => {
  const rows = readFileSync('test/verify/sim/README.md', 'utf8').matchAll(/^\| (A-\d\d[^|]*) \|/gm);
  const ids = [...rows].flatMap(([, cell]) => idsOf(cell!));
  expect(ids.sort()).toEqual(Array.from({ length: 53 }, (_, i) => name(i + 1)));
});
