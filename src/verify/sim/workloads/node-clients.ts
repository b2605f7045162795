// User code in a node's process: it proposes commands with and without sessions, reads, follows changes, and misuses
// the API. Each call must finish within its timeout and return a correct answer.

import { type ErrorCode, KontikiError } from '../../../core/base/errors.ts';
import type { SessionClient } from '../../../library/node/calls/session-client.ts';
import type { Incarnation, Member } from '../cluster/member.ts';
import { KeyedOutcome } from '../oracles/keyed-outcome.ts';
import { Prng } from '../time/prng.ts';
import type { Plan } from '../types.ts';
import { type ClientCounts, type ClientParts, type ClientPool, flood } from './clients.ts';
import type { JournalCommand, Position } from './journal.ts';
import type { JournalNode, NodeWorkload } from './node-workload.ts';

type Session = SessionClient<JournalCommand, Position>;

/** A call to a node, with its expected outcome. */
interface UserAction {
  readonly kind: 'propose' | 'keyed' | 'session' | 'read' | 'peek' | 'mistake';
  run(node: JournalNode): Promise<unknown>;
  /** For a command with an idempotency key: its first call, whose outcome all retries must share. */
  readonly first?: KeyedCall;
  /** For a deliberate misuse: whether this is the expected error. */
  isMistake?(error: unknown): boolean;
}

interface KeyedCall {
  readonly command: JournalCommand;
  readonly floor: number;
  readonly outcome: KeyedOutcome;
}

/** The share of writes with an idempotency key. Half of them retry one of the last few, at any node. */
const KEYED_SHARE = 0.2;
/** The share of those that the state machine refuses. */
const KEYED_REFUSED_SHARE = 0.25;
const RETRIED_MAX = 20;
const SWEEP_US = 250_000;
const PAUSE_US = 50_000;
/** Nodes check timeouts only periodically. */
const GRACE_MS = 200;
const LOOKS = 3;
/** A node that has failed a call with STOPPED must have ended within this time. */
const STOPPED_US = 1_000_000;
const BURST_MAX = 12;

export class NodeClients implements ClientPool {
  readonly counts: ClientCounts = { operations: 0, acknowledged: 0, failed: 0, unknown: 0 };
  readonly called: number[] = [];
  readonly #parts: ClientParts;
  readonly #workload: NodeWorkload;
  readonly #sessions = new Map<Incarnation, Session>();
  readonly #keyed: KeyedCall[] = [];
  #open: Call[] = [];
  #stopped = false;
  #nextOperation = 1;

  constructor(parts: ClientParts, workload: NodeWorkload) {
    this.#parts = parts;
    this.#workload = workload;
  }

  start(): void {
    for (let id = 1; id <= this.#parts.plan.clients; id++) this.#later(id);
    this.#sweepLater();
  }

  stop(): void {
    this.#stopped = true;
  }

  takeNumber(): number {
    return this.#nextOperation++;
  }

  flood(member: Member, count: number, chance: Prng): void {
    flood(this, this.#parts.workload, member, count, chance);
  }

  /** Checks that a closed node has left no call pending. */
  checkClosed(incarnation: Incarnation): void {
    const isLeft = (call: Call) => call.incarnation === incarnation && call.isInFlight;
    const left = this.#open.find(isLeft);
    this.#parts.judge.check('intime', left?.member.id ?? 0, left === undefined, () => {
      return `operation ${left!.number} (${left!.what}) waits for a node that has closed`;
    });
  }

  #later(client: number): void {
    const { clients, operationsPerSecond } = this.#parts.plan;
    const chance = Prng.stream(this.#parts.seed, 'pause', this.#nextOperation, client);
    const us = ((clients * 1e6) / operationsPerSecond) * (0.5 + chance.float());
    this.#parts.world.after(us, 'client', null, () => this.#begin(client));
  }

