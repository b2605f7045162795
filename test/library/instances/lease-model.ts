// Explores every schedule of three instances and a store, with the production rules of the lease, up to a number of
// writes to the store. Time passes in steps of the time for which an instance relies on a renewal, between any two other steps. So any call, answer or
// message may be delayed for any time, and an instance that takes no more steps has crashed. A save may take effect and
// report an error. Instances give up, start clusters, leave them, and stop as their last voter.
//
// A load and the save that follows it are one step. That loses no case: if another write came in between, the
// compare-and-set would make the save do nothing, and a load alone gives no permission.
//
// Every crash seems evident, so each takeover is as early as the rules allow, and journal-model.ts covers writes and locks.
// Without `hasJournal`, no record shows a complete journal, as while a cluster gains its store. A holder may then rely on a
// renewal for the whole duration, and its successor knows none of its locks.
//
// The model leaves out clock drift, tokens, and the
// lowering of recorded TTLs. The simulator and lease.long.test.ts cover those.

import { LeaseCore } from '../../../src/library/instances/lease/core.ts';
import type { LeaseAnswer, LeaseRole } from '../../../src/library/instances/lease/io.ts';
import { leaseTimes, type Member } from '../../../src/library/instances/lease/io.ts';
import type { Holder } from '../../../src/library/instances/lease/record.ts';
import { type LeaseRecord, NO_LEASE } from '../../../src/library/instances/lease/record.ts';
import {
  initialState,
  type LeaseState,
  LONG_AGO,
} from '../../../src/library/instances/lease/state.ts';

const TAKEOVER_STEPS = 2;
/** Outlasts a takeover and the successor's wait for an ordinary lock. */
const LONG_TTL = TAKEOVER_STEPS + 2;
/** Without intervals, an instance may call the store at any time. */
const TIMES = {
  durationMs: 1,
  freshMs: 1,
  renewMs: 0,
  askMs: 0,
  stepInMs: 0,
  pollMs: 0,
  retryMs: 0,
  downMs: 1e9,
  gapMs: 1e9,
};
/** The holder of a lease with this duration relies on a renewal for one step. */
const JOURNAL_DURATION = 1 / leaseTimes(1).freshMs;
const JOURNAL_TIMES = {
  ...TIMES,
  durationMs: JOURNAL_DURATION,
  freshMs: leaseTimes(JOURNAL_DURATION).freshMs,
};
const HOLDERS: readonly Holder[] = [{ id: 0, address: '' }];
/** Revisions only matter as equal or not: an instance has last seen 1, and a changed store shows 3. */
const REVISION = { seen: 1, changed: 3 };

interface Actor {
  readonly id: number;
  readonly hasJournal: boolean;
  state: LeaseState;
  /** The store has changed since it executed this instance's last call. */
  isBehind: boolean;
  /** On its way to the instance. */
  answer: LeaseAnswer | null;
}

/** Gives equal values the same number, so that each step of an instance is computed once. */
class Table<T> {
  readonly values: T[] = [];
  readonly #numbers = new Map<string, number>();

