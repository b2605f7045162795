// The simulated world of one run: servers with the production core, a clock, a network and disks. It
// goes on from step to step; the same run always gives the same steps and the same hashes.

import type { Halt, Ready } from '../../src/core/engine/raft/io.ts';
import type { TraceEvent } from '../../src/core/engine/raft/trace.ts';
import { type Entry, NO_DATA, type NodeId } from '../../src/core/engine/raft/types.ts';
import { EventQueue } from '../../src/verify/sim/time/event-queue.ts';
import { mix32, Prng } from '../../src/verify/sim/time/prng.ts';
import { Acknowledgements } from './acknowledgements.ts';
import type { Broken, Cause, Frame, Step } from './frame.ts';
import { bytesOf, textOf } from './machine.ts';
import { Network, type Travelling } from './network.ts';
import { needlessHalt, Patience } from './patience.ts';
import { Requests } from './requests.ts';
import { type Act, changeText, type Run, type Settings } from './run.ts';
import { type CoreClass, Server, type Surroundings, TICK_MS } from './server.ts';
import { sizeOf } from './size.ts';
import { Views } from './views.ts';

/** Without anything to tell for so long, nothing will ever happen by itself. */
const QUIET_EVENTS_MAX = 20_000;
/** A client gives up a forwarded request after this time and two slow round trips. */
const FORWARD_MS = 1_000;
const NOTHING: readonly never[] = [];

export class Cluster implements Surroundings {
  readonly settings: Settings;
  readonly core: CoreClass;
  readonly #run: Run;
  readonly #queue = new EventQueue();
  readonly #network: Network;
  readonly #servers: readonly Server[];
  readonly #views: Views;
  readonly #requests = new Requests(broken => this.broke(broken));
  readonly #patience = new Patience();
  /** Only for a core with a rule taken out, and the production core beside it. */
  readonly #acknowledgements: Acknowledgements | null;
  readonly #sessions = new Map<string, number>();
  #hasLostDisk = false;
  #now = 0;
  #step = 0;
  #nextAct = 0;
  #hash = 0;
  #cause: Cause | null = null;
  #events: TraceEvent[] = [];
  #broken: readonly Broken[] = NOTHING;
  #failure: string | null = null;

