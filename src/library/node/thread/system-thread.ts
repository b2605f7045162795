// Starts the worker thread that runs a node's replica, and creates the node on top of it.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  MessageChannel,
  receiveMessageOnPort,
  Worker,
  type WorkerOptions,
} from 'node:worker_threads';
import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { type Log, logTo } from '../../../core/base/log.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { hasPermissionModel } from '../../../core/base/system-permissions.ts';
import type { BackupLocation } from '../../../core/replica/backup-location.ts';
import { startError } from '../../../core/replica/driver/errors.ts';
import { ELECTION_MS, REQUEST_TIMEOUT_MS } from '../../../core/replica/settings.ts';
import { backupPartsOf } from '../backups/location.ts';
import { isDurable } from '../interfaces/durable-state-machine.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { checkOpenOptions, createNodeOn, type OpenOptions } from '../open/open-node.ts';
import { nodeSurroundings } from '../open/system-surroundings.ts';
import type { KontikiNode } from '../runtime/node.ts';
import { serveBackupLocation } from './backup-location.ts';
import type { ReplicaCalls } from './calls.ts';
import { MachineServer } from './machine-server.ts';
import { ReplicaProxy, type ReplicaThread } from './replica-proxy.ts';
import { RpcChannel } from './rpc.ts';
import { SharedStatus } from './shared-status.ts';
import { sharedClocks, type ThreadData, type ThreadOptions } from './system-thread-data.ts';

/** The timeout for the worker's first message, which it sends as soon as it is loaded. Generous for busy machines. */
const FIRST_MESSAGE_MS = 30_000;
/** The timeout of a synchronous query. The worker answers between two turns of its event loop. */
const ANSWER_MS = 500;
const OUTSIDE_MODEL =
  "the node's thread runs outside Node's permission model, which would disable its fsync. It runs none of the service's code.";

/** @param file The worker's script, if it is not at its default location. */
export async function openNodeInThread<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  file = workerFile(),
): Promise<KontikiNode<M>> {
  checkOpenOptions(options);
  if (isDurable(options.machine))
    throw invalid("`thread` can't be used with a state machine that keeps its state on disk.");
  const {
    machine,
    codecs,
    skipCommands,
    compareMs,
    logger,
    storage,
    transport,
    backups,
    ...plain
  } = options;
  const surroundings = nodeSurroundings();
  const { clock } = surroundings;
  const { backupLocation, ...backupSettings } = backupPartsOf(backups, clock);
  const threadOptions: ThreadOptions = {
    ...plain,
    directory: recipeOf('storage', storage, 'fileStorage()') as string,
    links: recipeOf('transport', transport, 'tcpTransport()') as ThreadOptions['links'],
    logsWarnings: logger?.warn !== undefined,
    ...backupSettings,
    hasBackupLocation: backupLocation !== undefined,
  };
  const log = logTo(logger);
  const { electionMs = ELECTION_MS, requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
  const limits = { electionMs, requestTimeoutMs };
  if (hasPermissionModel() && !process.permission.has('worker'))
    throw invalid("Node's permission model forbids `thread` without --allow-worker.");
  if (hasPermissionModel() && isPermitted(threadOptions)) surroundings.warn?.(OUTSIDE_MODEL);
  if (!existsSync(file)) throw missingScriptError(file);
  const thread = new ReplicaWorker(file, threadOptions);
  try {
    const node = createNodeOn(
      options,
      surroundings,
      (typed, events) => {
        const replica = new ReplicaProxy(thread, events, { clock, log, ...limits });
        const served = new MachineServer(typed, clock, thread.rpc, (commands, replies) =>
          events.applied(commands, replies),
        );
        thread.begin(replica, served, log, backupLocation);
        return replica;
      },
      false,
    );
    await Promise.race([node.start(), thread.wrongScript]);
    return node;
  } catch (error) {
    const failure = startError(error);
    await thread.abandon(failure);
    throw failure;
  }
}

class ReplicaWorker implements ReplicaThread {
  readonly status = new SharedStatus(sharedClocks);
  readonly rpc: RpcChannel<ReplicaCalls>;
  /** Rejects if the worker sends no first message, which means that it runs the wrong script. */
  readonly wrongScript: Promise<never>;
  readonly #worker: Worker;
  readonly #queries = new MessageChannel();
  #replica: ReplicaProxy | null = null;
  #lastCallId = 0;

  constructor(file: URL, options: ThreadOptions) {
    const { port1, port2 } = this.#queries;
    const workerData: ThreadData = { options, memory: this.status.memory, queries: port2 };
    this.#worker = new Worker(file, {
      workerData,
      transferList: [port2],
      ...workerOptions(file, options),
    });
    // The port is read only after a question, and must not keep the process alive.
    port1.unref();
    this.rpc = new RpcChannel(
      messages => this.#worker.postMessage(messages),
      systemClock.endOfTurn,
    );
    this.#worker.on('message', messages => this.rpc.receive(messages));
    this.wrongScript = new Promise((_, reject) => {
      const timer = setTimeout(() => reject(wrongScriptError(file)), FIRST_MESSAGE_MS);
      for (const event of ['message', 'exit']) this.#worker.once(event, () => clearTimeout(timer));
    });
    this.wrongScript.catch(() => {});
  }

  begin(replica: ReplicaProxy, machine: MachineServer, log: Log, source?: BackupLocation): void {
    this.#replica = replica;
    const stopped = new AbortController();
    void replica.closed.then(() => stopped.abort());
    const restore =
      source === undefined ? {} : serveBackupLocation(source, machine, stopped.signal);
    this.rpc.serve(machine, { log }, replica, restore);
    this.#worker.on('error', error => replica.lost(messageOf(error)));
    this.#worker.on('exit', code => replica.lost(`it exited with code ${code}`));
  }

  querySync: ReplicaThread['querySync'] = (name, ...args) => {
    const { port1 } = this.#queries;
    const number = ++this.#lastCallId;
    const until = systemClock.now() + ANSWER_MS;
    port1.postMessage([number, name, args]);
    for (let leftMs = ANSWER_MS; leftMs > 0; leftMs = until - systemClock.now()) {
      const { answers } = this.status;
      const next = receiveMessageOnPort(port1);
      if (next === undefined) {
        this.status.awaitAnswer(answers, leftMs);
        continue;
      }
      // The port may still hold answers to earlier queries that timed out.
      const [answered, answer] = next.message as [number, never];
      if (answered === number) return answer;
    }
    return undefined;
  };

  /** Ends the thread of a node that could not start. The replica is told first, or it would report a crashed thread. */
  async abandon(error: KontikiError): Promise<void> {
    await this.#replica?.ended(error);
    await this.end();
  }

  async end(): Promise<void> {
    this.#queries.port1.close();
    await this.#worker.terminate();
  }
}

