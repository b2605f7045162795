import { expect, test } from 'vitest';
import {
  choosing,
  EMPTY_ROSTER,
  type Roster,
  type RosterChange,
} from '../../../src/library/run/decisions/roster.ts';
import { NotMoved, transfer } from '../../../src/library/run/launcher/transfer.ts';
import { VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';

const RECORD = { release: 'v1', hasBackups: false, proven: 'v1' };
const FAILURE = { node: 'n2', release: 'v1', exitCode: 1, reason: 'it has crashed', at: 1 };

/** Node 1 serves, and node 2 is chosen. The lease has 500 ms. */
function setUp() {
  const clock = new VirtualClock();
  const target = { id: '2', name: 'n2', role: 'standby', release: 'v1', lacksRoom: false };
  const application = { active: 'n1', waitsFor: null, release: 'v1', nodes: [{ id: '1' }, target] };
  const queue = [1, 2, 3].map(node => ({ node }));
  const state = {
    roster: {
      ...EMPTY_ROSTER,
      failure: FAILURE,
      launchers: { 1: RECORD, 2: RECORD, 3: RECORD },
    } as Roster,
    change: async (change: RosterChange, _: AbortSignal) =>
      void (state.roster = change(state.roster)),
  };
  const node = {
    leader: 1,
    inspector: { clusterReport: () => ({ application }) },
    applicationPort: { queue: () => queue, nameOf: (id: number) => `n${id}` },
  };
  const stop = new AbortController();
  const parts = { node, state, clock, settings: { electionMs: 100 } };
  const world = { ...parts, target, application, queue, stop, outcome: 'open' as unknown };
  const begin = () =>
    transfer(parts as never, 2, stop.signal).then(
      hasMoved => (world.outcome = hasMoved),
      error =>
        (world.outcome = `${error instanceof NotMoved ? 'not moved' : 'unknown'}: ${error.message}`),
    );
  return Object.assign(world, { begin });
}

type World = ReturnType<typeof setUp>;
const withRecord = ({ state }: World, id: number, more: object) => {
  const launchers = { ...state.roster.launchers, [id]: { ...RECORD, ...more } };
  state.roster = { ...state.roster, launchers };
};

test.each<[string, (world: World) => unknown]>([
  [
    'it serves on no node. It starts',
    one => Object.assign(one.application, { active: null, waitsFor: 'It starts.' }),
  ],
  ['n2 does not answer', one => (one.target.role = 'unreachable')],
  [
    'n2 does not have the serving release "v1". Restart it with that release first',
    one => (one.target.release = 'v2'),
  ],
  ["n2 has no room for the application's data", one => (one.target.lacksRoom = true)],
  ["another node can't connect to the --port of n2", one => withRecord(one, 3, { unreached: [2] })],
  ['another move is in progress', one => withRecord(one, 3, { isChosen: true })],
  [
    'n2 is still checking its copy of the data, waits after a failure, or stops',
    one => one.queue.splice(1, 1),
  ],
])('rule chosen-node: it is refused, and records nothing, if %s', async (text, change) => {
  const world = setUp();
  change(world);
  const { roster } = world.state;
  await world.begin();
  expect([world.outcome, world.state.roster === roster]).toEqual([`not moved: ${text}`, true]);
});

test('rule chosen-node: the active node needs no move', async () => {
  const world = setUp();
  world.target.role = 'active';
  expect(await world.begin()).toBe(false);
});

test.each<[unknown, Partial<Roster>]>([
  [true, { serving: { node: 2, epoch: 1, host: '', port: 0, key: '' } }],
  [
    'not moved: its start has failed on n2: it has crashed. Another node starts it again',
    { failure: { ...FAILURE, at: 2 } },
  ],
  ['not moved: n2 has restarted or was lost, or another node has taken over', {}],
  ['not moved: n2 has restarted or was lost, or another node has taken over', { failure: null }],
])(
  'rule chosen-node: it waits while the node is chosen and a candidate, and then says: %s',
  async (outcome, end) => {
    const world = setUp();
    void world.begin();
    await world.clock.advance(1500);
    expect([world.outcome, world.state.roster.launchers[2]!.isChosen]).toEqual(['open', true]);
    world.state.roster = { ...choosing(2, false)(world.state.roster), ...end };
    await world.clock.advance(50);
    expect(world.outcome).toBe(outcome);
  },
);

test.each<[string, number, (world: World) => unknown]>([
  ['not moved: n2 has not taken over', 950, one => one.queue.splice(1, 1)],
  ['not moved: n2 has not taken over', 950, one => (one.node.leader = 0)],
  ['unknown: stops', 0, one => one.stop.abort(new Error('stops'))],
])('rule chosen-node: it takes the choice back with: %s', async (outcome, waitsMs, change) => {
  const world = setUp();
  void world.begin();
  await world.clock.advance(100);
  change(world);
  await world.clock.advance(waitsMs);
  expect(world.outcome).toBe('open');
  await world.clock.advance(150);
  expect([world.outcome, world.state.roster.launchers[2]]).toEqual([outcome, RECORD]);
});

test('rule chosen-node: a choice that is not confirmed within a lease is given up, and its outcome stays open', async () => {
  const world = setUp();
  let signal: AbortSignal | undefined;
  world.state.change = (_, given) => new Promise(() => void (signal = given));
  void world.begin();
  await world.clock.advance(500);
  expect([world.outcome, signal!.aborted]).toEqual([
    expect.stringMatching(/^unknown: .*not confirmed/),
    true,
  ]);
});
