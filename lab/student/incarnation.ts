// A student's Raft from its start to its crash. Every entry into the student's code goes through `#run()`.
// Once the promises of that event have settled, `endEvent()` checks it against the rules.

import { Prng } from '../../src/verify/sim/time/prng.ts';
import { Process } from '../../src/verify/sim/time/process.ts';
import { type Activity, type Failure, serverName } from '../cluster/failure.ts';
import type { Surroundings } from '../cluster/server.ts';
import { InputError } from '../command/input-error.ts';
import type { ApplyMsg, Host, Raft } from '../skeleton.ts';
import { type Callee, call } from './calls.ts';
import * as electionRules from './election-rules.ts';
import { ElectionTimer } from './election-timer.ts';
import { virtualGlobals } from './globals.ts';
import { Heartbeats } from './heartbeats.ts';
import { Monitor, REACTION_MS } from './monitor.ts';
import { checkRequests } from './request-rules.ts';
import { checkOutputs, checkSaves, type Output } from './save-rules.ts';
import type { SavedState } from './saved-state.ts';
import {
  BadValue,
  checkShape,
  copyState,
  type Durable,
  entryAt,
  INDEX,
  type State,
} from './state.ts';
import {
  type Effects,
  type Exchange,
  type Method,
  type Request,
  SHAPES,
  type Step,
  type Verdict,
} from './step.ts';
import * as rules from './step-rules.ts';
import type { Running, Student } from './student.ts';

/** A call whose request or reply was lost resolves after a delay in this range. */
const LOSS_NOTICE_MS = { min: 150, max: 900 };
const SNAPSHOT_DELAY_US = 2000;
const METHODS = ['requestVote', 'appendEntries', 'installSnapshot', 'start', 'snapshot'] as const;

interface Event extends Effects {
  readonly activity: Activity;
  /** Set while the reply to a request is outstanding. */
  unanswered: Method | null;
  readonly savedBefore: Durable;
  readonly saves: Durable[];
  readonly outputs: Output[];
}

/** The service of part 3 on one incarnation. It takes its own snapshots. */
export interface Service {
  apply(message: ApplyMsg): void;
  kill(): void;
}

export class Incarnation implements Callee, Running {
  snapshotsInstalled = 0;
  /** The fields after the last event. Null until the constructor has been checked. */
  state: State | null = null;
  readonly #id: number;
  readonly #student: Student;
  readonly #cluster: Surroundings;
  readonly #saved: SavedState;
  readonly #process: Process;
  readonly #random: Prng;
  readonly #monitor: Monitor;
  readonly #peers: readonly number[];
  readonly #clockSpeed: number;
  readonly #electionTimer: ElectionTimer;
  readonly #heartbeats: Heartbeats;
  readonly #timers = new Set<object>();
  readonly #service: Service | null;
  #raft!: Raft;
  #event: Event | null = null;

