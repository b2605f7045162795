// The hub against the simplest thing that could be right: a list of all changes, filtered.

import { deepEqual, ok } from 'node:assert/strict';
import { expect } from 'vitest';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { WatchHub } from '../../../src/etcd/kv/watch/hub.ts';
import type { Watcher, WatchOptions } from '../../../src/etcd/kv/watch/watcher.ts';
import {
  apply,
  bytes,
  compact,
  install,
  put,
  remove,
  show,
  txn,
  type Write,
  watch,
} from '../../support/kv-commands.ts';
import { seededRandom } from '../../support/virtual-clock.ts';

const KEYS = ['a', 'aa', 'ab', 'b', 'ba', 'c', 'c\xff', 'd'];

interface Fact {
  readonly revision: number;
  readonly key: string;
  readonly isPut: boolean;
  /** As show() shows it, without and with what was before. */
  readonly line: string;
  readonly before: string;
}

/** Every change since the beginning. */
class List {
  readonly facts: Fact[] = [];
  readonly #values = new Map<string, string>();
  revision = 1;

  write(writes: readonly Write[]): void {
    const real = writes.filter(([key, value]) => value !== null || this.#values.has(key));
    if (real.length === 0) return;
    this.revision += 1;
    for (const [key, value] of real) {
      const old = this.#values.get(key);
      const line = `${this.revision}:${key}${value === null ? '' : `=${value}`}`;
      const before = old === undefined ? line : `${line}(${old})`;
      this.facts.push({ revision: this.revision, key, isPut: value !== null, line, before });
      if (value === null) this.#values.delete(key);
      else this.#values.set(key, value);
    }
  }
}

/** A watcher, what it was told, and what the list says that it must be told. */
class Pair {
  readonly watcher: Watcher;
  readonly #first: number;
  readonly #options: { key: string; end: string } & Omit<WatchOptions, 'key' | 'rangeEnd'>;
  readonly told: string[] = [];
  /** Everything up to here was told, by its own word. */
  reached: number;
  isCancelled = false;
  /** Whether the hub has announced the queued events, or the end. */
  #isAnnounced = false;
  /** Ends the sending of the last batch. */
  sent = () => {};

  constructor(hub: WatchHub, options: ReturnType<typeof drawWatch>) {
    const wanted = watch(options.key, { ...options, key: bytes(options.key) });
    this.#options = { ...wanted, key: options.key, end: options.end };
    const rangeEnd = bytes(options.end);
    this.watcher = hub.create({ ...wanted, rangeEnd }, () => {
      this.#isAnnounced = true;
    })!;
    this.#isAnnounced = this.watcher.state === 'ended';
    this.#first = wanted.startRevision || hub.revision + 1;
    this.reached = this.#first - 1;
  }

