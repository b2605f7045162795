// One seeded run: three drivers get random calls and faults, and every answer and state is compared with the model.

import assert from 'node:assert/strict';
import type { KontikiError } from '../../../src/core/base/errors.ts';
import type {
  DriverEvents,
  ProposalSink,
  ReadSink,
} from '../../../src/core/engine/driver/driver-types.ts';
import type { LogIndex } from '../../../src/core/engine/raft/types.ts';
import { Dice } from '../../support/dice.ts';
import { DriverCluster, encode, isRunning, type Member } from '../../support/driver-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';
import { Model, SESSIONS_MAX } from './model.ts';
import { BREAKS, Process, SlowMachine, SlowStore } from './slow-parts.ts';

const STEPS = 120;
const TIMEOUT_MS = 400;
/** The driver looks for expired calls at the first tick after each 50 ms. */
const EXPIRY_MS = 100;
const SNAPSHOT_COUNT = 15;
/** After this time no node keeps a snapshot file for a peer. */
const IDLE_MS = 61_000;

export class Run {
  /** The kinds of events and errors that have occurred. */
  readonly seen = new Set<string>();
  readonly #dice: Dice;
  readonly #clock = stormClock();
  readonly #model = new Model();
  readonly #processes = new Map<number, Process>();
  /** The failed checks. An exception within a sink or an event would reach the driver instead of the test. */
  readonly #failures: unknown[] = [];
  readonly #notApplied: string[] = [];
  readonly #sessions: { readonly id: number; sequence: number }[] = [];
  #cluster!: DriverCluster;
  #calls = 0;
  #unanswered = 0;
  #isHealthy = false;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
  }

  async play(durable: boolean): Promise<void> {
    const dice = this.#dice;
    const clock = this.#clock;
    const trailing = dice.pick([0, 2]);
    this.#cluster = await DriverCluster.start(3, {
      seed: dice.between(1, 1e9),
      clock,
      durable,
      trailing,
      schedule: run => void clock.after(1, run),
      limits: {
        sessionsMax: SESSIONS_MAX,
        snapshotCount: SNAPSHOT_COUNT,
        snapshotChunkBytes: 1000,
        requestTimeoutMs: TIMEOUT_MS,
        applyEntriesMax: dice.pick([2, 128]),
        pendingMax: dice.pick([12, 1000]),
      },
      parts: disks => {
        const process = new Process(dice, clock);
        this.#processes.set(disks.id, process);
        const machine = new SlowMachine(disks.journalDisk, process);
        return {
          store: new SlowStore(disks, trailing, process),
          machine,
          events: this.#events(machine),
        };
      },
    });
    for (let step = 0; step < STEPS; step++) {
      if (dice.chance(0.12)) await this.#fault(dice.pick(this.#cluster.members));
      for (let calls = dice.between(0, 5); calls > 0; calls--)
        this.#call(dice.pick(this.#cluster.members));
      await this.#advance(dice.between(1, 30));
    }
    await this.#heal();
    await this.#finish();
  }

  #events(machine: SlowMachine): DriverEvents {
    const model = this.#model;
    const checkState = () =>
      assert.deepEqual(machine.commands, model.commandsAt(machine.applied.index));
    return {
      committed: entries => {
        for (const entry of entries) this.#check(() => model.commit(entry));
      },
      applied: () => this.#check(checkState),
      restored: () => {
        this.seen.add('restored');
        this.#check(checkState);
      },
      stopped: error => this.#check(() => assert.ifError(error)),
    };
  }

  #call(member: Member): void {
    const dice = this.#dice;
    const { driver } = member;
    const session = dice.pick(this.#sessions.slice(dice.chance(0.5) ? -1 : -SESSIONS_MAX - 1));
    const text = `${dice.chance(0.02) ? BREAKS : 'command'} ${++this.#calls}`;
    const kind = dice.pick([
      'plain',
      'plain',
      'read',
      'read',
      'session',
      'session',
      'session',
      'other',
    ]);
    if (kind === 'plain') driver.propose(encode(text), this.#commandSink(text, member));
    else if (kind === 'read') driver.read(this.#readSink(member, this.#model.commitIndex));
    else if (kind === 'session' && session !== undefined) {
      const sequence = dice.chance(0.6)
        ? (session.sequence += dice.pick([1, 1, 4]))
        : session.sequence - dice.pick([0, 1, 7, 8]);
      driver.proposeInSession(
        session.id,
        Math.max(1, sequence),
        encode(text),
        this.#commandSink(text, member),
      );
    } else if (session === undefined || dice.chance(0.4)) this.#openSession(member);
    else if (dice.chance(0.1))
      driver.closeSession(
        session.id,
        this.#sink(result => assert.equal(result, null)),
      );
  }

  #openSession({ driver }: Member): void {
    const offset = this.#dice.pick([0, 1_000_000]);
    const opened: ProposalSink['applied'] = (id, index) => {
      assert.equal(id, index + offset);
      this.#sessions.push({ id: index + offset, sequence: 0 });
    };
    driver.openSession(this.#sink(opened), offset);
  }

  #commandSink(text: string, { machine }: Member): ProposalSink {
    const model = this.#model;
    return this.#sink(
      (result, index, term) => {
        assert.deepEqual({ result, index }, model.effects.get(text));
        assert.equal(term, model.entryAt(index)!.term);
        assert.ok(machine.applied.index >= index, 'an answer follows the commit of its batch');
        if (!String(result).startsWith(`${text}#`)) this.seen.add('repeated');
      },
      ({ code, outcome }) => {
        const isOfSession = code === 'SESSION_EXPIRED' || code === 'SEQUENCE_TOO_OLD';
        if (isOfSession) assert.equal((model.effects.get(text) as { code?: string }).code, code);
        else if (outcome === 'not-applied') this.#notApplied.push(text);
      },
    );
  }

  #readSink({ machine }: Member, committed: LogIndex): ReadSink {
    return this.#sink(
      () => {
        assert.ok(
          machine.applied.index >= committed,
          'a read sees all that was committed before it',
        );
        assert.deepEqual(machine.commands, this.#model.commandsAt(machine.applied.index));
        this.seen.add('read');
      },
      ({ outcome }) => assert.equal(outcome, 'not-applied'),
    );
  }

  /** Requires exactly one answer, in time. */
  #sink(
    applied: ProposalSink['applied'],
    failed = (_: KontikiError) => {},
  ): ProposalSink & ReadSink {
    const from = this.#clock.now();
    let answers = 0;
    const answer = (check: () => void) =>
      this.#check(() => {
        this.#unanswered -= 1;
        assert.equal(++answers, 1);
        assert.ok(this.#clock.now() - from <= TIMEOUT_MS + EXPIRY_MS, 'a call ends by its timeout');
        check();
      });
    this.#unanswered += 1;
    return {
      applied: (...reply) => answer(() => applied(...reply)),
      ready: () => answer(() => applied(null, 0, 0)),
      failed: error =>
        answer(() => {
          this.seen.add(error.code);
          if (this.#isHealthy) throw error;
          // Reads of one tick expire together.
          if (error.code === 'TIMEOUT') assert.ok(this.#clock.now() - from >= TIMEOUT_MS - 10);
          failed(error);
        }),
    };
  }

  async #fault(member: Member): Promise<void> {
    const cluster = this.#cluster;
    const { network, leader } = cluster;
    const other = this.#dice.pick(cluster.members.filter(one => one !== member));
    switch (
      this.#dice.pick([
        'kill',
        'kill',
        'stop',
        'isolate',
        'cut',
        'heal',
        'heal',
        'transfer',
        'release',
        'full',
      ])
    ) {
      case 'kill':
        this.#processes.get(member.id)!.isKilled = true;
        cluster.kill(member);
        return this.#restart(member);
      case 'stop':
        await this.#stop(member);
        return this.#restart(member);
      case 'isolate':
        network.healAll();
        return network.isolate(member.id);
      case 'cut':
        return network.cut(member.id, other.id);
      case 'heal':
        return network.healAll();
      case 'transfer':
        return leader?.driver.transferLeadership(
          member.id,
          this.#sink(() => {}),
        );
      case 'release':
        return void member.driver.releaseLog();
      case 'full':
        (member.store as SlowStore).isFull = true;
        this.#clock.after(200, () => Object.assign(member.store, { isFull: false }));
    }
  }

  async #stop({ id, driver, machine, store }: Member): Promise<void> {
    if (this.#dice.chance(0.5)) {
      driver.beginClose();
      await this.#await(driver.takeLastSnapshot());
    }
    await this.#await(driver.stop());
    assert.ok(machine.closed && (store as SlowStore).isClosed);
    this.#processes.get(id)!.isKilled = true;
  }

  #restart(member: Member): Promise<void> {
    const started = this.#cluster.restart(member).then(() => {
      const { driver, machine } = member;
      assert.ok(!driver.lacksState, 'a restart finds the state from which its log continues');
      assert.deepEqual(machine.commands, this.#model.commandsAt(machine.applied.index));
    });
    return this.#await(started);
  }

  /** A healed cluster answers all calls, and its nodes reach the model's state. */
  async #heal(): Promise<void> {
    const { members, network } = this.#cluster;
    const model = this.#model;
    const isApplied = () =>
      members.every(({ driver }) => driver.appliedIndex === model.commitIndex);
    network.healAll();
    await this.#until(() => this.#unanswered === 0);
    await this.#cluster.awaitLeader();
    await this.#until(isApplied);
    this.#isHealthy = true;
    for (const member of members) {
      const text = `last command of ${member.id}`;
      member.driver.propose(encode(text), this.#commandSink(text, member));
      member.driver.read(this.#readSink(member, model.commitIndex));
    }
    await this.#until(() => this.#unanswered === 0 && isApplied());
    assert.deepEqual(
      this.#notApplied.filter(text => model.effects.has(text)),
      [],
    );
    for (const { driver, machine } of members) {
      assert.deepEqual(machine.commands, model.commands);
      const { pendingProposals, pendingBytes, pendingReads, applyBacklog, sessions } =
        driver.report();
      assert.deepEqual([pendingProposals, pendingBytes, pendingReads, applyBacklog], [0, 0, 0, 0]);
      assert.equal(sessions, model.sessionsAt(model.commitIndex));
    }
  }

  /** An idle node gives its files back. */
  async #finish(): Promise<void> {
    for (let sweeps = 0; sweeps < 2; sweeps++) {
      this.#clock.skip(IDLE_MS);
      await this.#advance(150);
    }
    for (const member of this.#cluster.members) {
      assert.ok(isRunning(member.driver));
      assert.equal((member.store as SlowStore).openReaders, 0);
      if (member.journalDisk !== null) assert.equal(member.disk.files.size, 0);
      await this.#stop(member);
    }
  }

  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#failures.push(error);
    }
  }

  async #advance(ms: number): Promise<void> {
    await this.#clock.advance(ms);
    if (this.#failures.length > 0) throw this.#failures[0];
  }

  async #until(condition: () => boolean): Promise<void> {
    await this.#clock.until(() => condition() || this.#failures.length > 0);
    await this.#advance(0);
  }

  async #await(work: Promise<void>): Promise<void> {
    let isDone = false;
    const done = () => (isDone = true);
    work.then(done, done);
    await this.#until(() => isDone);
    return work;
  }
}
