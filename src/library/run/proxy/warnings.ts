// The proxy's log lines. Clients can cause them at any rate, so each kind is logged at most once a minute.

import type { Log } from '../../../core/base/log.ts';

const LOG_EVERY_MS = 60_000;
/** An application that crashes refuses connections until its epoch ends, so only a longer failure is logged. */
const UNCONNECTED_MS = 5000;
/** A longer pause between two failed connections begins a new failure. */
const SAME_FAILURE_MS = 1000;
/** The failure stays in the verdict for this long after the last client has given up. */
const REPORTED_MS = 30_000;
const LISTEN_STEP =
  'Let it listen there at 127.0.0.1, or at ::1 on a machine that has only IPv6 beyond loopback';

export class Warnings {
  readonly #log: Log;
  readonly #dueAt = new Map<string, number>();
  readonly #failures = new Map<number | undefined, { since: number; lastAt: number }>();
  #unconnected: { readonly text: string; readonly at: number } | null = null;

  constructor(log: Log) {
    this.#log = log;
  }

  /** Null unless clients have lately waited in vain for a connection to the application. */
  get unconnectedText(): string | null {
    const last = this.#unconnected;
    return last !== null && performance.now() - last.at < REPORTED_MS ? last.text : null;
  }

  full(max: number): void {
    this.#warn(
      'full',
      `requests are refused, because ${max} are open, and each needs two file descriptors. Raise the launcher's limit of open files (ulimit -n)`,
    );
  }

  stranger(address: string): void {
    this.#warn(
      'stranger',
      `a request from ${address} has got 403, because --proxies does not list that address. If it is your proxy, add it on all nodes`,
    );
  }

  /** The line has no URL, because a URL may have a token. */
  invalidAnswer(method: string, reason: string): void {
    this.#warn(
      `answer ${reason}`,
      `the application's answer to a ${method} request is not valid: ${reason}. The client gets 502, or a broken connection`,
    );
  }

  unknownPort(ownPort: number): void {
    this.#warn(
      `unknown ${ownPort}`,
      `connections for the application's port ${ownPort} are refused, because the active node has no --tcp with that port. Give all nodes the same OWN in --tcp PORT:OWN`,
    );
  }

  /**
   * @param ownPort Undefined for HTTP.
   * @param error Null if the connection has taken too long.
   */
  unconnected(ownPort: number | undefined, error: Error | null): void {
    const now = performance.now();
    const before = this.#failures.get(ownPort);
    const since = before && now - before.lastAt <= SAME_FAILURE_MS ? before.since : now;
    this.#failures.set(ownPort, { since, lastAt: now });
    if (now - since < UNCONNECTED_MS) return;
    const what = ownPort === undefined ? 'requests' : `the clients of --tcp for port ${ownPort}`;
    const reason = error === null ? 'it accepts none, or a firewall drops them' : error.message;
    const text = `${what} wait for a connection to the application: ${reason}`;
    this.#unconnected = { text: `${text[0]!.toUpperCase()}${text.slice(1)}.`, at: now };
    this.#warn(`unconnected ${ownPort}`, `${text}. ${LISTEN_STEP}`);
  }

  #warn(kind: string, text: string): void {
    const now = performance.now();
    if (now < (this.#dueAt.get(kind) ?? 0)) return;
    this.#dueAt.set(kind, now + LOG_EVERY_MS);
    this.#log('warn', text);
  }
}
