// What a driver concludes about its peers and its leader from random hints, messages and elections.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import type { AbsentPeers } from '../../../src/core/engine/driver/driver-types.ts';
import { leaderUnreachableError } from '../../../src/core/engine/driver/leader-link.ts';
import { PeerPresence } from '../../../src/core/engine/driver/peer-presence.ts';
import type { PeerLink, Presence } from '../../../src/core/engine/wire/transport.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import { encode, Outcome, ReadOutcome } from '../../support/driver-cluster.ts';
import { message, ScriptedCore } from '../../support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../support/scripted-driver.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const TICK_MS = 8;
/** Two heartbeats. */
const GRACE_TICKS = 4;

test.each([1, 2, 3, 4])(
  'a leader with a quorum reports who is gone or has never answered, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const clock = stormClock();
    const core = Object.assign(new ScriptedCore(), {
      membership: { ...VOTERS },
      leader: 0,
      isLeader: false,
    });
    let reported: AbsentPeers = new Map();
    const events = { presenceChanged: (absent: AbsentPeers) => (reported = absent) };
    const tick = () => clock.now() / TICK_MS;
    const stayedClosed: number[] = [];
    const options = { clock, events, tickMs: TICK_MS, raft: { heartbeatTicks: 2 } };
    const presence = new PeerPresence(core, options as never, {
      tick,
      stayedClosed: id => stayedClosed.push(id),
    });
    const peers = new Map<number, { state: Presence; closedAt: number }>();
    let unheard = new Set<number>();
    let electedAt = 0;
    let ledAt = 0;
    const hint = (id: number, state: Presence, closedAt = -Infinity) => {
      for (const known of peers.keys())
        if (!core.membership.voters.includes(known)) peers.delete(known);
      peers.set(id, { state, closedAt });
    };
    presence.set(2, 'connected');
    for (let step = 0; step < 600; step++) {
      const id = dice.pick(core.membership.voters.slice(1));
      const kind = dice.pick(['hint', 'hint', 'message', 'tick', 'tick', 'tick', 'other']);
      if (kind === 'hint') {
        const state = dice.pick([
          'connected',
          'connected',
          'connected',
          'disconnected',
          'closed',
          'gone',
        ]);
        presence.set(id, state);
        hint(id, state, state === 'closed' ? tick() : undefined);
      } else if (kind === 'message') {
        presence.heardFrom(id);
        unheard.delete(id);
        if (id === core.leader) ledAt = tick();
        if (peers.get(id)?.state === 'gone') peers.get(id)!.state = 'disconnected';
      } else if (kind === 'tick') {
        await clock.advance(TICK_MS);
        const over = [...peers].filter(
          ([, one]) => one.state === 'closed' && tick() - one.closedAt === GRACE_TICKS,
        );
        assert.deepEqual(new Set(stayedClosed.splice(0)), new Set(over.map(([id]) => id)));
        for (const [id, { closedAt }] of over) hint(id, 'gone', closedAt);
        presence.sweep();
      } else if (dice.chance(0.7)) {
        const leader = dice.pick([0, 1, 1, 1, id]);
        if (core.isLeader || leader > 1) ledAt = tick();
        Object.assign(core, { leader, isLeader: leader === 1 });
        [electedAt, unheard] = [
          tick(),
          new Set(leader === 1 ? core.membership.voters.slice(1) : []),
        ];
        presence.leaderChanged();
      } else if (![...peers.values()].some(({ state }) => state === 'closed')) {
        core.membership.voters = [1, 2, ...dice.some([3, 4, 5])];
        presence.set(2, 'connected');
        hint(2, 'connected');
      }

      const { voters } = core.membership;
      const reached = voters.filter(one => (peers.get(one)?.state ?? 'connected') === 'connected');
      const isCutOff = 2 * reached.length <= voters.length;
      assert.equal(presence.isCutOff, isCutOff);
      const expected = new Map();
      for (const one of tick() - electedAt >= GRACE_TICKS ? unheard : [])
        expected.set(one, { isGone: false, ms: (tick() - ledAt) * TICK_MS });
      for (const [one, { state, closedAt }] of peers)
        if (state === 'gone')
          expected.set(one, { isGone: true, ms: (tick() - closedAt) * TICK_MS });
      assert.deepEqual(reported, core.isLeader && !isCutOff ? expected : new Map());
    }
  },
);

test('a call without a leader names the links that are at fault', () =>
  forEachCombination(
    { leader: [0, 1, 2, 4], state: ['connected', 'connecting'], problem: [null, 'refused'] },
    ({ leader, state, problem }) => {
      const links = [
        { id: 2, state, problem },
        { id: 3, state: 'connected', problem: null },
      ] as PeerLink[];
      const text = leaderUnreachableError(1, leader, links)?.text;
      const isDown = state !== 'connected';
      if (leader === 1 || (leader === 2 && !isDown)) return assert.equal(text, undefined);
      const why = (leader === 2 && problem) || 'not connected yet';
      const expected = leader
        ? `the leader, node ${leader}, can't be reached from here: ${why}. Ask another node`
        : `no leader is known${isDown && problem ? ', and this node cannot reach node 2 (refused)' : ''}. Try again`;
      assert.equal(text!.slice(0, expected.length), expected);
    },
  ));

test('a node joins at the furthest index that its first append proves', () =>
  forEachCombination(
    { leaderCommit: [0, 4, 9], index: [0, 5] },
    async ({ leaderCommit, index }) => {
      const joined: number[] = [];
      const { transport } = await scriptedDriver({ events: { joined: at => joined.push(at) } });
      transport.events!.receive([
        { ...message(1), leaderCommit, prev: { term: 1, index } },
        message(2),
      ]);
      assert.deepEqual(joined, [Math.max(leaderCommit, index)]);
    },
  ));

test.each([2, 20, 21])(
  'with %i election ticks, a read is asked again after half of them, and a refused proposal under a new number',
  async electionTicks => {
    const { driver, core, clock, say } = await scriptedDriver({
      tickMs: 1,
      raft: { electionTicks },
    });
    const askedAt: number[] = [];
    core.onStep = ({ kind }) => kind === 'readIndex' && askedAt.push(clock.now());
    driver.read(new ReadOutcome());
    const retryMs = Math.max(2, Math.ceil(electionTicks / 2));
    await clock.advance(2 * retryMs);
    await say({ reads: [{ read: core.of('readIndex').at(-1)!.read, index: null }] });
    await clock.advance(1);
    assert.deepEqual(askedAt, [0, retryMs, 2 * retryMs, 2 * retryMs + 1]);

    driver.propose(encode('a'), new Outcome());
    await clock.settle();
    const { batch } = core.of('propose')[0]!;
    await say({ receipts: [{ batch, first: null, refusal: 'notLeader' }] });
    await clock.advance(1);
    assert.deepEqual(
      core.of('propose').map(one => one.batch),
      [batch, batch + 1],
    );
  },
);