  constructor(run: Run, core: CoreClass) {
    this.#run = run;
    this.core = core;
    this.settings = run.settings;
    const { seed, delayMs, lossPercent } = run.settings;
    this.#acknowledgements =
      run.settings.broken === null ? null : new Acknowledgements(broken => this.broke(broken));
    const loss = Prng.stream(seed, 'loss');
    this.#network = new Network({
      chance: Prng.stream(seed, 'network'),
      delayMs,
      loses: () => loss.below(100) < lossPercent,
      now: () => this.#now,
      at: (time, act) => this.#queue.push(time, 'deliver', null, act),
      deliver: travelling => this.#deliver(travelling),
    });
    this.#servers = this.#found();
    for (const server of this.#servers) this.#start(server);
    this.#views = new Views(this.#servers, broken => this.broke(broken));
    this.#forget();
  }

  get n(): number {
    return this.#step;
  }

  /** Servers that take themselves for the leader. */
  get leaders(): readonly NodeId[] {
    return this.#servers.filter(({ raft }) => raft?.isLeader).map(({ id }) => id);
  }

  /** Goes on to the next step; null when nothing will happen any more. */
  next(): Step | null {
    const due = this.#run.acts[this.#nextAct];
    if (due !== undefined && due.after <= this.#step) {
      this.#nextAct += 1;
      this.#cause = { kind: 'act', act: due.act };
      this.#perform(due.act);
      return this.#tell();
    }
    for (let i = 0; i < QUIET_EVENTS_MAX; i++) {
      const event = this.#queue.pop();
      if (event === undefined) return null;
      this.#now = event.time;
      event.run?.();
      if (this.#cause !== null) return this.#tell();
    }
    return null;
  }

  frame(): Frame {
    const { flights, trails, cuts } = this.#network;
    return {
      n: this.#step,
      at: this.#now,
      hash: this.#hash,
      servers: this.#views.servers(this.#now),
      spells: this.#views.spells,
      requests: this.#requests.views,
      cuts: [...cuts],
      flights,
      trails,
    };
  }

  // -------------------------------------------------------------------------- what servers need

  random(id: NodeId, starts: number): () => number {
    const chance = Prng.stream(this.settings.seed, 'timer', id, starts);
    return () => chance.float();
  }

  send(message: Travelling['message']): void {
    this.#acknowledgements?.sent(message, this.#servers);
    this.#network.send(message);
  }

  written(server: Server, run: () => void): void {
    const { starts } = server;
    this.#queue.push(this.#now + this.settings.diskMs, 'written', null, () => {
      if (server.raft === null || server.starts !== starts) return;
      this.#cause = { kind: 'disk' };
      run();
    });
  }

  traced(event: TraceEvent): void {
    this.#events.push(event);
  }

  applied(entry: Entry, answer: string): void {
    const said = entry.kind === 'openSession' ? String(entry.index) : answer;
    this.#requests.applied(entry, said);
    if (entry.kind === 'openSession') this.#sessions.set(textOf(entry.data), entry.index);
  }

  answered(server: Server, ready: Ready): void {
    this.#requests.answered(server, ready);
  }

  broke(broken: Broken): void {
    this.#broken = [...this.#broken, broken];
  }

  failed(server: Server, why: string): void {
    this.#failure = why;
    this.#requests.crashed(server.id);
  }

  halted(server: Server, halt: Halt): void {
    this.#requests.crashed(server.id);
    if (this.settings.broken === null || this.#hasLostDisk) return;
    this.broke(needlessHalt(server.id, halt));
  }

  // -------------------------------------------------------------------------- events

  #found(): Server[] {
    const { servers, voters, logs } = this.settings;
    const ids = Array.from({ length: servers }, (_, i) => i + 1);
    const founding = { outgoing: [], learners: [], learnersNext: [] };
    return ids.map(id => {
      const knows = id <= voters ? ids.slice(0, voters) : [];
      const entries = (logs[id - 1] ?? []).map(entryOf);
      return new Server(id, this, { ...founding, voters: knows }, entries);
    });
  }

  #start(server: Server): void {
    if (server.raft !== null) return;
    server.start();
    const { starts } = server;
    const tick = () => {
      if (server.raft === null || server.starts !== starts) return;
      this.#queue.push(this.#now + TICK_MS, 'timer', null, tick);
      server.step({ kind: 'tick' });
      this.#requests.expire(server.id, this.#now - FORWARD_MS - 6 * this.settings.delayMs);
      this.#judgeProgress();
      // Time alone is nothing to tell; what a timer sets off is.
      if (this.#isHarmed || this.#events.some(isTold)) this.#cause = { kind: 'timer' };
      else this.#forget();
    };
    // Servers do not tick at the same moment.
    const first = this.#now + 1 + ((server.id * 3) % TICK_MS);
    this.#queue.push(first, 'timer', null, tick);
  }

  #judgeProgress(): void {
    // Raft promises no time: it is only asked of a core with a rule taken out, beside the production core.
    if (this.settings.broken === null || this.#network.cuts.size > 0) return;
    const broken = this.#patience.judge(this.#now, this.#servers, this.#requests);
    if (broken !== null) this.broke(broken);
  }

  get #isHarmed(): boolean {
    return this.#failure !== null || this.#broken.length > 0;
  }

  /** False when nobody is there who would take it. */
  #deliver({ message, flight }: Travelling): boolean {
    const server = this.#servers[message.to - 1];
    if (server === undefined || server.raft === null || server.halt !== null) return false;
    this.#cause = { kind: 'message', flight };
    server.step({ kind: 'receive', message });
    return true;
  }

  #perform(act: Act): void {
    const network = this.#network;
    this.#patience.disturbed(this.#now);
    switch (act.do) {
      case 'timeout':
        return this.#server(act.at)?.step({ kind: 'campaign' });
      case 'crash':
      case 'wipe':
        this.#hasLostDisk ||= act.do === 'wipe';
        if (act.do === 'wipe') this.#acknowledgements?.wiped(act.at);
        this.#server(act.at)?.[act.do]();
        return this.#requests.crashed(act.at);
      case 'restart': {
        const server = this.#server(act.at);
        return server && this.#start(server);
      }
      case 'snapshot':
        return this.#server(act.at)?.snapshot();
      case 'cut':
      case 'join':
        return network[act.do](act.from, act.to);
      case 'split':
        return network.split(
          this.#servers.map(({ id }) => id),
          act.groups,
        );
      case 'heal':
        return network.cuts.clear();
      case 'drop':
      case 'delay':
      case 'repeat':
        return network[act.do](act.message);
      case 'members': {
        const batch = this.#ask('operator', act.at, changeText(act.changes));
        const change = { changes: act.changes, data: NO_DATA, expectedConfigIndex: -1 };
        return this.#server(act.at)?.step({ kind: 'changeMembership', batch, ...change });
      }
      case 'transfer':
        return this.#server(act.at)?.step({ kind: 'transfer', to: act.to });
      default:
        return this.#serve(act);
    }
  }

  #serve(act: Extract<Act, { client: string }>): void {
    const server = this.#server(act.at);
    if (act.do === 'get') {
      const read = this.#ask(act.client, act.at, `get ${act.key}`);
      if (act.local !== true) server?.step({ kind: 'readIndex', read });
      else if (server !== undefined) this.#requests.end(read, 'done', server.machine.get(act.key));
      return;
    }
    const isPut = act.do === 'put';
    const batch = this.#ask(act.client, act.at, isPut ? act.command : 'register');
    const sequence = isPut ? (act.sequence ?? 0) : 0;
    const session = sequence === 0 ? 0 : (this.#sessions.get(act.client) ?? 0);
    const kind = isPut ? 'command' : 'openSession';
    const data = bytesOf(isPut ? act.command : act.client);
    const proposals = [{ kind, data, session, sequence: session === 0 ? 0 : sequence }] as const;
    server?.step({ kind: 'propose', batch, proposals });
  }

  #ask(client: string, at: NodeId, text: string): number {
    const raft = this.#server(at)?.raft;
    const id = this.#requests.ask(client, at, text, raft?.isLeader ? null : this.#now);
    if (raft == null) this.#requests.end(id, 'refused', 'down');
    return id;
  }

  #server(id: NodeId): Server | undefined {
    return this.#servers[id - 1];
  }

  // -------------------------------------------------------------------------- telling

  #tell(): Step {
    const cause = this.#cause!;
    const events = this.#events;
    const node = events[0]?.node ?? nodeOf(cause);
    this.#step += 1;
    const was = events[0]?.was ?? null;
    const now = events.at(-1)?.now ?? null;
    this.#views.touched(node, this.#now, now, cause.kind === 'act');
    const server = this.#server(node);
    if (server !== undefined) this.#acknowledgements?.check(server);
    const rules = events.length === 1 ? events[0]!.rules : events.flatMap(event => event.rules);
    this.#digest(node, now);
    const broken = this.#broken;
    const failure = this.#failure;
    const size = this.#isHarmed ? 'turn' : sizeOf(cause, rules, was, now);
    const n = this.#step;
    const at = this.#now;
    const hash = this.#hash;
    this.#forget();
    return { n, at, node, cause, rules, was, now, size, broken, failure, hash };
  }

  #forget(): void {
    this.#cause = null;
    if (this.#events.length > 0) this.#events = [];
    this.#broken = NOTHING;
    this.#failure = null;
  }

  #digest(node: NodeId, now: TraceEvent['now'] | null): void {
    let hash = mix32(this.#hash, this.#now * 16 + node);
    hash = mix32(hash, this.#network.sent);
    if (now !== null) {
      hash = mix32(hash, (now.term << 20) ^ now.commitIndex ^ (now.role.length << 28));
      hash = mix32(hash, now.last.index ^ (now.last.term << 16) ^ (now.votedFor << 28));
      hash = mix32(hash, now.stableIndex ^ (now.appliedIndex << 16));
    }
    this.#hash = hash;
  }
}

/** A leader says at each tick again why it does not commit: once is enough. */
function isTold({ rules }: TraceEvent): boolean {
  return rules.some(({ rule, note }) => rule !== 'Lead4' || note === '');
}

function nodeOf(cause: Cause): NodeId {
  return cause.kind === 'act' && 'at' in cause.act ? cause.act.at : 0;
}

function entryOf(cell: string, at: number): Entry {
  const [term = '', command = ''] = cell.split(' ');
  const data = bytesOf(command);
  const common = { index: at + 1, session: 0, sequence: 0, config: null };
  return { ...common, term: Number(term), kind: 'command', data };
}