  take(hub: WatchHub, random: () => number): void {
    const eventsMax = 1 + Math.floor(random() * 6);
    // A progress notification may be asked for at any time, also while events are queued.
    this.reached = Math.max(this.reached, hub.progress([this.watcher]) ?? 0);
    const bytesMax = random() < 0.3 ? 2000 : 1e6;
    const batch = hub.take(this.watcher, eventsMax, bytesMax);
    const hasEnded = this.watcher.state === 'ended';
    if (this.isCancelled) return deepEqual([batch, hasEnded], [null, true]);
    ok(this.#isAnnounced || (batch === null && !hasEnded), 'events and the end are announced');
    if (this.watcher.isDrained && !hasEnded) this.#isAnnounced = false;
    if (batch === null) return;
    const fits = batch.events.length <= eventsMax && batch.bytes <= bytesMax;
    ok(fits || batch.shares.length === 1, 'only a single revision exceeds the limits of a batch');
    this.sent();
    this.sent = hub.keep(batch);
    this.told.push(...show(batch));
    expect(batch.revision).toBeGreaterThan(this.reached);
    this.reached = batch.revision;
  }

  /** What was told is what the list says up to where the watcher claims to be: exactly. */
  check(list: List, compacted: number): void {
    const { key, end, noPut, noDelete, prevKv } = this.#options;
    const facts = list.facts.filter(fact => {
      if (fact.revision < this.#first || fact.revision > this.reached) return false;
      if (fact.isPut ? noPut : noDelete) return false;
      if (end === '') return fact.key === key;
      return fact.key >= key && (end === '\0' || fact.key < end);
    });
    expect(this.told.map(line => line.replace(/\(.*/, ''))).toEqual(facts.map(f => f.line));
    for (const [i, fact] of facts.entries()) {
      // What was before may be gone when it was compacted in the meantime.
      const known = prevKv && (fact.revision > compacted || this.told[i]!.includes('('));
      if (known) expect(this.told[i]).toBe(fact.before);
      if (!prevKv) expect(this.told[i]).toBe(fact.line);
    }
  }
}

function drawWatch(random: () => number, revision: number) {
  const below = (n: number) => Math.floor(random() * n);
  const key = KEYS[below(KEYS.length)]!;
  const ends = ['', '', '\0', `${key}~`, 'd'];
  return {
    key: random() < 0.1 ? '\0' : key,
    end: random() < 0.1 ? '\0' : ends[below(ends.length)]!,
    startRevision: random() < 0.3 ? 0 : 1 + below(revision + 10),
    prevKv: random() < 0.5,
    noPut: random() < 0.15,
    noDelete: random() < 0.15,
  };
}

/** The watchers are those of `follower`, which is empty. */
export async function runWatches(
  seed: number,
  follower: KvMachine,
): Promise<{ live: number; ended: number; told: number }> {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const list = new List();
  const leader = new KvMachine(new MemoryBackend());
  const queueEventsMax = [2, 8, 1000][seed % 3]!;
  const liveChangesMax = seed % 2 === 0 ? 3 : 1000;
  const deliveriesMax = [3, 20, 2000][Math.floor(seed / 3) % 3]!;
  const allBytesMax = [1, 5000, 1e9, 1e9][seed % 4]!;
  let heldBytes = 0;
  let isStepDue = false;
  const hub = new WatchHub(follower, {
    held: change => {
      heldBytes += change;
    },
    work: () => {
      isStepDue = true;
    },
    queueEventsMax,
    liveChangesMax,
    deliveriesMax,
    allBytesMax,
  });
  const pairs: Pair[] = [];
  /** Steps only when the hub has asked for it, as a server does. */
  const stepHub = (changesMax: number) => {
    isStepDue &&= hub.step(changesMax);
  };
  /** Watchers catch up between the slices of a long command too. */
  const applyInSlices = (commands: readonly Uint8Array[]) => {
    let results = follower.apply(commands.map(data => ({ data })));
    for (; results === null; results = follower.resume()) stepHub(20);
    follower.commit(leader.applied, new Map());
  };
  let batch: Uint8Array[] = [];
  for (let step = 0; step < 600; step++) {
    const what = random();
    const key = KEYS[below(KEYS.length)]!;
    if (what < 0.25) {
      const value = random() < 0.7 ? `${step}` : null;
      list.write([[key, value]]);
      batch.push(value === null ? remove(key) : put(key, value));
    } else if (what < 0.35) {
      const keys = KEYS.filter(() => random() < 0.4);
      const writes = keys.map((name): Write => [name, random() < 0.7 ? `${step}` : null]);
      if (writes.length > 0) batch.push(txn(...writes));
      list.write(writes);
    } else if (what < 0.36) batch.push(compact(Math.max(1, list.revision - below(40))));
    else if (what < 0.55) {
      apply(leader, ...batch);
      // Now and then the follower hears nothing, and later gets the leader's state instead.
      const lags = follower.applied.index < leader.applied.index - Math.max(1, batch.length);
      if (!lags && random() < 0.9) applyInSlices(batch);
      else if (random() < 0.4) await install(leader, follower);
      batch = [];
    } else if (what < 0.6 && pairs.length < 30) {
      const options = drawWatch(random, hub.revision);
      if (options.end === '' || options.end === '\0' || options.key < options.end) {
        pairs.push(new Pair(hub, options));
      }
    } else if (what < 0.75) stepHub(1 + below(5));
    else if (what < 0.78) follower.sweep(below(20));
    else if (what < 0.79 && pairs.length > 0) {
      const pair = pairs[below(pairs.length)]!;
      hub.cancel(pair.watcher);
      pair.isCancelled = true;
    } else if (pairs.length > 0) pairs[below(pairs.length)]!.take(hub, random);
    ok(heldBytes >= hub.queuedBytes, 'queued events count as held');
    if (step % 50 === 0) for (const p of pairs) p.check(list, follower.store.compactRevision);
  }
  apply(leader, ...batch);
  await install(leader, follower);
  const isOver = ({ watcher: { state, isDrained } }: Pair) =>
    (state === 'live' || state === 'ended') && isDrained;
  for (let round = 0; round < 20_000 && (isStepDue || !pairs.every(isOver)); round++) {
    stepHub(10);
    for (const pair of pairs) pair.take(hub, random);
  }
  for (const pair of pairs) pair.take(hub, random);
  for (const pair of pairs) {
    pair.check(list, follower.store.compactRevision);
    const { state, next } = pair.watcher;
    // A watcher that has not ended has caught up by now.
    if (state !== 'ended' && next <= hub.revision) expect(pair.reached).toBe(hub.revision);
  }
  expect(hub.revision).toBe(list.revision);
  for (const pair of pairs) pair.sent();
  const open = pairs.filter(({ isCancelled }) => !isCancelled);
  const ended = open.filter(({ watcher }) => watcher.state === 'ended').length;
  expect([hub.size, hub.slow, hub.queuedBytes, heldBytes]).toEqual([open.length, ended, 0, 0]);
  const told = pairs.reduce((sum, pair) => sum + pair.told.length, 0);
  return { live: open.length - ended, ended, told };
}
