// The parts that hold waiting calls, each compared with a model that has one record for each call.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { refusalError } from '../../../src/core/engine/driver/errors.ts';
import { Intake } from '../../../src/core/engine/driver/intake.ts';
import { createBatch, ProposalTracker } from '../../../src/core/engine/driver/proposals.ts';
import { ReadRounds } from '../../../src/core/engine/driver/reads.ts';
import type { Input } from '../../../src/core/engine/raft/io.ts';
import { NO_NODE } from '../../../src/core/engine/raft/types.ts';
import { Dice } from '../../support/dice.ts';
import { Outcome, ReadOutcome } from '../../support/driver-cluster.ts';
import { ScriptedCore } from '../../support/scripted-core.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const SEEDS = [1, 2, 3, 4];
const WAITS = 'waits';

function verdictOf(sink: Outcome | ReadOutcome): unknown {
  assert.ok(sink.answers <= 1);
  if (sink.error !== null) return `${sink.error.code} ${sink.error.outcome}`;
  return sink.done ? ('result' in sink ? sink.result : 'ready') : WAITS;
}

interface Proposed {
  readonly sink: Outcome;
  readonly batch: number;
  readonly expiresAt: number;
  readonly leader: number;
  state: 'unplaced' | 'placed' | 'parked';
  index: number;
  term: number;
  verdict: unknown;
}

class Proposals {
  readonly tracker: ProposalTracker;
  now = 0;
  applied = 3;
  #begun = 3;
  #batches = 0;
  /** The calls of all batches that have an unanswered one. */
  #calls: Proposed[] = [];
  readonly #limits;

  constructor(limits: { pendingMax: number; pendingBytesMax: number }) {
    this.#limits = limits;
    this.tracker = new ProposalTracker(limits, this.applied);
  }

  waiting(state?: Proposed['state']): Proposed[] {
    return this.#calls.filter(one => one.verdict === WAITS && (state ?? one.state) === one.state);
  }

  end(calls: readonly Proposed[], verdict: unknown): void {
    for (const call of calls) call.verdict = verdict;
  }

  /** Each proposal has ten bytes. */
  propose(count: number, leader: number): number {
    const { pendingMax, pendingBytesMax } = this.#limits;
    const batch = ++this.#batches;
    const expiresAt = this.now + 100;
    const sinks: Outcome[] = [];
    for (let i = 0; i < count; i++) {
      const fits = this.waiting().length < pendingMax && 10 * this.#calls.length < pendingBytesMax;
      assert.equal(this.tracker.reserve(10), fits);
      if (!fits) break;
      const call = { sink: new Outcome(), batch, expiresAt, leader, index: 0, term: 0 };
      this.#calls.push({ ...call, state: 'unplaced', verdict: WAITS });
      sinks.push(call.sink);
    }
    const payload = { kind: 'propose', proposals: [] } as const;
    if (sinks.length > 0)
      this.tracker.add(createBatch(batch, expiresAt, payload, sinks, 10 * sinks.length), leader);
    return batch;
  }

