// Every way in which a driver ends, at every moment and with every failing part; and what each input costs a running one.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { LIBRARY_WORDING } from '../../../src/core/base/advice/wording.ts';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { DivergedError } from '../../../src/core/engine/driver/diverged.ts';
import { Driver } from '../../../src/core/engine/driver/driver.ts';
import { StandingError } from '../../../src/core/engine/driver/errors.ts';
import { UNRESTRICTED } from '../../../src/core/engine/driver/service.ts';
import { DEFAULTS } from '../../../src/core/engine/raft/config.ts';
import type { TransportEvents } from '../../../src/core/engine/wire/transport.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { encode, Outcome, type ReadOutcome } from '../../support/driver-cluster.ts';
import { FakeDisk, FakeStore } from '../../support/fake-store.ts';
import { FakeTransport } from '../../support/fake-transport.ts';
import { JournalMachine } from '../../support/journal-machine.ts';
import { command, message, ScriptedCore } from '../../support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../support/scripted-driver.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const lost = new KontikiError('STORAGE_LOST', 'unknown', 'lost');
const FAILURES = {
  'a bug': new KontikiError('INTERNAL', 'unknown', 'a bug'),
  'lost data': lost,
  'a standing fault': new StandingError(lost),
  'a divergence': new DivergedError(7, 'differs.', LIBRARY_WORDING),
};
const DATA = encode('a');
const META = { last: { term: 1, index: 5 }, config: VOTERS, configIndex: 0 };

/** The calls that have an answer, with the input that each gives to the core. */
const CALLS: [string | null, (driver: Driver, sink: Outcome & ReadOutcome) => void][] = [
  ['propose', (driver, sink) => driver.propose(DATA, sink)],
  ['propose', (driver, sink) => driver.announce(DATA, sink)],
  ['propose', (driver, sink) => driver.proposeInSession(1, 1, DATA, sink)],
  ['propose', (driver, sink) => driver.openSession(sink)],
  ['propose', (driver, sink) => driver.closeSession(1, sink)],
  ['changeMembership', (driver, sink) => driver.changeMembership([], DATA, -1, sink)],
  ['readIndex', (driver, sink) => driver.read(sink)],
  ['transfer', (driver, sink) => driver.transferLeadership(2, sink)],
  [null, (driver, sink) => driver.whenApplied(9, sink)],
];

/** The other inputs, with the inputs that each gives to the core. */
const INPUTS: [string, (driver: Driver, links: TransportEvents) => unknown][] = [
  ['propose', driver => driver.proposeAsLeader(DATA)],
  ['found', driver => driver.bootstrap(VOTERS, DATA)],
  ['foundFrom', driver => driver.bootstrapFrom(META)],
  ['useMark', driver => driver.useMark(5)],
  ['campaign', driver => driver.campaign()],
  ['campaign', driver => driver.campaignAtStart()],
  ['eligible', driver => driver.becomeEligible()],
  ['quarantine', driver => driver.quarantine(true)],
  ['quarantine,wantSnapshot', driver => driver.restrict(UNRESTRICTED)],
  ['receive', (_, links) => links.receive([message(1)])],
  ['unreachable', (_, links) => links.unreachable(2)],
  ['moving', (_, links) => links.moving?.(2)],
  ['gone', (_, links) => links.presence?.(1, 'gone')],
  ['', (_, links) => links.presence?.(2, 'gone')],
  ['', (_, links) => links.connected?.(2)],
  ['', driver => driver.releaseLog()],
];

const anySink = () =>
  Object.assign(new Outcome(), { onReady() {}, ready: assert.fail as () => void });

test.each(CALLS)(
  'call %# reaches the core without a tick, and ends with the node',
  async (kind, call) => {
    const { driver, core, clock } = await scriptedDriver();
    const sink = anySink();
    call(driver, sink);
    assert.ok(driver.hasWork);
    await clock.settle();
    const kinds = core.inputs.map(input => input.kind);
    assert.deepEqual([kinds, driver.hasWork, sink.done], [kind ? [kind] : [], false, false]);
    await driver.stop();
    const outcome = kind === null || kind === 'readIndex' ? 'not-applied' : 'unknown';
    assert.deepEqual(
      [sink.answers, sink.error?.code, sink.error?.outcome],
      [1, 'STOPPED', outcome],
    );
  },
);

test.each(INPUTS)('input %# becomes "%s", and only work costs a turn', async (kinds, give) => {
  const { driver, core, transport } = await scriptedDriver();
  await give(driver, transport.events!);
  assert.equal(core.inputs.map(({ kind }) => kind).join(), kinds);
  // After these, the driver asks the core whether it has work.
  assert.equal(driver.hasWork, !['', 'receive', 'eligible'].includes(kinds));
});

test.each([
  [0, 1, true],
  [0, 2, false],
  [3, 3, true],
  [3, 4, false],
])('a node that started in term %i, and is in term %i, campaigns: %s', async (from, to, does) => {
  const core = Object.assign(new ScriptedCore(), { currentTerm: from });
  const { driver } = await scriptedDriver({ core });
  core.currentTerm = to;
  driver.campaignAtStart();
  assert.equal(core.of('campaign').length, Number(does));
});

