// Clients that watch the store, each on one node at a time. They are fast or slow, start at past, current or future
// revisions, and request progress. They switch nodes after a failure or at random, and resume after their last complete
// revision. Each watch is checked when it ends.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import { checkWatch } from '../../check/watch.ts';
import type { WatchProperty, WatchStream } from '../../check/watch-types.ts';
import type { Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import type { PropertyId } from '../oracles/properties.ts';
import { Prng } from '../time/prng.ts';
import type { KvModel } from './kv-model.ts';
import type { WatchSettings } from './observed-kv-machine.ts';
import { OpenWatch, type WatchQuery } from './open-watch.ts';
import type { Surroundings } from './workload.ts';

export interface WatchParts extends Surroundings {
  readonly judge: Judge;
  readonly model: KvModel;
}

export const WATCH_PROPERTIES: Record<WatchProperty, PropertyId> = {
  ordered: 'A-37',
  unique: 'A-38',
  atomic: 'A-39',
  complete: 'A-40',
  resumable: 'A-40',
  progress: 'A-41',
  filter: 'A-42',
  content: 'A-42',
  prevKv: 'A-42',
  isCreate: 'A-42',
  notEarly: 'A-43',
  compacted: 'A-43',
  protocol: 'A-43',
};

const JUDGED = new Set(Object.values(WATCH_PROPERTIES));
const TICK_US = 1_000_000;
const HURRY_US = 50_000;
const SILENCE_US = 6_000_000;
const NAP_US = 5_000_000;

/** Draws the servers' watch settings for a run. */
export function drawSettings(seed: number): WatchSettings {
  const chance = Prng.stream(seed, 'watching');
  return {
    queueEventsMax: chance.pick([2, 6, 30, 1000]),
    liveChangesMax: chance.pick([1, 4, 1000, 1000]),
    changesMax: chance.pick([1, 3, 20, 500]),
    stepUs: chance.pick([200, 2000, 20_000]),
    notifiedMax: chance.pick([1, 2, 5, 1000]),
  };
}

export class WatchClients {
  readonly #clients: WatchClient[];
  readonly #model: KvModel;

  constructor(parts: WatchParts) {
    this.#model = parts.model;
    const count = Prng.stream(parts.seed, 'watches').between(1, 4);
    this.#clients = Array.from({ length: count }, (_, id) => new WatchClient(parts, id + 1));
  }

  start(): void {
    for (const client of this.#clients) client.tick();
  }

  /** Restricts the clients to these nodes and removes their delays. Returns whether all have caught up. */
  caughtUp(nodes: ReadonlySet<NodeId>): boolean {
    return this.#clients.filter(client => !client.isDone(nodes)).length === 0;
  }

  /** A restarted node replays every revision to its watchers, and tells only `toldMax` of them in a step. */
  replayUs({ stepUs, notifiedMax: toldMax }: WatchSettings): number {
    return Math.ceil((this.#model.revision * (this.#clients.length + 1)) / toldMax) * stepUs;
  }

  /** Judges the watches that are still open. */
  finish(): void {
    for (const client of this.#clients) client.end();
  }
}

class WatchClient {
  readonly #parts: WatchParts;
  readonly #chance: Prng;
  /** The mean delay before the client reads available events. */
  readonly #paceUs: number;
  /** The nodes that the client may use; null for any. */
  #nodes: ReadonlySet<NodeId> | null = null;
  /** The client's current or next watch; null if it has not chosen one. */
  #query: WatchQuery | null = null;
  #watch: OpenWatch | null = null;
  /** The client reads nothing before this time, even if events are waiting. */
  #napsUntil = 0;
  #pollsAt = 0;
  /** The client resumes its watch when it has heard nothing for this long. */
  #silenceUs = SILENCE_US;

  constructor(parts: WatchParts, id: number) {
    this.#parts = parts;
    this.#chance = Prng.stream(parts.seed, 'watch', id);
    this.#paceUs = this.#chance.pick([5000, 50_000, 400_000]);
  }

  /** Checks the current watch, about once a second. */
  tick(): void {
    const { world } = this.#parts;
    const us = this.#nodes === null ? TICK_US * (0.5 + this.#chance.float()) : HURRY_US;
    world.after(us, 'client', null, () => this.tick());
    const watch = this.#watch;
    if (watch === null) return this.#connect(this.#query ?? this.#draw());
    if (watch.isBroken(world.now)) return this.#resumeElsewhere();
    if (this.#nodes !== null && !this.#nodes.has(watch.member.id)) return this.#resumeElsewhere();
    const silent = world.now - watch.heardAt > this.#silenceUs;
    // A watch that filters out all events hears nothing while it catches up, and would start again for ever.
    if (silent && this.#nodes !== null) this.#silenceUs *= 2;
    if (silent || this.#chance.chance(this.#nodes === null ? 0.04 : 0))
      return this.#resumeElsewhere();
    if (this.#nodes === null && this.#chance.chance(0.05)) return this.#forget();
    if (this.#chance.chance(0.05)) this.#napsUntil = world.now + this.#chance.below(NAP_US);
    this.#poll();
  }

  /** Whether the client has all events, or waits for a revision that does not exist yet. */
  isDone(nodes: ReadonlySet<NodeId>): boolean {
    this.#nodes = nodes;
    this.#napsUntil = 0;
    const watch = this.#watch;
    if (watch === null || !nodes.has(watch.member.id)) return false;
    if (watch.isBroken(this.#parts.world.now)) return false;
    return watch.isCreated && watch.reached >= this.#parts.model.revision;
  }

  end(): void {
    const watch = this.#watch;
    if (watch === null) return;
    // If the client believes that it has all events, the check requires that it does.
    const mustReach = watch.reached >= this.#parts.model.revision ? watch.reached : undefined;
    this.#judge(watch, mustReach);
  }

  // -------------------------------------------------------------------------- nodes

  #connect(query: WatchQuery): void {
    this.#query = query;
    const member = this.#choose();
    if (member === null) return;
    const { world, judge } = this.#parts;
    const watch = new OpenWatch({
      query,
      member,
      world,
      judge,
      onReady: () => this.#schedulePoll(),
    });
    this.#watch = watch;
    watch.open();
  }

  #choose(): Member | null {
    const running = this.#parts.cluster
      .running()
      .filter(({ id }) => this.#nodes === null || this.#nodes.has(id));
    return running.length === 0 ? null : this.#chance.pick(running);
  }

  /** Resumes the watch on another or the same node. */
  #resumeElsewhere(): void {
    const watch = this.#watch!;
    this.#judge(watch);
    watch.close();
    this.#watch = null;
    this.#connect(watch.continued());
  }

  #forget(): void {
    const watch = this.#watch!;
    this.#judge(watch);
    watch.close();
    this.#watch = null;
    this.#query = null;
  }

  #draw(): WatchQuery {
    const { plan, model } = this.#parts;
    const chance = this.#chance;
    const key = `k${chance.below(plan.keys)}`;
    const range = chance.pick([
      { key, rangeEnd: '' },
      { key: 'k', rangeEnd: 'l' },
      { key: 'k', rangeEnd: 'l' },
      { key: '\0', rangeEnd: '\0' },
      { key, rangeEnd: '\0' },
      { key: 'k2', rangeEnd: 'k6' },
    ]);
    const { revision, compactRevision } = model;
    const startRevision = chance.pick([
      0,
      1 + chance.below(revision),
      Math.max(1, revision - chance.below(30)),
      revision + 2 + chance.below(20),
      Math.max(1, compactRevision),
      Math.max(1, compactRevision),
      Math.max(1, compactRevision - 1),
    ]);
    return {
      ...range,
      startRevision,
      prevKv: chance.chance(0.5),
      noPut: chance.chance(0.1),
      noDelete: chance.chance(0.1),
      resumedAfter: null,
      lastNode: 0,
    };
  }

  // -------------------------------------------------------------------------- events

  #schedulePoll(): void {
    const { world } = this.#parts;
    if (this.#pollsAt > world.now) return;
    const pace = this.#nodes === null ? this.#chance.heavyTail(this.#paceUs) : HURRY_US / 10;
    this.#pollsAt = Math.max(world.now + Math.round(pace), this.#napsUntil);
    world.after(this.#pollsAt - world.now, 'client', null, () => this.#poll());
  }

  #poll(): void {
    const watch = this.#watch;
    if (watch === null || this.#napsUntil > this.#parts.world.now) return;
    const eventsMax = this.#nodes === null ? 1 + this.#chance.below(20) : 1000;
    const asksProgress = this.#nodes !== null || this.#chance.chance(0.2);
    watch.take({ eventsMax, asksProgress, onTaken: () => this.#took(watch) });
  }

  #took(watch: OpenWatch): void {
    if (watch !== this.#watch) return;
    if (watch.hasMore) return this.#schedulePoll();
    if (!watch.isEnded) return;
    // The missing revisions are compacted, so the client restarts at one that is still available.
    this.#judge(watch);
    this.#watch = null;
    const { compactRevision } = watch;
    const startRevision = this.#chance.chance(0.5) ? compactRevision : 0;
    this.#connect({ ...watch.query, startRevision, resumedAfter: null });
  }

  #judge(watch: OpenWatch, mustReach?: number): void {
    const { judge, model } = this.#parts;
    for (const property of JUDGED) judge.count(property);
    const { revisions, compactRevision } = model;
    const stream: WatchStream = { ...watch.stream(), mustReach };
    const [violation] = checkWatch({ revisions, compactRevision }, stream);
    if (violation === undefined) return;
    const { property, message } = violation;
    const { key, rangeEnd, startRevision } = stream.request;
    const name = `the watch of ${key}${rangeEnd ? ` to ${rangeEnd}` : ''} from ${startRevision}`;
    judge.fail(
      WATCH_PROPERTIES[property],
      watch.member.id,
      `${name} on node ${watch.member.id}: ${message}`,
    );
  }
}
