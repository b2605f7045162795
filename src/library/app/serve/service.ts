// The requests, probes, admin port and shutdown of a process with one node.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { EventEmitter } from 'node:events';
import { checkNumber, wrongValue } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { processState } from '../../entry/join/process-state.ts';
import { REQUESTS_MS_MAX } from '../../entry/join/signals.ts';
import { type ProbeRoutes, probePathsOf } from '../../frameworks/probes.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { type Readiness, readiness } from '../../node/open/system-readiness.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { withRequest } from '../../sqlite/drivers/with-request.ts';
import { openAdminPort } from './admin-port.ts';
import { beforeSignal } from './before-signal.ts';
import { hasDatabase } from './sqlite-node.ts';
import { type WebRequest, type WebResponse, WebServers } from './web-servers.ts';

export interface ServeOptions {
  /** With sqliteDatabase(), the `timeoutMs` of each request's withRequest(), beyond which an overloaded node refuses new requests. Default 1,000. */
  readonly timeoutMs?: number | undefined;
  /** The paths at which every HTTP server answers the probes. Default `/ready` and `/live`. */
  readonly probes?: ProbeRoutes | undefined;
  /**
   * A port on 127.0.0.1 for the console and the operator's commands. With a database and `KONTIKI_SQL_TOKEN` it also serves scripts and
   * `kontiki sql --write`. Default: `KONTIKI_ADMIN_PORT`, or no port.
   */
  readonly adminPort?: number | undefined;
}

export interface ServeSettings {
  readonly timeoutMs: number;
  readonly probes: Required<ProbeRoutes>;
  readonly adminPort: number | undefined;
}

/** The additions for an unedited application. */
export interface ServiceHooks {
  listening(): void;
  /** Called for each readiness probe, which fails if the result is false. */
  isReady(): boolean;
  /** Called when a signal that ends the process is about to reach its listeners. */
  stopping(drainMs: number | undefined): void;
}

export type { SqliteNode } from './sqlite-node.ts';

export const SERVE_OPTIONS = ['timeoutMs', 'probes', 'adminPort'];
const TIMEOUT_MS = 1000;
const READING_METHODS = ['GET', 'HEAD'];

const responding = new AsyncLocalStorage<WebResponse>();

/** The response to the HTTP request to which the running code belongs, or its upgraded socket. */
export function currentResponse(): WebResponse | undefined {
  return responding.getStore();
}

export function settingsOf(options: ServeOptions): ServeSettings {
  const { timeoutMs = TIMEOUT_MS, probes = {} } = options;
  checkNumber('timeoutMs', timeoutMs, timeoutMs > 0, 'positive');
  const given = options.adminPort ?? variable('KONTIKI_ADMIN_PORT');
  const adminPort = given === undefined ? undefined : Number(given);
  if (
    adminPort !== undefined &&
    !(Number.isInteger(adminPort) && adminPort > 0 && adminPort < 65_536)
  )
    throw wrongValue('adminPort (KONTIKI_ADMIN_PORT)', given, 'a port from 1 to 65535');
  return { timeoutMs, probes: probePathsOf(probes), adminPort };
}

export class Service {
  readonly #settings: ServeSettings;
  readonly #hooks: ServiceHooks | undefined;
  readonly #servers: WebServers;
  #node: KontikiNode<AnyStateMachine> | null = null;
  /** Null with a database, which the requests need. Other services can answer while their cluster has trouble. */
  #readiness: Readiness | null = null;
  #handlesSignals = false;

  /** With `hooks`, the plain BEGIN of a GET or HEAD request is deferred. */
  constructor(settings: ServeSettings, hooks?: ServiceHooks) {
    this.#settings = settings;
    this.#hooks = hooks;
    this.#servers = new WebServers({
      listening: () => hooks?.listening(),
      request: (request, handle) => this.#serve(request, handle),
      // A request scope would last as long as the socket.
      upgrade: (socket, handle) =>
        responding.run(socket, () => {
          keepContext(socket);
          handle();
        }),
    });
  }

  async attach(node: KontikiNode<AnyStateMachine>): Promise<void> {
    this.#node = node;
    this.#readiness = hasDatabase(node) ? null : readiness(node);
    // The code after the application's `await node.close()` comes first, and may close them in order.
    const closeEndless = () => setImmediate(() => this.#servers.closeEndless());
    node.closed.then(closeEndless, error => {
      node.inspector.logError(`the process ends, because its node has failed: ${messageOf(error)}`);
      process.exit(1);
    });
    const joined = [...processState().joined.values()].find(({ opened }) => opened === node);
    if (joined !== undefined && joined.options.handleSignals !== false && !this.#handlesSignals) {
      this.#handlesSignals = true;
      const { requestsMs = REQUESTS_MS_MAX } = joined;
      const finishRequests = async (): Promise<void> => {
        // Jobs and requests finish side by side, so that both fit into the platform's grace period.
        void this.#node?.drainJobs();
        await this.#servers.close(requestsMs);
        // The application's listener may close the migrator's pool, or exit.
        await this.#node?.awaitMigration?.();
      };
      beforeSignal(finishRequests, () => this.#hooks?.stopping(joined.options.drainMs));
    }
    const { adminPort } = this.#settings;
    if (adminPort !== undefined)
      await openAdminPort(node, adminPort, variable('KONTIKI_SQL_TOKEN'));
  }

  /** For a node that closes while the process may go on. attach() can follow. */
  detach(): void {
    this.#node = null;
  }

  #serve({ method, url, body, response, answer }: WebRequest, handle: () => void): void {
    const isReading = READING_METHODS.includes(method!);
    const passes = isReading ? this.#probe(url!.split('?', 1)[0]!) : null;
    // The body has no details, because the port may be public.
    if (passes !== null) return answer(passes ? 200 : 503, passes ? 'ok' : 'unavailable');
    const run = (): void => {
      keepContext(body);
      if (response !== body) keepContext(response);
      handle();
    };
    const { timeoutMs } = this.#settings;
    const deferredBegin = isReading && this.#hooks !== undefined;
    const node = this.#node;
    responding.run(response, () =>
      node !== null && hasDatabase(node)
        ? withRequest(node, run, { timeoutMs, deferredBegin })
        : run(),
    );
  }

  /** Null unless the path is that of a probe. */
  #probe(path: string): boolean | null {
    const { ready, live } = this.#settings.probes;
    if (path === live) return this.#node?.health().isLive ?? true;
    if (path !== ready) return null;
    const isAccepting = !this.#servers.isClosing && this.#hooks?.isReady() !== false;
    return isAccepting && (this.#readiness ?? this.#node?.health())?.isReady === true;
  }
}

/** Node emits the events of a body or a socket in the context of the connection, so their listeners would run outside the request. */
function keepContext(emitter: EventEmitter): void {
  const resource = new AsyncResource('KontikiRequest');
  const { emit } = emitter;
  emitter.emit = (...values) => resource.runInAsyncScope(emit, emitter, ...values);
}

function variable(name: string): string | undefined {
  return process.env[name]?.trim() || undefined;
}
