import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { EMPTY_ROSTER, type Roster, type RosterChange } from '../decisions/roster.ts';
import { PortChecks } from './port-checks.ts';

const OWN = { host: 'one', port: 1 };
const record = (port?: number) => ({
  release: '',
  hasBackups: false,
  proven: null,
  ...(port && { address: { host: 'host', port } }),
});

function setUp() {
  const world = {
    at: 0,
    roster: {
      ...EMPTY_ROSTER,
      launchers: { 1: record(), 2: record(2), 3: record(3), 4: record() },
    } as Roster,
    blocked: new Set<number>(),
    renews: true,
    probed: [] as number[],
    changes: 0,
  };
  const queue = [1, 2, 3, 4].map(node => ({
    node,
    id: `${node}`,
    token: node,
    ttlMs: 0,
    endsAt: 0,
  }));
  const members = { list: () => [{ id: 2, address: 'peer:9' }] };
  const node = { id: 1, members, applicationPort: { nameOf: (id: number) => `n${id}` } };
  const change = async (one: RosterChange) => {
    world.changes++;
    await null;
    world.roster = one(world.roster);
  };
  const probe = async ({ port }: { port: number }) => {
    world.probed.push(port);
    return world.blocked.has(port) ? 'refused' : null;
  };
  const clock = { now: () => world.at };
  const checks = new PortChecks({ node, state: { change }, own: OWN, clock, probe } as never);
  /** Resolves to the ports that it has probed. */
  const after = async (ms: number) => {
    world.at += ms;
    for (const one of world.renews ? queue : []) one.endsAt++;
    checks.run(world.roster, queue);
    checks.run(world.roster, queue);
    await settle();
    return world.probed.splice(0);
  };
  return { world, checks, after };
}

test('rule reachability: each known port is probed every ten seconds, and the results are recorded once', async () => {
  const { world, checks, after } = setUp();
  expect([await after(0), world.changes]).toEqual([[2, 3], 0]);
  expect([await after(1), checks.isRecorded]).toEqual([[], false]);
  expect([await after(9998), checks.isRecorded, world.changes]).toEqual([[], true, 1]);
  expect(world.roster.launchers[1]).toMatchObject({ address: OWN, unreached: [] });
  world.roster = { ...world.roster, serving: { node: 4, host: '', port: 44, epoch: 1, key: '' } };
  expect([await after(1), checks.isRecorded]).toEqual([[2, 3, 44], false]);
});

test('rule reachability: a port is blocked after three failures, and the first makes the other ports due', async () => {
  const { world, checks, after } = setUp();
  world.blocked.add(3);
  await after(0);
  expect([await after(999), await after(1), checks.problemWith(3)]).toEqual([[2], [3], null]);
  await after(1);
  expect([world.changes, await after(999)]).toEqual([0, [3]]);
  expect(checks.problemWith(3)).toBe("It can't connect to n3 at host:3: refused.");
  await after(1);
  expect(world.roster.launchers[1]!.unreached).toEqual([3]);
  world.blocked.clear();
  await after(1000);
  await after(1);
  expect([checks.problemWith(3), world.roster.launchers[1]!.unreached]).toEqual([null, []]);
});

test('rule reachability: a launcher that no longer renews its request is lost, not blocked', async () => {
  const { world, checks, after } = setUp();
  world.blocked.add(3);
  world.renews = false;
  for (let i = 0; i < 5; i++) await after(1000);
  expect([checks.problemWith(3), checks.isRecorded]).toEqual([null, false]);
});

test('rule reachability: a node that another one misses checks all ports at once, and only once', async () => {
  const { world, after } = setUp();
  await after(0);
  const launchers = { ...world.roster.launchers, 2: { ...record(2), unreached: [1] } };
  world.roster = { ...world.roster, launchers };
  expect([await after(1), await after(1)]).toEqual([[2, 3], []]);
});

test("a port is checked against its member's host, or its own after a removal", () => {
  const { checks } = setUp();
  expect([2, 3].map(id => checks.portOf(id, OWN).peerHost)).toEqual(['peer', 'one']);
});
