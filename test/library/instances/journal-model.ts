// Explores every schedule of up to three instances and a store, with the production rules of the journal. Each call to the
// store is a step of its own, so an instance may pause anywhere, and one that takes no more steps has crashed. An append
// may fail before or after it takes effect, or arrive at any later time.
//
// The model assumes nothing of the lease but its compare-and-set: a candidate may take it at any moment. lease-model.ts
// covers the permission to read. A leader without a store, as while a cluster gains one, commits ahead of the journal; those writes may be lost, and no others.

import { EMPTY_HEAD, type RecordHeader } from '../../../src/library/instances/journal/record.ts';
import {
  continuationOf,
  fenceAfter,
  nextStep,
  storedIndex,
} from '../../../src/library/instances/journal/rules.ts';

export interface Bounds {
  readonly instances: 1 | 2 | 3;
  readonly clusters: number;
  readonly writes: number;
  /** Failed appends, commits without the store, further checkpoints, prunings and changes of the leader, together. */
  readonly faults: number;
}

/** A state is the list of the indexes of its writes. The first index of a cluster is 100 times its number. */
type State = number[];

interface Leader {
  kind: 'leader';
  cluster: number;
  head: RecordHeader | null;
  hasRenewedSinceHead: boolean;
  checkpointIndex: number;
}

type Actor =
  | { kind: 'idle' }
  | { kind: 'readJournal'; records: RecordHeader[] }
  | { kind: 'loaded'; head: RecordHeader; state: State; cluster: number }
  | Leader;

interface Cluster {
  /** Null until it has started. */
  base: State | null;
  quorumIndex: number;
  commitIndex: number;
  /** The log lacks the entries up to this index. */
  compacted: number;
}

interface World {
  /** The lease names the last of these. */
  clusters: Cluster[];
  checkpoint: { cluster: number; index: number; state: State } | null;
  journal: RecordHeader[];
  late: RecordHeader | null;
  actors: Actor[];
  /** The writes that were acknowledged with the journal. */
  safe: State;
  writes: number;
  faults: number;
}

type Step = readonly [name: string, change: (world: World) => void];

/** Throws with the steps that lead to a violation. `takeovers` is the most clusters that a write has outlasted. */
export function explore(bounds: Bounds): { states: number; takeovers: number } {
  const actors: Actor[] = Array.from({ length: bounds.instances }, () => ({ kind: 'idle' }));
  const start: World = {
    clusters: [],
    checkpoint: null,
    journal: [],
    late: null,
    actors,
    safe: [],
    writes: 0,
    faults: 0,
  };
  const paths = new Map<string, readonly [before: string | null, step: string]>([
    [keyOf(start), [null, 'start']],
  ]);
  const pathTo = (key: string | null): string[] =>
    key === null ? [] : [...pathTo(paths.get(key)![0]), paths.get(key)![1]];
  let takeovers = 0;
  for (const key of paths.keys()) {
    for (const [name, change] of stepsOf(JSON.parse(key), bounds)) {
      const world: World = JSON.parse(key);
      try {
        change(world);
        takeovers = Math.max(takeovers, check(world));
      } catch (error) {
        throw new Error(`${(error as Error).message}: ${[...pathTo(key), name].join(', ')}`);
      }
      const next = keyOf(world);
      if (!paths.has(next)) paths.set(next, [key, name]);
    }
  }
  return { states: paths.size, takeovers };
}

/** Instances are interchangeable. */
function keyOf(world: World): string {
  const actors = world.actors.map(actor => JSON.stringify(actor)).sort();
  return `${JSON.stringify({ ...world, actors: undefined }).slice(0, -1)},"actors":[${actors}]}`;
}

function check({ clusters, safe }: World): number {
  const outlasted = safe.map(write => {
    const later = clusters.filter(({ base }, i) => base !== null && 100 * (i + 1) > write);
    if (later.some(({ base }) => !base!.includes(write)))
      throw new Error(`the write ${write} is lost`);
    return later.length;
  });
  return Math.max(0, ...outlasted);
}

function stepsOf(world: World, bounds: Bounds): Step[] {
  const mayFail = world.faults < bounds.faults;
  const steps: Step[] = world.actors.flatMap((actor, i) =>
    actor.kind === 'leader'
      ? leaderSteps(world, actor, i, bounds)
      : candidateSteps(world, actor, i, bounds),
  );
  if (world.late !== null)
    steps.push([
      'a late append arrives',
      w => {
        append(w, w.late!);
        w.late = null;
      },
    ]);
  const isCovered = (record: RecordHeader) => record.last <= (world.checkpoint?.index ?? -1);
  const first = world.journal.findIndex(
    (record, i) => !isCovered(record) || i === world.journal.length - 1,
  );
  if (mayFail && first > 0)
    steps.push(fault('the journal is pruned', w => void w.journal.splice(0, first)));
  return steps;
}