  /** Usually starts one call, and sometimes a burst. */
  #begin(client: number): void {
    if (this.#stopped) return;
    const { seed, only, cluster } = this.#parts;
    const chance = Prng.stream(seed, 'operation', this.#nextOperation);
    const running = cluster.running();
    if (running.length === 0) return this.#pause(client);
    const member = chance.pick(running);
    const count = chance.chance(0.05) ? BURST_MAX : 1;
    const calls: Promise<void>[] = [];
    for (let i = 0; i < count; i++) {
      const number = this.takeNumber();
      if (only === null || only.has(number)) calls.push(this.#call(member, number));
    }
    void Promise.all(calls).then(() => this.#later(client));
  }

  #pause(client: number): void {
    this.#parts.world.after(PAUSE_US, 'client', null, () => this.#begin(client));
  }

  /** Resolves when the call has ended, with any outcome. */
  #call(member: Member, number: number): Promise<void> {
    this.called.push(number);
    this.counts.operations += 1;
    return new Promise(resolve => {
      const incarnation = member.incarnation!;
      const call = new Call(member, incarnation, number, resolve);
      this.#open.push(call);
      incarnation.process.enter(() => this.#run(call));
    });
  }

  #run(call: Call): void {
    const node = this.#workload.nodeOf(call.member);
    if (node === null) return call.end();
    const { process } = call.incarnation;
    const deed = this.#drawAction(call);
    call.hasBegun = true;
    call.what = deed.kind;
    call.floor = this.#workload.model.seen;
    this.#watchTime(call, deed, node);
    process.requests += 1;
    process.stir();
    const settled = (run: () => void) => {
      process.requests -= 1;
      // A caller inside the node's process dies with it.
      if (process.isDead) return;
      call.end();
      run();
    };
    deed.run(node).then(
      result => settled(() => this.#answered(call, deed, result)),
      error => settled(() => this.#refused(call, deed, error, node)),
    );
    if (deed.kind !== 'propose' && deed.kind !== 'keyed' && deed.kind !== 'mistake') return;
    process.withPendingTurn(() => {
      call.submittedAt = call.incarnation.clock.now();
    });
  }

  #drawAction({ number, member, incarnation }: Call): UserAction {
    const { plan, seed } = this.#parts;
    const chance = Prng.stream(seed, 'deed', number);
    const text = `text ${number}${ballast(plan, seed, number)}`;
    const command = { ...this.#workload.typeAt(member, number), operation: number, text };
    const session = () => this.#session(incarnation, this.#workload.nodeOf(member)!);
    const { transactions, leaseReads } = this.#workload;
    const web = Prng.stream(seed, 'web', number);
    if (transactions !== null && leaseReads !== null && web.chance(0.97))
      return web.chance(0.8)
        ? { kind: 'read', run: node => leaseReads.page(node) }
        : { kind: 'propose', run: node => transactions.statement(node, command) };
    // With many slow callbacks the lock is never free, so some seeds have few.
    if (transactions !== null && web.chance(Prng.stream(seed, 'web').pick([0, 0.3, 0.95]))) {
      // Lease reads assume that no clock jumps.
      const render = () => plan.leaseReads || plan.readLeases || transactions.render(incarnation);
      return web.pick<UserAction>([
        { kind: 'read', run: node => transactions.request(node, null, render) },
        { kind: 'propose', run: node => transactions.request(node, command) },
        { kind: 'propose', run: node => transactions.statement(node, command) },
      ]);
    }
    if (transactions !== null && !chance.chance(plan.readShare / 2)) {
      const run = (node: JournalNode, written: JournalCommand | null, options?: { key: string }) =>
        transactions.run(node, incarnation, chance, written, options);
      if (chance.chance(0.2)) return { kind: 'read', run: node => run(node, null) };
      if (chance.chance(2 * KEYED_SHARE)) return this.#drawKeyed(command, chance, run);
      return { kind: 'propose', run: node => run(node, command) };
    }
    if (transactions !== null || chance.chance(plan.readShare)) {
      const place = (machine: { readonly place: Position }) => machine.place;
      if (chance.chance(0.1)) return { kind: 'peek', run: async node => node.localRead(place) };
      return { kind: 'read', run: node => node.read(place) };
    }
    if (chance.chance(0.05)) return drawMistake(command, chance, session);
    const keys = Prng.stream(seed, 'key', number);
    if (keys.chance(KEYED_SHARE)) return this.#drawKeyed(command, keys);
    if (!chance.chance(plan.sessionShare)) {
      return { kind: 'propose', run: node => node.propose(command) };
    }
    return { kind: 'session', run: () => session().propose(command) };
  }

  #drawKeyed(
    command: JournalCommand,
    chance: Prng,
    transact?: (
      node: JournalNode,
      command: JournalCommand,
      options: { key: string },
    ) => Promise<Position>,
  ): UserAction {
    const earlier = chance.chance(0.5)
      ? chance.pick(this.#keyed.slice(transact && chance.chance(0.5) ? -1 : -RETRIED_MAX))
      : undefined;
    const first = earlier ?? {
      command:
        !transact && chance.chance(KEYED_REFUSED_SHARE)
          ? { ...command, slip: 'refuse' as const }
          : command,
      floor: this.#workload.model.seen,
      outcome: new KeyedOutcome(this.#parts, command.operation),
    };
    if (earlier === undefined) this.#keyed.push(first);
    else this.#parts.judge.mark('keyRetried');
    return {
      kind: 'keyed',
      first,
      run: node =>
        first.outcome.call(
          node.id,
          options =>
            transact?.(node, first.command, options) ?? node.propose(first.command, options),
        ),
    };
  }

  #session(incarnation: Incarnation, node: JournalNode): Session {
    const known = this.#sessions.get(incarnation);
    if (known !== undefined) return known;
    const session = node.session({ timeoutMs: this.#parts.plan.clientTimeoutMs });
    this.#sessions.set(incarnation, session);
    return session;
  }

  // -------------------------------------------------------------------------- the ends of calls

  #answered(
    { member: { id }, number, floor }: Call,
    { kind, first }: UserAction,
    result: unknown,
  ): void {
    const { model } = this.#workload;
    const { judge } = this.#parts;
    this.counts.acknowledged += 1;
    if (kind === 'mistake') judge.fail('answer', id, `an invalid call was answered with ${result}`);
    else if (kind === 'read') model.read(id, result as Position, floor);
    else if (kind === 'peek') model.peeked(id, result as Position);
    else
      model.wrote(
        id,
        first?.command.operation ?? number,
        result as Position,
        first?.floor ?? floor,
      );
  }

  #refused(call: Call, deed: UserAction, error: unknown, node: JournalNode): void {
    const { kind } = deed;
    const { judge, applied } = this.#parts;
    const { id } = call.member;
    if (deed.isMistake?.(error) === true) return judge.mark('mistakeRefused');
    const isOurs = error instanceof KontikiError;
    judge.check('answer', id, isOurs, () => `a ${kind} was refused with ${textOf(error)}`);
    if (!isOurs) return;
    // A closing node refuses calls while it saves its state, for as long as its disk takes.
    if (error.code === 'STOPPED' && !node.isClosing) this.#mustHaveEnded(call);
    if (error.outcome === 'not-applied') {
      this.counts.failed += 1;
      // KeyedOutcome checks the commands that have a key.
      if (kind !== 'read' && kind !== 'keyed') applied.refused(call.number, error.message);
    } else this.counts.unknown += 1;
  }

  /** Checks that the call ends within its timeout by the node's own clock, allowing for pauses of the process. */
  #watchTime(call: Call, { kind }: UserAction, node: JournalNode): void {
    const { judge, plan } = this.#parts;
    const { clock } = call.incarnation;
    // Some mistakes are made in sessions.
    const ownMs = this.#workload.timeoutOf(node.id);
    const isLong = kind === 'session' || kind === 'mistake';
    const limitMs =
      this.#workload.transactions?.limitMs(ownMs) ??
      (isLong ? Math.max(ownMs, plan.clientTimeoutMs) : ownMs);
    const lookAfter = (ms: number, looksLeft: number) => {
      const dueAt = clock.now() + ms;
      clock.after(ms, () => {
        const leftMs = dueAt - clock.now();
        if (call.hasEnded) return;
        if (leftMs > 0) lookAfter(leftMs, looksLeft);
        // The process was paused, perhaps before the end of the turn in which the call's timeout starts.
        else if (-leftMs > GRACE_MS) lookAfter(limitMs, LOOKS);
        else if (looksLeft > 0) lookAfter(GRACE_MS, looksLeft - 1);
        else if (clock.now() < call.submittedAt + limitMs + GRACE_MS) lookAfter(GRACE_MS, 0);
        else judge.fail('intime', node.id, late(call, limitMs));
      });
    };
    judge.count('intime');
    lookAfter(limitMs, LOOKS);
  }

  #mustHaveEnded({ incarnation, member: { id } }: Call): void {
    const { world, judge } = this.#parts;
    world.after(STOPPED_US, 'check', incarnation.process, () => {
      const state = incarnation.driver?.report().state;
      judge.check('stopped', id, state !== 'running', () => {
        return `node ${id} reports that it has stopped, but still runs`;
      });
    });
  }

  /** Ends the calls of processes that died, with an unknown outcome. */
  #sweepLater(): void {
    this.#parts.world.after(SWEEP_US, 'check', null, () => {
      for (const call of this.#open) {
        if (call.hasEnded || !call.incarnation.process.isDead) continue;
        this.counts.unknown += 1;
        call.end();
      }
      this.#open = this.#open.filter(call => !call.hasEnded);
      this.#sweepLater();
    });
  }
}

