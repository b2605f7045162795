// One run of the application on this node, from the claim of the file to the replication of its last pages.

import { onAbort } from '../../../core/base/abort.ts';
import { type Clock, every, waitAtMost, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { StartProgress } from '../../../core/base/launcher-status.ts';
import type { Log } from '../../../core/base/log.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';
import { privatePaths } from '../decisions/folder-paths.ts';
import {
  type Place,
  type Serving,
  served,
  stoppedServing,
  withAccess,
} from '../decisions/roster.ts';
import { Deposed, PageWriter } from '../state/page-writer.ts';
import type { RunNode, RunState } from '../state/run-state.ts';
import { Gate } from './gate.ts';
import { OpenRequests } from './open-requests.ts';
import { type RoomParts, roomGuard } from './room-guard.ts';
import type { LocalRoute } from './route.ts';
import { withRelease } from './serving-log.ts';
import type { Application, Exit, Site, StartContext, Unready } from './site.ts';
import { storedFile } from './stored-file.ts';

export const ELECTION = 'application';

export interface LauncherSettings {
  readonly release: string;
  readonly hasBackups: boolean;
  /** The patterns of --ignore. Undefined without --dir. */
  readonly ignored?: readonly string[] | undefined;
  /** Undefined without --dir. */
  readonly place?: Place | undefined;
  /** The address at which the other launchers reach this one's proxy. */
  readonly host: string;
  readonly port: number;
  /** The election timeout of Raft. */
  readonly electionMs: number;
  readonly startMs: number;
  /** Each of the three steps of a stop gets a third, and the last also what the others have left. */
  readonly stopMs: number;
  /** Returns a string that nobody can guess. */
  newKey(): string;
}

export interface EpochParts extends RoomParts {
  readonly node: RunNode;
  readonly state: RunState;
  readonly site: Site;
  readonly settings: LauncherSettings;
  readonly clock: Clock;
  readonly log: Log;
  /** Replicates the user's file if there is one, and clears the path. */
  prepare(writer: PageWriter): Promise<void>;
  routeChanged(): void;
}

export interface Outcome {
  /** Null if the epoch was stopped, or has lost the election. */
  readonly failure: { readonly reason: string; readonly exitCode: number | null } | null;
  /** Null if it has never served. */
  readonly servedMs: number | null;
  /** Whether the file has exactly the pages of the cluster. */
  readonly isComplete: boolean;
  /** Rule `last-batch`: the application was asked to stop, and may have written more than the cluster has. */
  readonly isAhead: boolean;
}

const POLL_MS = 50;
/** The share of the stop's time by which the last batch must be done. The node's last backup gets the rest. */
export const LAST_BATCH_SHARE = 5 / 6;
/** A start that is not ready is logged after this time. The pause then grows, unless the ready path answers otherwise. */
const PROGRESS = { firstMs: 10_000, growth: 6 };
/** The probes count against an application's rate limit, which is often 100 requests in 15 minutes. */
const PROBE_EVERY_MS = 10_000;
/** Once a starting application listens, each pause is this share of the time since then. */
const START_PAUSE_SHARE = 1 / 4;
const INSPECT_MS = 2000;
const UNREADY_MS_MAX = 30_000;
/** An application that has shown no sign of life for this long is reported. */
const HANG_MS = 5000;
/** After the switch to WAL, the application has this many leases to answer again. */
const RECHECK_LEASES = 2;

/**
 * The lease time of the launchers' election. It is longer than the election of a Raft leader, because a lost election
 * restarts the application.
 */
export function leaseMsOf({ electionMs }: LauncherSettings): number {
  return 5 * electionMs;
}

class Stopped extends Error {}

export class Epoch {
  /** Set while it takes requests. */
  route: LocalRoute | null = null;
  /** In milliseconds since 1970. */
  servesSince: number | null = null;
  /** The detail of APPLICATION_HANGING; null while the application answers. */
  hang: string | null = null;
  readonly #parts: EpochParts;
  readonly #lock: Lock;
  /** Closes the gate for good, and kills the application. */
  readonly #ended = new AbortController();
  /** Asks for an orderly end. */
  readonly #stopping = new AbortController();
  #application: Application | null = null;
  #exit: Exit | null = null;
  #servesSince: number | null = null;
  #progress: Omit<StartProgress, 'output'>;
  #stopReason: string | null = null;
  #isAhead = false;

  constructor(parts: EpochParts, lock: Lock) {
    this.#parts = parts;
    this.#lock = lock;
    const since = Math.floor(wallOf(parts.clock));
    this.#progress = { step: 'preparing', since, limitMs: parts.settings.startMs, answer: null };
  }

  get output(): readonly string[] {
    return this.#application?.output ?? [];
  }

  /** Null once it has served. */
  get progress(): StartProgress | null {
    return this.#servesSince === null ? { ...this.#progress, output: this.output } : null;
  }

  /** Null if it has never served. */
  get servedMs(): number | null {
    return this.#servesSince === null ? null : this.#parts.clock.now() - this.#servesSince;
  }

  /**
   * A start ends at once, because it leaves no trace.
   * @param why Completes "it stops, because ...". The other nodes log it too.
   */
  stop(why: string): void {
    const isNew = this.#stopReason === null && !this.#ended.signal.aborted;
    this.#stopReason ??= why;
    const what =
      this.#servesSince === null ? "the application's start ends" : 'the application stops';
    if (isNew && this.#exit === null)
      this.#parts.log('info', `${what} on this node, because ${why}`);
    this.#stopping.abort();
    if (this.#servesSince === null) this.#ended.abort(new Stopped());
  }

  /** Never rejects. */
  async run(): Promise<Outcome> {
    const { site, log } = this.#parts;
    const forget = onAbort(this.#lock.signal, () => this.#ended.abort(new Deposed()));
    let isComplete = false;
    try {
      await this.#serve(await this.#start());
      isComplete = true;
    } catch (error) {
      this.#ended.abort(error);
    }
    this.#ended.abort(new Stopped());
    this.#setRoute(null);
    const isAhead = this.#isAhead;
    if (isAhead) site.file.markAhead();
    const { servedMs } = this;
    const failure = this.#failure();
    await this.#application?.close().catch(error => log('error', messageOf(error)));
    forget();
    return { failure, servedMs, isComplete, isAhead };
  }

  #failure(): Outcome['failure'] {
    const { reason } = this.#ended.signal;
    const exit = this.#exit;
    if (exit !== null) {
      const mayBeDaemon = exit.code === 0 && this.#servesSince === null;
      const advice = mayBeDaemon
        ? '. Its command must stay in the foreground, not start a daemon'
        : '';
      return { reason: `the application ${exit.text}${advice}`, exitCode: exit.code };
    }
    if (reason instanceof Deposed)
      this.#parts.log('warn', 'this node has lost the election, and ends its application');
    if (reason instanceof Deposed || reason instanceof Stopped) return null;
    return { reason: messageOf(reason), exitCode: null };
  }

  async #start(): Promise<LocalRoute> {
    const { node, state, site, settings, clock, log } = this.#parts;
    const { signal } = this.#ended;
    const epoch = this.#lock.token;
    const begunAt = clock.now();
    const writer = await PageWriter.claim(state, { cluster: node.cluster, epoch }, signal);
    writer.beforePart = roomGuard(this.#parts);
    await this.#parts.prepare(writer);
    const stored = storedFile(state, writer.pointer, signal);
    await site.file.write(stored, node.cluster);
    writer.onBatch = batch => {
      if (!signal.aborted) site.file.reached(batch);
    };
    signal.throwIfAborted();
    const application = await site.start();
    this.#application = application;
    void application.exited.then(exit => this.#exited(exit));
    const limit = `the application was not ready within ${settings.startMs / 1000} s (--start-timeout)`;
    await this.#untilReady(application, settings.startMs, limit);
    const changes = await application.attach(stored, signal, this.#startContext());
    await this.#untilReady(
      application,
      RECHECK_LEASES * leaseMsOf(settings),
      'the application is no longer ready now that its file is in WAL mode and open in the launcher. It must not set another journal_mode, or lock the file exclusively',
    );
    const gate = new Gate({ changes, writer, confirm: () => this.#confirm(), ended: this.#ended });
    const { host, port, release } = settings;
    const serving: Serving = { epoch, node: node.id, host, port, key: settings.newKey() };
    await gate.open(withAccess(site.file.access(), served(serving, release)));
    this.#servesSince = clock.now();
    this.servesSince = Math.floor(wallOf(clock));
    const after = secondsSince(clock, begunAt);
    log('info', `the application serves on this node${withRelease(release)}, after ${after}`);
    const address = { host: application.host, port: application.port, ports: application.ports };
    return { ...serving, ...address, gate, requests: new OpenRequests() };
  }

  #startContext(): StartContext {
    const { node, state, settings } = this.#parts;
    const { place } = settings;
    const members = () => node.members.list().map(({ id }) => id);
    return {
      isFirstStart: state.roster.release === null,
      privatePaths: () => (place === undefined ? [] : privatePaths(state.roster, members(), place)),
    };
  }

  #exited(exit: Exit): void {
    if (this.#stopping.signal.aborted || this.#ended.signal.aborted) return;
    this.#exit = exit;
    this.stop(`it ${exit.text}`);
  }

  /** Rule `ready-check`. */
  async #untilReady(application: Application, limitMs: number, limit: string): Promise<void> {
    const { clock, log } = this.#parts;
    const from = clock.now();
    let logged: { readonly at: number; readonly problem: Unready } | null = null;
    this.#progress = { ...this.#progress, step: 'waiting' };
    for (let deafAt = from; ;) {
      const problem = await this.#unlessEnded(application.probe());
      const step = problem === null ? 'replicating' : 'waiting';
      this.#progress = { ...this.#progress, step, answer: problem };
      if (problem === null) return;
      const now = clock.now();
      if (now - from >= limitMs) throw new Error(`${limit}: ${problem.text}`);
      const loggedAt: number = logged?.at ?? from;
      const isSame = logged?.problem.text === problem.text;
      if (
        now - loggedAt >=
        (isSame ? (PROGRESS.growth - 1) * (loggedAt - from) : PROGRESS.firstMs)
      ) {
        logged = { at: now, problem };
        const after = secondsSince(clock, from);
        log('warn', `the application is not ready after ${after}: ${problem.text}`);
      }
      if (!application.hasListened) deafAt = now;
      const grownMs = Math.max(POLL_MS, START_PAUSE_SHARE * (now - deafAt));
      const pauseMs = Math.min(grownMs, PROBE_EVERY_MS, from + limitMs - now);
      await this.#pause(pauseMs);
    }
  }

  async #serve(route: LocalRoute): Promise<void> {
    // Writes without a request, such as those of jobs, are replicated too.
    const timer = every(this.#parts.clock, POLL_MS, () => route.gate.pass()?.catch(() => {}));
    onAbort(this.#ended.signal, () => timer.cancel());
    this.#setRoute(route);
    this.#watch(this.#application!, route).catch(error => this.#ended.abort(error));
    await this.#unlessEnded(new Promise<void>(stop => onAbort(this.#stopping.signal, stop)));
    await this.#finish(route);
  }

  /** Rule `epoch-end`: ends the epoch if the application hangs. */
  async #watch(application: Application, { requests }: LocalRoute): Promise<void> {
    const { clock } = this.#parts;
    let awakeMs = 0;
    let seenAt = clock.now();
    // A late timer shows a pause of the launcher, which is not the application's fault.
    const runningMs = (): number => {
      const now = clock.now();
      awakeMs += Math.min(now - seenAt, 2 * INSPECT_MS);
      seenAt = now;
      return awakeMs - application.suspendedMs;
    };
    // Null unless a probe is open or has failed.
    let doubtedSince: number | null = null;
    let reportsFailure = false;
    const timer = every(clock, INSPECT_MS, () => {
      if (this.route === null) return;
      if (application.mustRestart) this.stop('it has lost its locks, and needs a restart');
      this.#recordAccess().catch(() => {});
      const now = runningMs();
      // A probe may wait behind other requests. One that gets a 5xx counts, or static files would hide a dead backend.
      const isBusy = requests.showProgress() && !reportsFailure;
      if (doubtedSince !== null && (application.hasReadMore(requests.all) || isBusy))
        doubtedSince = now;
      const silentMs = now - (doubtedSince ?? now);
      this.hang =
        silentMs < HANG_MS
          ? null
          : `It has shown no sign of life for ${Math.round(silentMs / 1000)} s, and is restarted after ${UNREADY_MS_MAX / 1000} s.`;
    });
    onAbort(this.#ended.signal, () => timer.cancel());
    for (;;) {
      await this.#pause(PROBE_EVERY_MS);
      if (this.route === null) return;
      doubtedSince ??= runningMs();
      const problem = await application.probe();
      reportsFailure = (problem?.status ?? 0) >= 500;
      if (problem === null || (problem.status !== null && problem.status < 500))
        doubtedSince = null;
      else if (this.route !== null && runningMs() - doubtedSince >= UNREADY_MS_MAX)
        throw new Error(
          `the application has not been ready for ${UNREADY_MS_MAX / 1000} s: ${problem.text}`,
        );
    }
  }

  /** Replicates a chmod or chown. After a failure, the next call tries again. */
  async #recordAccess(): Promise<void> {
    const { state, site } = this.#parts;
    const access = site.file.access();
    if (access === undefined || JSON.stringify(access) === JSON.stringify(state.roster.access))
      return;
    await state.change(
      withAccess(access, roster => roster),
      this.#ended.signal,
    );
  }

  /** Rule `orderly-stop`. The gate stays open, so that the application can still answer while it shuts down. */
  async #finish({ gate, requests, epoch }: LocalRoute): Promise<void> {
    const { state, settings, clock, log } = this.#parts;
    const stepMs = settings.stopMs / 3;
    const lastBatchUntil = clock.now() + LAST_BATCH_SHARE * settings.stopMs;
    const within = (ms: number, work: Promise<unknown>) =>
      this.#unlessEnded(waitAtMost(clock, ms, work));
    this.#setRoute(null);
    state.change(stoppedServing(epoch, this.#stopReason), this.#ended.signal).catch(() => {});
    await within(stepMs, Promise.all([requests.finished(), this.#recordAccess().catch(() => {})]));
    requests.cut('endless');
    // The rest of a crash is taken back, as after a kill.
    this.#isAhead = this.#exit === null;
    await this.#unlessEnded(this.#application!.stop(stepMs));
    let isReplicated = false;
    const last = async (): Promise<void> => {
      const answered = waitAtMost(clock, stepMs, requests.finished());
      await gate.passLast();
      this.#isAhead = false;
      await answered;
      // An operator's command may have written meanwhile.
      await gate.pass();
      isReplicated = true;
    };
    await within(Math.max(stepMs + POLL_MS, lastBatchUntil - clock.now()), last());
    if (isReplicated) return;
    if (!this.#isAhead)
      log(
        'warn',
        'the last writes of the application were not replicated in time. No client has seen them',
      );
    throw new Stopped();
  }

  /** The holder of the election changes before a later epoch can commit its token. */
  async #confirm(): Promise<void> {
    const { node, state } = this.#parts;
    const holder = () => node.applicationPort.queue(ELECTION)[0]?.token;
    for (;;) {
      this.#ended.signal.throwIfAborted();
      try {
        if ((await node.read(holder)) === this.#lock.token) return;
        throw new Deposed();
      } catch (error) {
        await state.beforeRetry(error);
      }
    }
  }

  /** Rejects when the epoch ends, and leaves no timer running. */
  async #pause(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#parts.clock.after(ms, resolve);
    await this.#unlessEnded(promise).finally(() => timer.cancel());
  }

  #unlessEnded<T>(work: Promise<T>): Promise<T> {
    const { signal } = this.#ended;
    return new Promise((resolve, reject) => {
      const forget = onAbort(signal, () => reject(signal.reason));
      work.then(resolve, reject).finally(forget);
    });
  }

  #setRoute(route: LocalRoute | null): void {
    const before = this.route;
    this.route = route;
    if (route !== null)
      onAbort(this.#ended.signal, () => {
        // First, so that no held request takes the place of one that is cut.
        this.#setRoute(null);
        route.requests.cut('all');
      });
    if (route !== before) this.#parts.routeChanged();
  }
}

function secondsSince(clock: Clock, from: number): string {
  return `${((clock.now() - from) / 1000).toFixed(1)} s`;
}