  add(value: T): number {
    const text = JSON.stringify(value);
    if (!this.#numbers.has(text)) this.#numbers.set(text, this.values.push(JSON.parse(text)) - 1);
    return this.#numbers.get(text)!;
  }
}

interface World {
  readonly actors: readonly number[];
  readonly record: number;
  /** The number of clusters that were planned, and the newest one that could acknowledge. */
  readonly planned: number;
  readonly newest: number;
  /** The cluster that could grant a lock last, and the steps until that lock expires. */
  readonly lockOf: number;
  readonly lockLeft: number;
}

export interface Start {
  /** The number of instances in a running cluster. The others are candidates. */
  readonly members: 0 | 1 | 2;
  readonly writesMax: number;
  /** Default 3. */
  readonly instances?: 1 | 2 | 3;
  readonly hasJournal?: boolean;
}

type Step = readonly [name: string, next: World, writes?: true];

/** Throws with the steps that lead to a violation. `clusters` is the highest number of a cluster that acknowledged. */
export function explore({ members, writesMax, instances = 3, hasJournal = false }: Start): {
  states: number;
  clusters: number;
} {
  const model = new Model(hasJournal);
  const seen = new Set<string>();
  type Path = { world: World; name: string; before: Path | null };
  const names = (path: Path | null): string[] => (path ? [...names(path.before), path.name] : []);
  let level: Path[] = [{ world: model.start(members, instances), name: 'start', before: null }];
  let clusters = 0;
  for (let writes = 0; writes <= writesMax; writes++) {
    const queue = [] as Path[];
    const later = [] as Path[];
    const visit = (path: Path) => {
      const world = model.check(path.world);
      if (typeof world === 'string') throw new Error(`${world}: ${names(path).join(', ')}`);
      const { size } = seen;
      if (seen.add(keyOf(world)).size > size) queue.push({ ...path, world });
      clusters = Math.max(clusters, world.newest);
    };
    level.forEach(visit);
    for (const before of queue) {
      for (const [name, world, isWrite] of model.steps(before.world)) {
        if (!isWrite) visit({ world, name, before });
        else if (writes < writesMax) later.push({ world, name, before });
      }
    }
    level = later;
  }
  return { states: seen.size, clusters };
}

function keyOf({
  actors: [a, b = 0, c = 0],
  record,
  planned,
  newest,
  lockOf,
  lockLeft,
}: World): string {
  return String.fromCharCode(
    a!,
    a! >> 16,
    b,
    b >> 16,
    c,
    c >> 16,
    record,
    planned,
    newest,
    lockOf,
    lockLeft,
  );
}

class Model {
  readonly #actors = new Table<Actor>();
  readonly #records = new Table<LeaseRecord>();
  readonly #results: Map<string | number, number>[] = [];
  readonly #views: LeaseCore['view'][] = [];

  readonly #hasJournal: boolean;

  constructor(hasJournal: boolean) {
    this.#hasJournal = hasJournal;
  }

  start(members: number, instances: number): World {
    const hasJournal = this.#hasJournal;
    const planned = Math.min(members, 1);
    const held = {
      state: 'running',
      cluster: 1,
      firstIndex: 1,
      durationMs: 1,
      lockTtlMs: 1,
      grantTtlMs: 1,
      ...(hasJournal && { journal: 1, holders: HOLDERS, durationMs: JOURNAL_DURATION }),
    } as const;
    const actors = [1, 2, 3].slice(0, instances).map(id => {
      const state = {
        ...initialState(),
        role: id <= members ? member(1, id) : candidate(id),
      };
      return this.#actors.add({ id, hasJournal, state, isBehind: true, answer: null });
    });
    const record = this.#records.add({ ...NO_LEASE, ...(members > 0 && held) });
    return { actors, record, planned, newest: 0, lockOf: 0, lockLeft: 0 };
  }