/**
 * Keeps the service's preloads (`--import ./tracing.js`) out of the worker, where they would run again and open their
 * ports a second time. TypeScript sources and Yarn PnP need their preloads, so they keep the flags.
 */
function workerOptions(file: URL, options: ThreadOptions): WorkerOptions {
  if (hasPermissionModel() && !isPermitted(options)) return {};
  if (file.pathname.endsWith('ts') || process.versions['pnp'] !== undefined) return {};
  const { NODE_OPTIONS: _, ...env } = process.env;
  return { execArgv: [], env };
}

/** Whether the permission model grants the node's files and the network. Otherwise the thread inherits its limits, and fails. */
function isPermitted({ directory, links: { tls } }: ThreadOptions): boolean {
  const { permission, allowedNodeEnvironmentFlags } = process;
  const mayConnect = !allowedNodeEnvironmentFlags.has('--allow-net') || permission.has('net');
  const file = resolve(directory, 'any');
  const read = [file, tls?.caFile, tls?.certFile, tls?.keyFile, tls?.crlFile];
  const mayRead = read.every(path => !path || permission.has('fs.read', resolve(path)));
  return mayConnect && mayRead && permission.has('fs.write', file);
}

/** The worker's script: next to this file in src/, and in a sibling folder of every module in dist/. */
function workerFile(): URL {
  const isSource = import.meta.url.endsWith('.ts');
  return new URL(isSource ? '../thread.ts' : '../node/thread.js', import.meta.url);
}

function recipeOf(option: string, kind: { readonly recipe?: unknown }, known: string): unknown {
  if (kind.recipe !== undefined) return kind.recipe;
  throw invalid(
    `${option} can't be used from another thread. With \`thread\` it must be ${known}.`,
  );
}

function missingScriptError(file: URL): KontikiError {
  const text = `the script of the node's thread is missing at ${fileURLToPath(file)}: bundlers do not include it. Bundle 'kontiki/thread' as a separate entry point, and pass its URL as \`thread\`.`;
  return new KontikiError('INVALID_OPTION', 'not-applied', text);
}

function wrongScriptError(file: URL): KontikiError {
  const text = `the worker script at ${fileURLToPath(file)} does not respond. Is it the bundled 'kontiki/thread'?`;
  return invalid(text);
}
