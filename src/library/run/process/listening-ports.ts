// Rules `tcp-gate` and `open-ports`: finds the TCP ports on which the application's processes listen. A port beyond loopback takes writes that
// no gate holds, and a port of --tcp may belong to an earlier instance.

import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../core/base/errors.ts';
import { formatAddress, isLoopback } from '../../../core/transport/address.ts';
import type { TcpPort } from '../launcher/route.ts';
import type { ApplicationPorts } from '../launcher/site.ts';
import type { ProcessGroup } from './process-group.ts';
import { allProcesses, HAS_PROCESS_LIST, hiddenUsersOf, openedBy } from './process-list.ts';
import { keepsConnections, LOOPBACK, type ReadyCheck, takesConnections } from './ready-check.ts';
import { type Listener, listeners } from './tcp-sockets.ts';

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

export interface PortRules {
  readonly tcp: readonly TcpPort[];
  /** Those of --allow-port. */
  readonly allowed: readonly PortRange[];
}

export interface WatchedApplication {
  /** Its $PORT. */
  readonly port: number;
  /** The address at which its ready check has succeeded. */
  readonly host: string;
}

type Processes = Pick<ProcessGroup, 'processes'>;

/** A search is repeated after two seconds, or as rarely as keeps it at a hundredth of the time. */
const SEARCH = { everyMs: 2000, pauseFactor: 100, pauseMsMax: 30_000 };
/** The pause between searches while a client waits for a port. */
const WAITING_MS = 100;
/** On one machine, the previous node's application may still be ending. */
const FREE = { withinMs: 3000, pollMs: 50 };
/** A search can miss a process that begins while its parent ends, so another program's socket is examined again. */
const EXAMINATIONS = 2;
const REACHED_AT: Readonly<Record<string, string>> = {
  '127.0.0.1': LOOPBACK[0],
  '0.0.0.0': LOOPBACK[0],
  '::': LOOPBACK[0],
  '::1': LOOPBACK[1],
};

/** Resolves to the sockets that listen before the application starts. Rejects if a port of --tcp stays taken. */
export async function earlierListeners({ tcp }: PortRules): Promise<Listener[]> {
  const until = performance.now() + FREE.withinMs;
  for (const { own } of tcp)
    while ((await Promise.all(LOOPBACK.map(host => takesConnections(host, own)))).includes(true)) {
      if (performance.now() >= until) throw takenError(own);
      await pause(FREE.pollMs);
    }
  return HAS_PROCESS_LIST ? listeners() : [];
}