  /** Every instance is assumed to acknowledge, and to take the longest lock, whenever it may. */
  check(world: World): World | string {
    let { newest, lockOf, lockLeft } = world;
    const acting = world.actors.filter(actor => this.#view(actor).mayAcknowledge);
    for (const actor of acting) newest = Math.max(newest, this.#clusterOf(actor));
    for (const actor of acting) {
      const view = this.#view(actor);
      if (this.#clusterOf(actor) !== newest) return 'two clusters acknowledge';
      if (view.lockWaitMs > 0 || this.#hasJournal) continue;
      if (lockLeft > 0 && lockOf !== newest) return 'a lock has two holders';
      [lockOf, lockLeft] = [newest, Math.max(lockLeft, view.coversLock(LONG_TTL) ? LONG_TTL : 1)];
    }
    return { ...world, newest, lockOf: lockLeft && lockOf, lockLeft };
  }

  steps(world: World): Step[] {
    const actors = world.actors.map(actor => this.#after(actor, 'time', age));
    const steps: Step[] = [
      ['time', { ...world, actors, lockLeft: Math.max(0, world.lockLeft - 1) }],
    ];
    for (let i = 0; i < actors.length; i++) {
      const add: Add = (name, change, more, key = name) => {
        const next = this.#after(world.actors[i]!, key, change);
        if (next !== world.actors[i])
          steps.push([
            `${i + 1} ${name}`,
            { ...world, actors: world.actors.with(i, next), ...more },
          ]);
      };
      this.#storeSteps(world, i, add, steps);
      this.#roleSteps(world, i, add);
    }
    return steps;
  }

  #storeSteps(world: World, i: number, add: Add, steps: Step[]): void {
    const own = world.actors[i]!;
    if (this.#actors.values[own]!.state.call !== null) {
      add('gets an error', (_, core) => core.step({ kind: 'failed', problem: '' }));
      add('gets the result', (_, core) => core.step({ kind: 'saved', isSaved: true }));
      return;
    }
    const load: Change = (actor, core) => {
      core.step({ kind: 'tick' });
      if (actor.state.call === null) return;
      const revision = actor.isBehind ? REVISION.changed : REVISION.seen;
      core.step({ kind: 'loaded', revision, record: this.#records.values[world.record]! });
      actor.isBehind = false;
    };
    const loaded = this.#after(own, world.record, load);
    const record = this.#actors.values[loaded]!.state.call?.record;
    if (!record) return add('loads', load, {}, world.record);
    const actors = world.actors.map(one =>
      one === own ? loaded : this.#after(one, 'behind', actor => void (actor.isBehind = true)),
    );
    steps.push([
      `${i + 1} saves`,
      { ...world, actors, record: this.#records.add(this.#stored(record)) },
      true,
    ]);
  }

  #roleSteps(world: World, i: number, add: Add): void {
    const own = world.actors[i]!;
    const {
      id,
      state: { role },
      answer,
    } = this.#actors.values[own]!;
    const become = (name: string, next: LeaseRole, more?: Partial<World>) =>
      add(
        name,
        (actor, core) => {
          core.setRole(next);
          actor.answer = null;
        },
        more,
      );
    const view = this.#view(own);
    if (role.kind === 'idle') become('applies', candidate(id));
    if (role.kind === 'candidate') {
      const planned = world.planned + 1;
      if (view.mayPropose || view.isLost) become('gives up', { kind: 'idle' });
      if (role.start === null && view.mayPropose)
        become(
          `plans ${planned}`,
          { ...role, start: { cluster: planned, firstIndex: planned, holders: HOLDERS } },
          { planned },
        );
      if (role.start !== null && view.mayStart) become('starts', member(role.start.cluster, id));
    }
    if (role.kind !== 'member') return;
    const peer = world.actors.find(
      other => other !== own && this.#clusterOf(other) === role.cluster,
    );
    if (view.isLost || (peer !== undefined && id === 2)) become('leaves', candidate(id));
    // The locks of a cluster that stops in order are released, or are in its checkpoint.
    if (peer === undefined)
      become(
        'stops',
        { kind: 'last', cluster: role.cluster, token: 0 },
        world.lockOf === role.cluster ? { lockLeft: 0 } : {},
      );
    if (answer !== null) {
      add('gets the answer', (actor, core) => {
        core.step({ kind: 'received', from: 0, message: answer });
        actor.answer = null;
      });
    } else if (peer !== undefined && this.#view(peer).mayAcknowledge)
      add('asks', actor => void (actor.answer = this.#answerOf(peer)), {}, -1 - peer);
  }

  #stored(record: LeaseRecord): LeaseRecord {
    return this.#hasJournal ? record : { ...record, journal: undefined, holders: undefined };
  }

  #answerOf(peer: number): LeaseAnswer {
    const core = coreOf(this.#actors.values[peer]!);
    core.step({ kind: 'received', from: 0, message: { kind: 'leaseQuestion', askedAt: 0 } });
    return core.ready().find(effect => effect.kind === 'send')!.message as LeaseAnswer;
  }

  #clusterOf(actor: number): number {
    const { role } = this.#actors.values[actor]!.state;
    return role.kind === 'member' ? role.cluster : 0;
  }

  #view(actor: number): LeaseCore['view'] {
    this.#views[actor] ??= coreOf(this.#actors.values[actor]!).view;
    return this.#views[actor];
  }

  #after(number: number, key: string | number, change: Change): number {
    this.#results[number] ??= new Map();
    const results = this.#results[number];
    if (!results.has(key)) {
      const actor = structuredClone(this.#actors.values[number]!);
      change(actor, coreOf(actor));
      normalize(actor);
      results.set(key, this.#actors.add(actor));
    }
    return results.get(key)!;
  }
}

type Change = (actor: Actor, core: LeaseCore) => void;
type Add = (name: string, change: Change, more?: Partial<World>, key?: string | number) => void;

function coreOf({ id, hasJournal, state }: Actor): LeaseCore {
  const names = { id, service: '', host: '', address: '', machine: '' };
  return new LeaseCore({ ...(hasJournal ? JOURNAL_TIMES : TIMES), ...names }, state);
}

function candidate(id: number): LeaseRole {
  return { kind: 'candidate', position: id === 2 ? 1 : 0, start: null, isCrashEvident: true };
}

/** Instance 1 asks for a long lock. */
function member(cluster: number, id: number): Member {
  const peers = { leader: 0, voters: [id], linked: [id], mayRenew: true };
  return {
    kind: 'member',
    cluster,
    firstIndex: cluster,
    ...peers,
    holders: HOLDERS,
    token: 0,
    lockTtlMs: id === 1 ? LONG_TTL : 0,
  };
}

/** The present is always time 0, so one step moves every time back. Times stop at the age from which they make no difference. */
function age(actor: Actor): void {
  const { state, answer } = actor;
  const { seen, call, tenure } = state;
  tenure.freshUntil -= 1;
  if (tenure.locksFrom !== null) tenure.locksFrom -= 1;
  if (seen !== null) state.seen = { ...seen, since: Math.max(seen.since - 1, -TAKEOVER_STEPS) };
  if (answer !== null) actor.answer = { ...answer, askedAt: -1 };
  if (!call?.record || call.record.challenges.length > 0 || call.record.state === 'free') return;
  const monotonic = Math.max(call.sentAt.monotonic - 1, -call.record.lockWaitMs);
  state.call = { ...call, sentAt: { monotonic, elapsed: -1 } };
}

/** Removes the differences that no decision of the model depends on. */
function normalize(actor: Actor): void {
  const { state } = actor;
  const { seen, call, tenure, role } = state;
  Object.assign(state, {
    nextCallAt: LONG_AGO,
    failure: null,
    replaced: [],
    mustRelease: true,
  });
  Object.assign(tenure, {
    askedAt: LONG_AGO,
    renewedAt: LONG_AGO,
    isHolderAlive: false,
  });
  if (tenure.freshUntil <= 0) Object.assign(tenure, { freshUntil: LONG_AGO, grantTtlMs: 0 });
  if (tenure.locksFrom !== null) tenure.locksFrom = Math.max(tenure.locksFrom, 0);
  if (call?.record) {
    state.call = { ...call, record: { ...call.record, token: 0 } };
    state.seen = { revision: REVISION.seen, record: NO_LEASE, since: 0, last: 0 };
    return;
  }
  const isTimed = seen?.last === 0 && seen.record.challenges.length > 0 && !actor.isBehind;
  const isOfOwnPlan = role.kind === 'candidate' && seen?.record.cluster === role.start?.cluster;
  state.seen =
    seen && (isTimed || isOfOwnPlan)
      ? { ...seen, revision: REVISION.seen, since: isTimed ? seen.since : 0 }
      : null;
  if (!isTimed) actor.isBehind = true;
}
