// Rule `connection-reuse`: decides whether a request may reuse a connection to the application. Some servers, such as uWSGI, close each
// connection after its answer without saying so, and a write that meets that close can't be repeated.

import type { ApplicationPorts } from '../launcher/site.ts';

/** A server that usually keeps its connections may close a single one, so reads try again after this time. */
const SUSPENDED_MS = 60_000;

export class KeepAlive {
  readonly #ports: ApplicationPorts | undefined;
  /** Whether the server was last seen to answer on a reused connection, or to close one. Null before either. */
  #keeps: boolean | null = null;
  #suspendedUntil = 0;

  constructor(ports: ApplicationPorts | undefined) {
    this.#ports = ports;
  }

  /** @param isRepeatable Whether the request can be sent again if the connection turns out to be closed. */
  allowsReuse(isRepeatable: boolean): boolean {
    if (this.#keeps ?? this.#ports?.keepsConnections) return true;
    return isRepeatable && performance.now() >= this.#suspendedUntil;
  }

  answeredAgain(): void {
    this.#keeps ||= performance.now() >= this.#suspendedUntil;
  }

  closedSilently(): void {
    this.#keeps = false;
    this.#suspendedUntil = performance.now() + SUSPENDED_MS;
  }
}