test('the getters show the running node, and nothing of its role after the end', async () => {
  const core = Object.assign(new ScriptedCore(), {
    entryAt: (index: number) => command(index, 'a'),
  });
  const { driver, store, say, commit } = await scriptedDriver({ core });
  const view = () => {
    const { leader, isLeader, isCutOff, lacksState, isLate, backlogShare, term, appliedIndex } =
      driver;
    return [
      leader,
      isLeader,
      driver.leadsFor(1),
      isCutOff,
      lacksState,
      isLate,
      backlogShare,
      term,
      appliedIndex,
    ];
  };
  await commit(1, 2);
  assert.deepEqual(view(), [1, true, true, false, false, false, 0, 1, 2]);
  assert.equal(driver.entryAt(2)!.index, 2);
  for (const index of [3, 4]) {
    assert.equal(driver.logWritten(), null);
    store.held = true;
    await say({ entries: [command(index, 'a')] });
    let isWritten = false;
    const written = driver.logWritten()!.then(() => (isWritten = true));
    await say({});
    assert.equal(isWritten, false);
    store.release();
    await written;
  }
  store.held = false;
  await driver.stop();
  assert.deepEqual(view(), [0, false, false, false, false, false, 0, 1, 2]);
});

test('a driver releases its parts one after the other, once, and then does nothing more', () =>
  forEachCombination(
    {
      end: ['stop', 'kill', ...(Object.keys(FAILURES) as (keyof typeof FAILURES)[])],
      moment: ['in the start', 'running', 'after a failed start'],
      failing: ['', 'keepNote', 'disconnect', 'flush', 'append', 'machine', 'condemn', 'store'],
    },
    async ({ end, moment, failing }) => {
      const clock = stormClock();
      const core = new ScriptedCore();
      const transport = new FakeTransport();
      const store = new FakeStore(1, new FakeDisk());
      const machine = new JournalMachine();
      const calls: string[] = [];
      const events: string[] = [];
      /** Takes a millisecond, so that a missing `await` changes the order. */
      const slow = (name: string) => async () => {
        calls.push(name);
        await new Promise<void>(resolve => clock.after(1, resolve));
        calls.push('done');
        if (name === failing) throw new Error(name);
      };
      const append = (_: unknown, done: (error: Error | null) => void) =>
        slow('append')().then(() => done(null), done);
      Object.assign(store, { close: slow('store'), condemn: slow('condemn'), append });
      Object.assign(store, { keepNote: slow('keepNote') });
      Object.assign(machine, { close: slow('machine'), flush: slow('flush') });
      Object.assign(transport, { close: slow('disconnect') });
      if (moment === 'after a failed start') store.bootstrap = () => Promise.reject(lost);
      const driver = new Driver({
        clock,
        store,
        machine,
        transport,
        tickMs: 100,
        initialConfig: VOTERS,
        raft: { ...DEFAULTS, id: 1, random: () => 0 },
        createCore: () => core,
        events: {
          log: (level, text) => events.push(level === 'warn' ? text.split(': ')[1]! : level),
          stopped: () => events.push('stopped'),
          presenceChanged: () => events.push('presence'),
          leaderReached: () => events.push('leader'),
        },
      });
      assert.deepEqual([driver.term, driver.appliedIndex, driver.hasWork], [0, 0, false]);
      assert.throws(() => driver.report(), { code: 'STOPPED' });
      let started: unknown;
      driver.start().then(
        () => (started = 'started'),
        error => (started = error.code ?? error),
      );
      if (moment !== 'in the start') await clock.until(() => started !== undefined);
      const isEnded = moment === 'after a failed start';
      const hasRun = moment === 'running';
      const failure = isEnded ? lost : end === 'stop' || end === 'kill' ? null : FAILURES[end];
      const finish = () =>
        end === 'stop' || end === 'kill' ? driver[end]() : driver.fail(FAILURES[end]);
      void finish();
      const inputs = core.inputs.length;
      driver.kill();
      driver.fail(lost);
      let closedAfter: string[] | undefined;
      void driver.stop().then(() => (closedAfter = [...calls]));
      await clock.until(() => closedAfter !== undefined && started !== undefined);
      assert.equal(await driver.closed, failure);
      if (failing !== 'disconnect' || moment !== 'in the start')
        assert.equal(started, hasRun ? 'started' : isEnded ? lost.code : 'STOPPED');
      // The start closes the transport that it has opened meanwhile.
      if (moment === 'in the start') return assert.equal(core.takes, 0);

      const isStop = hasRun && end === 'stop';
      const isKill = hasRun && end === 'kill';
      const steps = [
        hasRun && end === 'a divergence' && 'keepNote',
        'disconnect',
        ...(isStop ? ['flush', 'append'] : []),
        'machine',
        hasRun && end === 'lost data' && 'condemn',
        'store',
      ].filter(step => step !== false && !isKill);
      assert.deepEqual(
        closedAfter,
        steps.flatMap(step => [step, 'done']),
      );
      for (const [, call] of CALLS) {
        const sink = anySink();
        call(driver, sink);
        assert.deepEqual([sink.answers, sink.error?.outcome], [1, 'not-applied']);
      }
      if (hasRun) for (const [, give] of INPUTS) await give(driver, transport.events!);
      await assert.rejects(driver.start(), { code: 'STOPPED' });
      await clock.advance(300);
      assert.deepEqual([calls, core.inputs.length], [closedAfter, inputs]);
      const said = [
        hasRun && failure && 'error',
        !isKill && 'stopped',
        steps.includes(failing) && failing,
      ];
      assert.deepEqual(events, said.filter(Boolean));
      if (hasRun) assert.equal(driver.report().state, failure ? 'failed' : 'stopped');
    },
  ));