function candidateSteps(
  world: World,
  actor: Exclude<Actor, Leader>,
  i: number,
  bounds: Bounds,
): Step[] {
  const become = (name: string, next: (w: World) => Actor): Step => [
    name,
    w => void (w.actors[i] = next(w)),
  ];
  if (actor.kind === 'readJournal')
    return [become('one reads the checkpoint', w => loaded(w, actor.records))];
  if (actor.kind === 'loaded' && actor.cluster > 0) {
    const { head, state, cluster } = actor;
    const fence = (w: World): Actor => {
      if (!append(w, fenceAfter(head, cluster))) return { kind: 'idle' };
      w.clusters[cluster - 1]!.base = state;
      return leaderOf(cluster);
    };
    return [become(`${cluster} writes its fence`, fence)];
  }
  const steps: Step[] = [];
  const mayPlan = world.clusters.length < bounds.clusters;
  if (actor.kind === 'loaded' && mayPlan) {
    const cluster = world.clusters.length + 1;
    const index = 100 * cluster;
    const record = (w: World) => {
      // The first entry is that of the leader's term.
      w.clusters.push({
        base: null,
        quorumIndex: index + 1,
        commitIndex: index + 1,
        compacted: index,
      });
      return { ...actor, cluster };
    };
    steps.push(become(`${cluster} is recorded in the lease`, record));
  }
  if (actor.kind !== 'idle') return steps;
  if (mayPlan)
    steps.push(become('one reads the journal', w => ({ kind: 'readJournal', records: w.journal })));
  for (const [n, { base }] of world.clusters.entries()) {
    if (base !== null && world.faults < bounds.faults && bounds.instances > 1)
      steps.push(
        fault(`${n + 1} elects another leader`, w => void (w.actors[i] = leaderOf(n + 1))),
      );
  }
  return steps;
}

function loaded({ checkpoint }: World, records: RecordHeader[]): Actor {
  const { index, obstacle } = continuationOf(checkpoint ?? { cluster: -1, index: 0 }, records);
  if (obstacle !== null) throw new Error('the journal has a gap');
  const state = [...(checkpoint?.state ?? []), ...writesIn(checkpoint?.index ?? 0, index)];
  return { kind: 'loaded', head: records.at(-1) ?? EMPTY_HEAD, state, cluster: 0 };
}

function leaderSteps(world: World, leader: Leader, i: number, bounds: Bounds): Step[] {
  const { cluster: id, head } = leader;
  const cluster = world.clusters[id - 1]!;
  const mayFail = world.faults < bounds.faults;
  const step = (name: string, change: (w: World, own: Leader, c: Cluster) => void): Step => [
    `${id} ${name}`,
    w => change(w, w.actors[i] as Leader, w.clusters[id - 1]!),
  ];
  const failing = (...args: Parameters<typeof step>) => fault(...step(...args));
  const see = (w: World, own: Leader, c: Cluster, record: RecordHeader) => {
    Object.assign(own, { head: record, hasRenewedSinceHead: false });
    const stored = storedIndex(record, id);
    w.safe.push(...writesIn(c.commitIndex, stored));
    c.commitIndex = Math.max(c.commitIndex, stored);
  };
  const steps = [step('ends', w => void (w.actors[i] = { kind: 'idle' }))];
  if (world.writes < bounds.writes)
    steps.push(
      step('has a write on a quorum', (w, _, c) => {
        w.writes += 1;
        c.quorumIndex += 1;
      }),
    );
  if (mayFail && bounds.instances > 1 && cluster.commitIndex < cluster.quorumIndex) {
    steps.push(
      failing(
        'commits without the store',
        (_, __, c) => void (c.compacted = c.commitIndex = c.quorumIndex),
      ),
    );
  }
  const next = nextStep({
    ...leader,
    quorumIndex: cluster.quorumIndex,
    hasEntry: index => index > cluster.compacted && index <= cluster.quorumIndex,
  });
  if (next.kind === 'load')
    steps.push(
      step('loads the head', (w, own, c) => see(w, own, c, w.journal.at(-1) ?? EMPTY_HEAD)),
    );
  if (next.kind === 'awaitRenewal' && world.clusters.length === id)
    steps.push(step('renews the lease', (_, own) => void (own.hasRenewedSinceHead = true)));
  // A leader may also save a checkpoint that is not needed.
  if (
    (next.kind === 'checkpoint' || mayFail) &&
    cluster.commitIndex > leader.checkpointIndex &&
    cluster.commitIndex >= (world.checkpoint?.index ?? 0)
  ) {
    const { base, commitIndex: index } = cluster;
    const save = (w: World, own: Leader) => {
      w.checkpoint = { cluster: id, index, state: [...base!, ...writesIn(100 * id, index)] };
      own.checkpointIndex = index;
    };
    steps.push((next.kind === 'checkpoint' ? step : failing)('saves a checkpoint', save));
  }
  if (next.kind !== 'append') return steps;
  const record = {
    ...EMPTY_HEAD,
    sequence: head!.sequence + 1,
    cluster: id,
    after: next.after,
    last: cluster.quorumIndex,
  };
  steps.push(
    step('appends', (w, own, c) =>
      append(w, record) ? see(w, own, c, record) : void (own.head = null),
    ),
  );
  if (mayFail && world.late === null)
    steps.push(
      failing('gives up on an append', (w, own) => {
        w.late = record;
        own.head = null;
      }),
    );
  return steps;
}

function leaderOf(cluster: number): Leader {
  return { kind: 'leader', cluster, head: null, hasRenewedSinceHead: false, checkpointIndex: 0 };
}

function append({ journal }: World, record: RecordHeader): boolean {
  return record.sequence === (journal.at(-1)?.sequence ?? 0) + 1 && journal.push(record) > 0;
}

function fault(name: string, change: (world: World) => void): Step {
  return [
    name,
    world => {
      world.faults += 1;
      change(world);
    },
  ];
}

/** The writes among the entries of one cluster above `after`, up to `last`. */
function writesIn(after: number, last: number): State {
  const indexes = Array.from({ length: Math.max(0, last - after) }, (_, i) => after + i + 1);
  return indexes.filter(index => index % 100 > 1);
}