class Call {
  readonly member: Member;
  readonly incarnation: Incarnation;
  readonly number: number;
  /** The highest position that any client had seen when the call began. */
  floor = 0;
  /** False while the call waits for a paused process. */
  hasBegun = false;
  /** A proposal's timeout starts at the end of its turn, which user code can delay by blocking the event loop. */
  submittedAt = Number.NEGATIVE_INFINITY;
  what = 'a call';
  hasEnded = false;
  readonly #ended: () => void;

  constructor(member: Member, incarnation: Incarnation, number: number, ended: () => void) {
    this.member = member;
    this.incarnation = incarnation;
    this.number = number;
    this.#ended = ended;
  }

  get isInFlight(): boolean {
    return this.hasBegun && !this.hasEnded;
  }

  end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#ended();
  }
}

const USER_ERROR = new Error('a slip of the user');

/** Draws a misuse of the API. Only its caller may get an error, and it must be the right one. */
function drawMistake(command: JournalCommand, chance: Prng, session: () => Session): UserAction {
  const isSlip = (error: unknown) => error === USER_ERROR;
  const has = (code: ErrorCode) => (error: unknown) => codeOf(error) === code;
  const query = () => {
    throw USER_ERROR;
  };
  const unencodable = { ...command, text: query as unknown as string };
  const refused = { ...command, slip: 'refuse' } as const;
  const odd = { ...command, slip: 'odd' } as const;
  const mistake = (isIt: (error: unknown) => boolean, run: UserAction['run']): UserAction => {
    return { kind: 'mistake', isMistake: isIt, run };
  };
  return chance.pick<UserAction>([
    mistake(has('INVALID_COMMAND'), node => node.propose(unencodable)),
    mistake(isSlip, node => node.read(query)),
    mistake(isSlip, async node => node.localRead(query)),
    mistake(has('REFUSED'), node => node.propose(refused)),
    mistake(has('REFUSED'), () => session().propose(refused)),
    mistake(has('INVALID_RESULT'), node => node.propose(odd)),
    mistake(has('INVALID_RESULT'), () => session().propose(odd)),
  ]);
}

function late({ number, what }: Call, limitMs: number): string {
  return `operation ${number} (${what}) has not ended after its timeout of ${limitMs} ms`;
}

function codeOf(error: unknown): ErrorCode | null {
  return error instanceof KontikiError ? error.code : null;
}

/** Over narrow links one command in a hundred takes up to twice an election timeout. */
function ballast(
  { bytesPerMs, electionTicks, tickMs }: Plan,
  seed: number,
  number: number,
): string {
  if (bytesPerMs === 0) return '';
  const chance = Prng.stream(seed, 'ballast', number);
  return chance.chance(0.01)
    ? '.'.repeat(chance.below(2 * bytesPerMs * electionTicks * tickMs))
    : '';
}

function textOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