  place(batch: number, first: number, term: number): void {
    this.tracker.receipt({ batch, first: { index: first, term }, refusal: null });
    for (const [i, call] of this.#unplaced(batch).entries()) {
      Object.assign(call, { state: 'placed', index: first + i, term });
      if (call.index <= this.#begun) call.verdict = 'RESULT_LOST unknown';
    }
  }

  refuse(batch: number, refusal: 'noLeader' | 'tooLarge'): void {
    this.tracker.receipt({ batch, first: null, refusal });
    if (refusal === 'tooLarge') this.end(this.#unplaced(batch), 'TOO_LARGE not-applied');
    for (const call of this.#unplaced(batch)) call.state = 'parked';
  }

  apply(count: number, term: number, meanwhile = () => {}): void {
    const indexes = Array.from({ length: count }, (_, i) => this.applied + 1 + i);
    const at = (index: number) => this.waiting('placed').filter(call => call.index === index);
    this.tracker.applyingTo((this.#begun = this.applied + count));
    for (const index of indexes) {
      const isAwaited = at(index).some(call => call.term === term);
      assert.equal(this.tracker.awaits(index, term), isAwaited);
    }
    meanwhile();
    for (const index of indexes) {
      const isRejected = index % 7 === 0;
      if (isRejected) this.tracker.rejected(index, term, refusalError('stopped'));
      else this.tracker.applied(index, term, index);
      const result = isRejected ? 'STOPPED not-applied' : index;
      for (const call of at(index))
        call.verdict = call.term === term ? result : 'LEADER_CHANGED not-applied';
    }
    this.tracker.appliedTo((this.applied += count));
  }

  skip(count: number): void {
    this.tracker.skippedTo((this.#begun = this.applied += count));
    const skipped = this.waiting('placed').filter(({ index }) => index <= this.applied);
    this.end(skipped, 'RESULT_LOST unknown');
  }

  check(): void {
    for (const { sink, verdict } of this.#calls) assert.equal(verdictOf(sink), verdict);
    const open = new Set(this.waiting().map(({ batch }) => batch));
    this.#calls = this.#calls.filter(({ batch }) => open.has(batch));
    assert.equal(this.tracker.count, this.waiting().length);
    assert.equal(this.tracker.bytes, 10 * this.#calls.length);
    assert.equal(this.tracker.hasParked, this.waiting('parked').length > 0);
  }

  #unplaced(batch: number): Proposed[] {
    return this.waiting('unplaced').filter(call => call.batch === batch);
  }
}

test.each(SEEDS)('each proposal gets the answer of the model, at its moment, seed %i', seed => {
  const dice = new Dice(seed);
  const model = new Proposals({ pendingMax: 12, pendingBytesMax: seed % 2 ? 100 : 1000 });
  const { tracker } = model;
  /** The next free index of each term. A new leader may begin below its predecessor's end. */
  const next = [0, 4, 4];
  const recentTerm = () => next.length - (dice.chance(0.85) ? 1 : 2);
  const anyBatch = () => dice.pick(model.waiting('unplaced'))?.batch ?? 0;
  const place = () => {
    const batch = anyBatch();
    const term = recentTerm();
    const first = Math.max(next[term]!, model.applied - 1) + dice.pick([0, 0, 1]);
    next[term] = first + model.waiting().filter(call => call.batch === batch).length;
    model.place(batch, first, term);
  };
  const giveUp = (isHit: (call: Proposed) => boolean) =>
    model.end(model.waiting('unplaced').filter(isHit), 'LEADER_CHANGED unknown');
  const propose = () => void model.propose(dice.between(1, 3), dice.between(1, 2));
  const apply = () => model.apply(dice.between(1, 3), recentTerm(), dice.pick([place, () => {}]));
  const rare = [
    () => model.refuse(anyBatch(), dice.pick(['noLeader', 'tooLarge'])),
    () => model.skip(dice.between(1, 4)),
    () => next.push(model.applied + dice.between(1, 4)),
    () => {
      tracker.leaderChanged(2);
      giveUp(({ leader }) => leader !== 2);
    },
    () => {
      tracker.linkLost(2);
      giveUp(({ leader }) => leader === 2);
    },
    () => {
      tracker.failOlderTerms(model.applied, next.length - 1);
      const older = model.waiting('placed').filter(({ term }) => term < next.length - 1);
      model.end(older, 'LEADER_CHANGED not-applied');
    },
    () => {
      tracker.expire((model.now += dice.pick([1, 49, 50])));
      const isOver = ({ expiresAt }: Proposed) => expiresAt <= model.now;
      model.end(model.waiting('parked').filter(isOver), 'NO_LEADER not-applied');
      model.end(model.waiting().filter(isOver), 'TIMEOUT unknown');
    },
  ];
  for (let step = 0; step < 1500; step++) {
    dice.pick([propose, propose, place, place, apply, dice.pick(rare)])();
    model.check();
  }
  tracker.failAll(outcome => refusalError(outcome === 'unknown' ? 'stopped' : 'notReady'));
  model.end(model.waiting('parked'), 'MEMBERSHIP_NOT_READY not-applied');
  model.end(model.waiting(), 'STOPPED not-applied');
  model.check();
});

test('proposals get their answers while thousands pass through a queue that never empties', () => {
  const model = new Proposals({ pendingMax: 100, pendingBytesMax: 1000 });
  for (let index = 4; index < 2200; index++) {
    model.place(model.propose(1, 1), index, 1);
    if (index > 6) model.apply(1, 1);
    model.check();
  }
});

test.each(SEEDS)('proposals reach a reachable leader in order, in full batches, seed %i', seed => {
  const MIB = 2 ** 20;
  const data = new Uint8Array(3 * MIB);
  const dice = new Dice(seed);
  const core = new ScriptedCore();
  const clock = new VirtualClock();
  const tracker = new ProposalTracker({ pendingMax: 1e6, pendingBytesMax: Infinity }, 0);
  const down = new Set<number>();
  const unconnected = new Set<number>();
  const limits = { entryBytesMax: 2 * MIB, requestTimeoutMs: 100, isLate: () => false };
  const isLinkUp = (peer: number) => !unconnected.has(peer);
  const intake = new Intake({ core, tracker, clock, isLinkUp, ...limits }, 50);
  type Batch = { readonly timeoutMs: number; readonly sizes: number[]; isOpen: boolean };
  let collected: Batch[] = [];
  let parked: Batch[] = [];
  let isRetried = false;
  const propose = (size: number, timeoutMs?: number) => {
    const sink = new Outcome();
    const proposal = { kind: 'command', data: data.subarray(0, size), session: 0, sequence: 0 };
    intake.propose(proposal as never, sink, timeoutMs);
    assert.equal(verdictOf(sink), size > 2 * MIB ? 'TOO_LARGE not-applied' : WAITS);
    if (sink.done) return;
    if (!collected.at(-1)?.isOpen || collected.at(-1)!.timeoutMs !== (timeoutMs ?? 100))
      collected.push({ timeoutMs: timeoutMs ?? 100, sizes: [], isOpen: true });
    const batch = collected.at(-1)!;
    const count = batch.sizes.push(size);
    batch.isOpen = count < 4096 && (size === 0 || batch.sizes.reduce((a, b) => a + b) < 4 * MIB);
  };
  const sizesOf = (input: Input) =>
    input.kind === 'propose' ? input.proposals.map(one => one.data.length) : [-1];
  const submit = () => {
    const { leader, isLeader } = core;
    const isCut = !isLeader && leader !== NO_NODE && (down.has(leader) || !isLinkUp(leader));
    const batches = collected;
    if (isRetried && leader !== NO_NODE && !isCut) batches.push(...parked.splice(0));
    if (isCut) parked = [...parked, ...batches.splice(0)];
    [collected, isRetried] = [[], false];
    const from = core.inputs.length;
    intake.submit();
    const expected = batches.map(({ sizes }) => sizes);
    assert.deepEqual(core.inputs.slice(from).map(sizesOf), expected);
  };
  const peer = () => dice.between(2, 3);
  const steps: ((id: number) => unknown)[] = [
    () => propose(dice.pick([1, 2 * MIB, 2 * MIB, 2 * MIB + 1]), dice.pick([undefined, 100, 70])),
    () => [1, 2, 3].map(() => propose(2 * MIB - dice.pick([0, 0, 1]))),
    () => {
      intake.changeMembership([], data.subarray(0, 1), 0, new Outcome());
      collected.push({ timeoutMs: 100, sizes: [-1], isOpen: false });
    },
    submit,
    submit,
    () => {
      core.leader = dice.between(NO_NODE, 3);
      core.isLeader = core.leader === 1;
    },
    id => {
      intake.linkDown(id);
      down.add(id);
    },
    id => {
      intake.heardFrom(id);
      down.delete(id);
    },
    id => {
      intake.linkUp(id);
      down.delete(id);
      isRetried = parked.length > 0;
    },
    id => unconnected.delete(id) || (dice.chance(0.3) && unconnected.add(id)),
    () => {
      intake.tick();
      isRetried = parked.length > 0;
    },
  ];
  for (let i = 0; i <= 4096; i++) propose(0);
  for (let step = 0; step < 400; step++) {
    dice.pick(steps)(peer());
    assert.equal(intake.hasWork, isRetried || collected.length > 0);
  }
  const numbers = core.inputs.map(input => (input as { batch: number }).batch);
  assert.equal(new Set(numbers).size, numbers.length);
  // Time has stood still, so each batch that is left expires at its own timeout.
  submit();
  tracker.leaderChanged(9);
  for (const now of [69, 70, 99, 100]) {
    tracker.expire(now);
    const left = parked.filter(({ timeoutMs }) => timeoutMs > now);
    assert.equal(tracker.count, left.flatMap(({ sizes }) => sizes).length);
  }
});

test.each(SEEDS)('a read waits for a question after it, and for that index, seed %i', seed => {
  const dice = new Dice(seed);
  const limits = { requestTimeoutMs: 40, pendingMax: 8, retryMs: 10, groupMs: 1, firstNumber: 7 };
  const rounds = new ReadRounds(limits);
  type Read = { sink: ReadOutcome; endsAt: number; question?: number; index?: number };
  let reads: Read[] = [];
  let now = 0;
  let applied = 0;
  let questions = 6;
  let quietUntil = 0;
  let inFlight: { question: number; at: number } | null = null;
  const open = new Set<number>();
  const isUnanswered = ({ index }: Read) => index === undefined;
  const end = (isEnded: (read: Read) => boolean, verdict: string) => {
    for (const read of reads) assert.equal(verdictOf(read.sink), isEnded(read) ? verdict : WAITS);
    reads = reads.filter(read => !isEnded(read));
  };
  const forget = () => {
    if (reads.some(read => isUnanswered(read) && read.question !== undefined)) return;
    inFlight = null;
    open.clear();
  };
  const steps = [
    () => {
      const sink = new ReadOutcome();
      const timeoutMs = dice.pick([undefined, 15]);
      assert.equal(rounds.add(sink, now, timeoutMs), reads.length < 8);
      if (reads.length < 8) reads.push({ sink, endsAt: now + (timeoutMs ?? 40) });
    },
    () => {
      const isFree = now >= quietUntil && (inFlight === null || now - inFlight.at >= 10);
      const question = isFree && reads.some(isUnanswered) ? ++questions : 0;
      assert.equal(rounds.nextRequest(now), question);
      if (question === 0) return;
      inFlight = { question, at: now };
      open.add(question);
      for (const read of reads) read.question ??= question;
    },
    () => {
      const question = questions - dice.pick([0, 0, 1, 2]);
      const index = dice.chance(0.3) ? null : applied + dice.between(0, 2);
      const mayAsk = rounds.answer({ read: question, index }, now);
      if (!open.delete(question)) return assert.equal(mayAsk, false);
      if (inFlight?.question === question) {
        inFlight = null;
        if (index === null) quietUntil = now + 1;
      }
      if (index === null) return assert.equal(mayAsk, false);
      for (const read of reads) if (read.question! <= question) read.index ??= index;
      forget();
      assert.equal(mayAsk, inFlight === null);
    },
    () => {
      rounds.appliedTo((applied += dice.between(0, 1)));
      end(({ index }) => index! <= applied, 'ready');
    },
    () => {
      rounds.expire((now += dice.pick([1, 4, 5])), () => null);
      end(({ endsAt }) => endsAt <= now, 'TIMEOUT not-applied');
      forget();
    },
  ];
  const rare = [
    () => {
      rounds.askAgain();
      inFlight = null;
      quietUntil = 0;
    },
    () => {
      rounds.failAll(refusalError('stopped'));
      end(() => true, 'STOPPED not-applied');
      forget();
    },
    () => {
      reads.push({ sink: new ReadOutcome(), endsAt: Infinity, index: applied + 3 });
      rounds.awaitApplied(reads.at(-1)!.sink, applied + 3);
    },
  ];
  for (let step = 0; step < 2000; step++) {
    dice.pick(dice.chance(0.05) ? rare : steps)();
    assert.equal(rounds.count, reads.length);
  }
});