  constructor(id: number, student: Student, cluster: Surroundings, saved: SavedState) {
    const { world, elections } = student;
    this.#id = id;
    this.#student = student;
    this.#cluster = cluster;
    this.#saved = saved;
    this.#process = new Process(world, id, 0);
    this.#random = Prng.stream(cluster.settings.seed ?? 1, 'student', id, world.events);
    this.#monitor = new Monitor(id, elections);
    const { servers, firstClockSpeed = 1, onlyClockOf = id } = cluster.settings;
    this.#peers = [...Array(servers).keys()].filter(peer => peer !== id);
    const speed = id === 0 ? firstClockSpeed : 1;
    this.#clockSpeed = onlyClockOf === id ? speed : 0;
    this.#electionTimer = new ElectionTimer(this.#clockMs);
    this.#heartbeats = new Heartbeats(this.#peers);
    // An event of its own, so that all servers exist before the first one runs.
    world.after(0, 'timer', this.#process, () => {
      this.#run({ kind: 'constructor' }, () => this.#construct());
    });
    this.#service = student.startService?.(id, this) ?? null;
  }

  get pendingTimers(): number {
    return this.#timers.size;
  }

  get #clockMs(): number {
    return this.#student.world.nowMs * this.#clockSpeed;
  }

  kill(): void {
    this.#process.die();
    this.#service?.kill();
  }

  submit(command: string): number | null {
    let index: number | null = null;
    this.#run({ kind: 'start' }, event => {
      const result = this.#raft.start(command);
      checkShape('start()', result, { isLeader: 'boolean' });
      if (result.isLeader) checkShape('start()', result, { index: INDEX, term: INDEX });
      event.started.push({ ...result, command });
      index = result.isLeader ? result.index : null;
    });
    return index;
  }

  snapshot(index: number, data: string): void {
    this.#run({ kind: 'snapshot' }, () => this.#raft.snapshot(index, data));
  }

  receive(peer: number, method: Method, content: string, respond: (json: string) => void): boolean {
    if (this.#process.isDead) return false;
    this.#run({ kind: 'request', method, peer, content }, event => {
      event.unanswered = method;
      void Promise.resolve(this.#raft[method](JSON.parse(content))).then(reply => {
        this.#guard(() => {
          checkShape(`${method}()`, reply, SHAPES[method].reply);
          const json = JSON.stringify(reply);
          const args = JSON.parse(content);
          const copy = JSON.parse(json);
          event.handled = { method, peer, args, reply: copy } as Exchange;
          event.outputs.push({ reply: event.handled, saved: this.#saved.durable });
          event.unanswered = null;
          respond(json);
        });
      });
    });
    return true;
  }

  threw(error: unknown): void {
    this.#report(this.#student.verdictOn(error, this.#student.module));
  }

  endEvent(): void {
    const event = this.#event;
    this.#process.calm();
    if (event !== null && !this.#student.world.halted && !this.#process.isDead) {
      this.#guard(() => this.#check(event));
    }
    this.#event = null;
  }

  /** Returns a reason why this server holds up progress, or null. */
  diagnose(): Failure | null {
    const lastApplied = this.#cluster.applied.lastIndexOf(this.#id);
    if (this.state === null || this.#clockSpeed === 0) return null;
    const leads = this.state.role === 'leader';
    const overdue = leads ? null : this.#electionTimer.diagnose(this.#clockMs, this.pendingTimers);
    const verdict = overdue ?? this.#monitor.diagnose(this.state, lastApplied);
    return verdict && { kind: verdict[0], details: verdict[1], server: this.#id };
  }

  #run(activity: Activity, code: (event: Event) => void): void {
    const event = (this.#event ??= newEvent(activity, this.#saved.durable));
    this.#process.stir();
    this.#student.begin(this, this.#id, activity);
    this.#guard(() => code(event));
  }

  #guard(code: () => void): void {
    try {
      code();
    } catch (error) {
      this.threw(error);
    }
  }

  #report(verdict: Verdict, activity = this.#event?.activity): void {
    if (verdict === null) return;
    const [kind, details] = verdict;
    this.#cluster.report({ kind, details, server: this.#id, ...(activity && { activity }) });
  }

  #construct(): void {
    const globals = virtualGlobals({
      process: this.#process,
      random: this.#random,
      clockSpeed: this.#clockSpeed,
      pendingTimers: this.#timers,
      timerSet: () => this.#spend('timerStorm', 1),
      fire: callback => this.#run({ kind: 'timer' }, callback),
      threw: error => this.threw(error),
      print: text => this.#student.print(this.#id, text),
    });
    const host: Host = {
      me: this.#id,
      peers: [...this.#peers],
      call: (peer, method, args) => this.#call(peer, method, args) as Promise<null>,
      save: state => {
        if (this.#process.isDead) return;
        this.#saved.save(state);
        this.#event?.saves.push(this.#saved.durable);
      },
      load: () => this.#saved.load(),
      apply: message => this.#apply(message),
    };
    this.#raft = new (this.#student.module.evaluate<Raft>(globals, 'Raft'))(host);
    const name = METHODS.find(method => typeof this.#raft[method] !== 'function');
    if (name !== undefined) throw new InputError('noMethod', { name });
  }

  /** Throws once a budget is used up, which ends a loop that would otherwise fill the memory. */
  #spend(budget: 'messageStorm' | 'timerStorm', amount: number): void {
    const verdict = this.#student.spend(budget, amount);
    this.#report(verdict);
    if (verdict !== null) throw new Error('the lab has ended this scenario');
  }

  #call(peer: number, method: Method, args: unknown): Promise<unknown> {
    const { network, settings } = this.#cluster;
    const { world } = this.#student;
    const isPeer = Number.isInteger(peer) && peer >= 0 && peer < settings.servers;
    if (!isPeer || peer === this.#id) throw new BadValue('call(peer)', peer, 'host.peers[number]');
    if (!Object.hasOwn(SHAPES, method)) throw new BadValue('call(method)', method, 'keyof Rpcs');
    checkShape(`call(${serverName(peer)}, ${method})`, args, SHAPES[method].args);
    const json = JSON.stringify(args);
    const request = { method, peer, args: JSON.parse(json) } as Request;
    const process = this.#process;
    const sentMs = world.nowMs;
    this.#spend('messageStorm', json.length);
    return new Promise(resolve => {
      if (process.isDead) return;
      this.#event?.sent.push(request);
      this.#event?.outputs.push({ request, saved: this.#saved.durable });
      const caller = {
        id: this.#id,
        isAlive: () => !process.isDead,
        answered: (exchange: Exchange, content: string) =>
          this.#run({ kind: 'reply', method, peer, content }, event => {
            event.answered = { ...exchange, roundTripMs: world.nowMs - sentMs };
            resolve(JSON.parse(content));
          }),
        lost: () => {
          const delayMs = this.#random.between(LOSS_NOTICE_MS.min, LOSS_NOTICE_MS.max);
          world.after(delayMs * 1000, 'notice', process, () => {
            this.#run({ kind: 'lost', method, peer, content: json }, () => resolve(null));
          });
        },
      };
      if (this.#student.intercept !== null) this.#student.intercept(caller, request);
      else call(network, caller, this.#student.incarnationOf(peer), request, json);
    });
  }

  #apply(message: ApplyMsg): void {
    checkShape('apply()', message, { kind: 'string', index: INDEX });
    const { kind } = message;
    if (kind === 'command') checkShape('apply()', message, { command: 'string' });
    else if (kind === 'snapshot') checkShape('apply()', message, { data: 'string' });
    else throw new BadValue('apply().kind', kind, "'command' | 'snapshot'");
    // The service gets it after the step was checked, so that the cause is reported and not its effect.
    const applied = { ...message };
    this.#event?.applied.push(applied);
    this.#event?.outputs.push({ applied, saved: this.#saved.durable });
  }

  #check(event: Event): void {
    if (event.unanswered !== null)
      return this.#report(['handlerWaits', { method: event.unanswered }]);
    const { world } = this.#student;
    const after = copyState(this.#raft, this.state ?? this.#saved.durable);
    const { handled, answered, sent, applied, started } = event;
    const step: Step = {
      handled,
      answered,
      sent,
      applied,
      started,
      before: this.state ?? after,
      after,
    };
    const atStart = this.state === null ? this.#saved.checkStart(after) : null;
    this.state = after;
    this.#student.end(this.#id, step);
    const silence = this.#heartbeats.record(step, this.#clockMs);
    if (silence !== null) this.#student.noteSilence(this.#id, silence);
    this.#report(atStart ?? this.#brokenRule(step) ?? this.#brokenSaveRule(step, event));
    for (const message of event.applied) this.#deliver(message, step);
    const expectation = this.#monitor.expectation(step);
    if (expectation === null) return;
    world.after(REACTION_MS * 1000, 'check', this.#process, () => {
      this.#report(expectation(this.state!), event.activity);
    });
  }

  #brokenRule(step: Step): Verdict {
    const { checksReplication } = this.#student;
    return (
      electionRules.checkTerms(step) ??
      electionRules.checkRole(step, this.#id) ??
      electionRules.checkRequestVote(step) ??
      rules.checkAppendEntries(step) ??
      (checksReplication ? rules.checkRejection(step) : null) ??
      rules.checkInstallSnapshot(step) ??
      rules.checkCompaction(step) ??
      this.#monitor.check(step) ??
      electionRules.checkVotedFor(step) ??
      rules.checkLeaderLog(step) ??
      rules.checkUnchanged(step) ??
      (checksReplication ? rules.checkLeaderIndexes(step, this.#peers) : null) ??
      checkRequests(step, this.#id) ??
      this.#electionTimer.check(step, this.#clockMs, this.pendingTimers)
    );
  }

  #brokenSaveRule(step: Step, { savedBefore, saves, outputs }: Event): Verdict {
    if (!this.#student.checksPersistence) return null;
    return (
      rules.checkSaved(step, this.#saved.durable) ??
      checkOutputs(step, outputs, this.#id) ??
      checkSaves(step, savedBefore, saves, this.#id)
    );
  }

  /** Passes a message of `host.apply()` to the service. */
  #deliver(message: ApplyMsg, { after }: Step): void {
    const { applied, settings } = this.#cluster;
    const { index } = message;
    const last = applied.lastIndexOf(this.#id);
    this.#service?.apply(message);
    if (message.kind === 'snapshot') {
      if (index > this.#saved.indexAtStart) this.snapshotsInstalled += 1;
      return applied.restore(this.#id, index, message.data);
    }
    const { command } = message;
    if (index === after.lastIncludedIndex + 1 && index > last + 1) {
      this.#report(['snapshotNotApplied', { index }]);
    } else if (index > this.#monitor.highestCommit) {
      this.#report(['appliedUncommitted', { index, commitIndex: after.commitIndex }]);
    } else if (index === last + 1 && (entryAt(after, index)?.command ?? command) !== command) {
      this.#report(['appliedWrongEntry', { index }]);
    }
    applied.apply(this.#id, index, command);
    if (this.#service !== null) return;
    if (settings.snapshotEvery === undefined || index % settings.snapshotEvery !== 0) return;
    const data = applied.snapshotOf(this.#id);
    this.#student.world.after(SNAPSHOT_DELAY_US, 'timer', this.#process, () => {
      this.snapshot(index, data);
    });
  }
}

function newEvent(activity: Activity, savedBefore: Durable): Event {
  return {
    activity,
    savedBefore,
    saves: [],
    outputs: [],
    unanswered: null,
    handled: null,
    answered: null,
    sent: [],
    applied: [],
    started: [],
  };
}