export class ListeningPorts implements ApplicationPorts {
  keepsConnections = false;
  problem: string | null = null;
  readonly #rules: PortRules;
  readonly #application: WatchedApplication;
  readonly #group: Processes;
  readonly #earlier: ReadonlySet<string>;
  #own: readonly Listener[] = [];
  #others: readonly Listener[] = [];
  /** The number of examinations of each socket of `#others`. They keep a search cheap. */
  #examined = new Map<string, number>();
  #search: Promise<void> | null = null;
  #searchedAt = performance.now();
  #searchMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(
    rules: PortRules,
    earlier: readonly Listener[],
    application: WatchedApplication,
    group: Processes,
  ) {
    this.#group = group;
    this.#rules = rules;
    this.#application = application;
    this.#earlier = new Set(earlier.map(({ name }) => name));
  }

  hostOf(ownPort: number): string | null {
    if (!HAS_PROCESS_LIST) return this.#application.host;
    const hosts = reachedAt(this.#own, ownPort);
    if (hosts.length > 0 && reachedAt(this.#others, ownPort).length === 0)
      return hosts.includes(LOOPBACK[0]) ? LOOPBACK[0] : hosts[0]!;
    this.#searchAfter(WAITING_MS).catch(() => {});
    return null;
  }

  /** The application's ports, as of at most two seconds ago. */
  async all(): Promise<number[]> {
    await this.#searchAfter(SEARCH.everyMs);
    return [...new Set(this.#own.map(({ port }) => port))];
  }

  /** Rejects if the application must not serve. Otherwise the searches go on until close(). */
  async check(ready: ReadyCheck): Promise<void> {
    // A search that has begun earlier may lack a port.
    await this.#search;
    await this.#searchAfter(0);
    const taken = this.#rules.tcp.find(({ own }) => reachedAt(this.#others, own).length > 0);
    if (taken !== undefined) throw takenError(taken.own);
    const open = this.#openPorts();
    if (open !== null)
      throw new Error(
        `the application listens on ${open}, where a client's writes would be acknowledged before they are replicated. Let it listen on 127.0.0.1, and relay the port with --tcp PORT:OWN. If no client writes there, as for metrics, or none can reach it, as in a container, confirm it with --allow-port`,
      );
    this.#repeat();
    const { host, port } = this.#application;
    if (typeof ready !== 'number')
      void keepsConnections(host, port, ready).then(keeps => (this.keepsConnections = keeps));
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #repeat(): void {
    if (this.#isClosed) return;
    const again = async (): Promise<void> => {
      try {
        await this.#searchAfter(0);
        const open = this.#openPorts();
        this.problem = open && `The application listens on ${open}.`;
      } catch (error) {
        this.problem = `The application's ports can't be checked: ${messageOf(error)}.`;
      }
      this.#repeat();
    };
    const pauseMs = Math.max(SEARCH.everyMs, SEARCH.pauseFactor * this.#searchMs);
    this.#timer = setTimeout(again, Math.min(pauseMs, SEARCH.pauseMsMax)).unref();
  }

  /** Null if each port beyond loopback is $PORT, or is confirmed. */
  #openPorts(): string | null {
    const isAllowed = (port: number): boolean =>
      port === this.#application.port ||
      this.#rules.allowed.some(({ first, last }) => first <= port && port <= last);
    const open = this.#own.filter(({ host, port }) => !isLoopback(host) && !isAllowed(port));
    return [...new Set(open.map(formatAddress))].toSorted().join(' and ') || null;
  }

  /** Searches, unless the last search has ended within this time. */
  async #searchAfter(ms: number): Promise<void> {
    const from = performance.now();
    if (!HAS_PROCESS_LIST || from - this.#searchedAt < ms) return;
    this.#search ??= listeners()
      .then(all => this.#assign(all))
      .finally(() => {
        this.#search = null;
        this.#searchedAt = performance.now();
        this.#searchMs = this.#searchedAt - from;
      });
    await this.#search;
  }

  #assign(all: readonly Listener[]): void {
    const known = new Set(this.#own.map(({ name }) => name));
    const countOf = (name: string): number => this.#examined.get(name) ?? 0;
    const unknown = all.filter(
      ({ name }) => !known.has(name) && !this.#earlier.has(name) && countOf(name) < EXAMINATIONS,
    );
    if (unknown.length > 0)
      for (const { name } of heldBy(this.#group.processes, unknown)) known.add(name);
    this.#own = all.filter(({ name }) => known.has(name));
    this.#others = all.filter(({ name }) => !known.has(name));
    this.#examined = new Map(this.#others.map(({ name }) => [name, countOf(name) + 1]));
  }
}

/**
 * Those of these new sockets that belong to the processes. If a process may not be inspected, each socket counts that it could
 * have created, also before it changed its user, unless a process that can be inspected has that socket.
 */
function heldBy(pids: readonly number[], sockets: readonly Listener[]): Listener[] {
  const opened = new Set(openedBy(pids));
  const hidden = pids.flatMap(hiddenUsersOf);
  const users = hidden.length === 0 ? [] : [...hidden, process.geteuid!()];
  const doubtful = sockets.filter(({ name, uid }) => !opened.has(name) && users.includes(uid));
  const ofOthers = new Set(doubtful.length === 0 ? [] : openedBy(allProcesses()));
  return [
    ...sockets.filter(({ name }) => opened.has(name)),
    ...doubtful.filter(({ name }) => !ofOthers.has(name)),
  ];
}

/** The addresses of loopback at which these sockets take connections for the port. */
function reachedAt(sockets: readonly Listener[], port: number): string[] {
  return sockets.flatMap(one => (one.port === port ? (REACHED_AT[one.host] ?? []) : []));
}

function takenError(ownPort: number): Error {
  return new Error(
    `a program that this launcher has not started listens on port ${ownPort}, and would get the connections of --tcp. If it is an earlier instance of the application, stop it. Otherwise give the application another port`,
  );
}
