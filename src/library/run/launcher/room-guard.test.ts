import { expect, test } from 'vitest';
import { type Measured, roomGuard } from './room-guard.ts';

const MIB = 2 ** 20;

/** Node 1 is the active one. A number is a member's free MiB. */
function setUp(...free: (number | null | undefined)[]) {
  const measured = (one: number | null): Measured => ({ freeBytes: one && one * MIB });
  const disks = free.map(one => (one === undefined ? undefined : measured(one)));
  const state = { rowCount: 1000 };
  const members = { list: () => free.map((_, i) => ({ id: i + 1 })) };
  const node = { id: 1, members, applicationPort: { nameOf: (id: number) => `n${id}` } };
  const diskOf = (id: number) => (id === 1 ? { ...disks[0] } : disks[id - 1]);
  const guard = roomGuard({ node, state, diskOf } as never);
  /** Returns the error. */
  const send = (rows: number, bytes = MIB / 4): string | null => {
    state.rowCount += rows;
    try {
      guard(bytes);
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  };
  return { send, measure: (id: number, mib: number) => (disks[id - 1] = measured(mib)) };
}

test.each([
  [[64.25, 99, 99], null],
  [[64, 99, 99], 'n1 has'],
  [[99, 10, 99], null],
  [[99, 10, 10], 'n2 and n3 has'],
  [[99, 10], 'n2 has'],
  [[null, null, undefined], null],
])('rule disk-reserve: with %j MiB free, growth is refused for: %s', (free, names) => {
  const { send } = setUp(...free);
  expect([send(0), send(128)]).toEqual([null, null]);
  expect(send(1)).toEqual(
    names && expect.stringContaining(`the disk of ${names} less than 64 MiB`),
  );
});

test('rule disk-reserve: without room, data may change and shrink, and new room begins the count again', () => {
  const { send, measure } = setUp(10);
  expect([send(0), send(0, 100 * MIB), send(-500), send(100)]).toEqual([null, null, null, null]);
  measure(1, 99);
  expect(send(5000)).toBeNull();
  measure(1, 10);
  expect([send(5000), send(129, MIB / 4 - 1)]).toEqual([null, null]);
  expect(send(0, 1)).not.toBeNull();
});

test("rule disk-reserve: the bytes since a peer's last measurement count against it", () => {
  const { send, measure } = setUp(999, 100, 100);
  expect([send(999, 30 * MIB), send(999, 6 * MIB), send(999)]).toEqual([null, null, null]);
  expect(send(999)).toContain('n2 and n3');
  measure(2, 70);
  expect([send(999, 5 * MIB), send(999)]).toEqual([null, null]);
});
