// The console's calls on an embedded node.

import { wallOf } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { Listing, Reads, ScheduleRow } from '../../../shared/console/api.ts';
import { ApiError, type ConsoleSource } from '../../../shared/console/source.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { adminCalls } from './admin.ts';
import { apiErrorOf } from './api-error.ts';
import { ClusterView } from './cluster-view.ts';
import { jobPage, lockRow, scheduleRow } from './jobs.ts';
import { MapView } from './map-view.ts';

/** A read waits this long for a quorum, and then shows the local state. */
const SYNC_MS = 1000;
const ROWS_MAX = 1000;

export class NodeSource {
  readonly admin: ReturnType<typeof adminCalls>;
  readonly #node: KontikiNode<AnyStateMachine>;
  readonly #hasApplication: boolean;
  readonly #maps: MapView;
  readonly #cluster: ClusterView;

  constructor(node: KontikiNode<AnyStateMachine>, hasApplication = false) {
    this.#hasApplication = hasApplication;
    this.#node = node;
    this.admin = adminCalls(node);
    this.#maps = new MapView(node);
    this.#cluster = new ClusterView(node);
  }

  calls(canAct: boolean): ConsoleSource {
    return { reads: this.#reads(canAct), actions: this.#actions(), canAct };
  }

  #reads(canAct: boolean): ConsoleSource['reads'] {
    const node = this.#node;
    const reads: ConsoleSource['reads'] = {
      session: () => ({
        schema: 'kontiki.console/1',
        kind: 'library',
        ...(this.#hasApplication && { hasApplication: true }),
        member: node.name,
        reads: Object.keys(reads) as (keyof Reads)[],
        canAct,
        needsSignIn: false,
        user: null,
      }),
      cluster: () => this.#cluster.report(),
      jobs: async args => ({
        isStale: await this.#syncTables(),
        ...(await jobPage(node.inspector, args)),
        now: this.#now(),
      }),
      schedules: ({ name }) => this.#schedules(name),
      locks: async () => {
        const isStale = await this.#syncTables();
        return this.#listing(isStale, node.inspector.locks().map(lockRow));
      },
      maps: async () => this.#listing(await this.#syncState(), this.#maps.list()),
      keys: async args => ({ isStale: await this.#syncState(), ...(await this.#maps.keys(args)) }),
      key: async args => ({ isStale: await this.#syncState(), current: this.#maps.current(args) }),
      changes: async args => {
        await this.#syncState();
        return this.#maps.changes(args);
      },
    };
    return reads;
  }

  async #schedules(name: string | undefined): Promise<Listing<ScheduleRow>> {
    const isStale = await this.#syncTables();
    const { inspector } = this.#node;
    const search = inspector.schedules();
    const details = await (name === undefined
      ? search.problemsFirst(ROWS_MAX)
      : search.named([name]));
    const listing = this.#listing(isStale, details.map(scheduleRow));
    return name === undefined ? { ...listing, total: inspector.scheduleCount() } : listing;
  }

  #actions(): ConsoleSource['actions'] {
    const { schedules } = this.#node;
    const onJob = <Answer>(verb: string, name: string, call: () => Promise<Answer>) =>
      this.#act(`${verb} the schedule ${JSON.stringify(name)}`, call);
    const keyOf = ({ map, key }: Reads['key']['args']) =>
      `the key ${JSON.stringify(Buffer.from(key, 'base64').toString())} of the map ${JSON.stringify(map)}`;
    return {
      run: async ({ name }) => {
        const { key } = await onJob('queued a run of', name, () => schedules.runNow(name));
        return { key };
      },
      pause: ({ name }) => onJob('paused', name, () => schedules.pause(name).then(() => ({}))),
      resume: ({ name }) => onJob('resumed', name, () => schedules.resume(name).then(() => ({}))),
      cancel: async ({ name, key }) => {
        const run = await onJob('asked to cancel a run of', name, () =>
          schedules.cancel(name, key),
        );
        return { key: run?.key ?? null };
      },
      put: args => this.#act(`set ${keyOf(args)}`, () => this.#maps.replace(args, args.value)),
      delete: args => this.#act(`deleted ${keyOf(args)}`, () => this.#maps.replace(args, null)),
    };
  }

  async #act<Answer>(done: string, call: () => Promise<Answer>): Promise<Answer> {
    try {
      const answer = await call();
      this.#node.inspector.log('info', `console: ${done}`);
      return answer;
    } catch (error) {
      throw error instanceof KontikiError ? apiErrorOf(error) : error;
    }
  }

  #listing<Row>(isStale: boolean, rows: readonly Row[]): Listing<Row> {
    return { rows: rows.slice(0, ROWS_MAX), total: rows.length, isStale, now: this.#now() };
  }

  #now(): number {
    return Math.round(wallOf(this.#node.inspector.clock));
  }

  /** Brings the locks and schedules up to date. Resolves to whether they are stale. */
  #syncTables(): Promise<boolean> {
    return this.#isStaleAfter(() => this.#node.inspector.syncTables(SYNC_MS));
  }

  /** Brings the maps up to date. Resolves to whether they are stale. */
  async #syncState(): Promise<boolean> {
    const node = this.#node;
    const isStale = await this.#isStaleAfter(() => node.read(() => null, { timeoutMs: SYNC_MS }));
    try {
      return node.localRead(() => isStale);
    } catch (error) {
      if (error instanceof KontikiError && error.code === 'INVALID_OPTION')
        throw new ApiError(
          'UNAVAILABLE',
          'This process is a client, and has no copy of the maps. Open the console of a member.',
        );
      throw new ApiError(
        'UNAVAILABLE',
        'This instance has no copy of the maps yet, and is fetching one from the leader.',
      );
    }
  }

  async #isStaleAfter(sync: () => Promise<unknown>): Promise<boolean> {
    if (this.#node.leader === 0) return true;
    return sync().then(
      () => false,
      () => true,
    );
  }
}
