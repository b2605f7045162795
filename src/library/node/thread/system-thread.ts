// Starts the worker thread that runs a node's replica, and creates the node on top of it.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  MessageChannel,
  receiveMessageOnPort,
  Worker,
  type WorkerOptions,
  workerData,
} from 'node:worker_threads';
import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { hasPermissionModel } from '../../../core/base/system-permissions.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { checkOpenOptions, type OpenOptions, type Surroundings } from '../open/open-node.ts';
import type { KontikiNode } from '../runtime/node.ts';
import type { ReplicaCalls, ReplicaThread } from './calls.ts';
import { openWithThread } from './open-with-thread.ts';
import { querySender } from './queries.ts';
import { threadError } from './replica-proxy.ts';
import { RpcChannel } from './rpc.ts';
import { SharedStatus } from './shared-status.ts';
import { sharedClocks, type ThreadData, type ThreadOptions } from './system-thread-data.ts';

/** The timeout for the worker's first message, which it sends as soon as it is loaded. Generous for busy machines. */
const FIRST_MESSAGE_MS = 30_000;
/** V8 would let the worker's young generation grow to 128 MB, although few of its objects live longer than a turn. */
const YOUNG_MB = 6;
const OUTSIDE_MODEL =
  "the node's thread runs outside Node's permission model, which would disable its fsync. It runs none of the service's code.";

/** @param file The worker's script, if it is not at its default location. */
export async function openNodeInThread<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
  file = workerFile(),
): Promise<KontikiNode<M>> {
  checkOpenOptions(options);
  // Otherwise each copy of the service would start another, until the memory is full.
  if ((workerData as Partial<ThreadData> | null)?.isKontikiThread === true)
    throw invalid(
      "`thread` names the service itself. Pass the URL of the bundled 'kontiki/thread'.",
    );
  const places = {
    directory: recipeOf('storage', options.storage, 'fileStorage()') as string,
    links: recipeOf('transport', options.transport, 'tcpTransport()') as ThreadOptions['links'],
  };
  if (hasPermissionModel() && !process.permission.has('worker'))
    throw invalid("Node's permission model forbids `thread` without --allow-worker.");
  if (hasPermissionModel() && isPermitted(places)) surroundings.warn?.(OUTSIDE_MODEL);
  if (!existsSync(file)) throw missingScriptError(file);
  const named = surroundings.named?.recipe;
  return openWithThread(
    options,
    surroundings,
    settings => new ReplicaWorker(file, { ...places, settings, named }),
  );
}

class ReplicaWorker implements ReplicaThread {
  readonly status = new SharedStatus(sharedClocks);
  readonly rpc: RpcChannel<ReplicaCalls>;
  readonly failed: Promise<KontikiError>;
  readonly querySync: ReplicaThread['querySync'];
  readonly #worker: Worker;
  readonly #queries = new MessageChannel();

  constructor(file: URL, options: ThreadOptions) {
    const { port1, port2 } = this.#queries;
    const { memory } = this.status;
    const data: ThreadData = { isKontikiThread: true, options, memory, queries: port2 };
    this.#worker = new Worker(file, {
      workerData: data,
      transferList: [port2],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
      ...workerOptions(file, options),
    });
    // The port is read only after a question, and must not keep the process alive.
    port1.unref();
    this.querySync = querySender(this.status, systemClock, {
      post: question => port1.postMessage(question),
      receive: () => receiveMessageOnPort(port1)?.message,
    });
    this.rpc = new RpcChannel(
      messages => this.#worker.postMessage(messages),
      systemClock.endOfTurn,
    );
    this.#worker.on('message', messages => this.rpc.receive(messages));
    this.failed = new Promise(failed => {
      // A worker that sends no first message runs the wrong script.
      const timer = setTimeout(() => failed(wrongScriptError(file)), FIRST_MESSAGE_MS);
      for (const event of ['message', 'exit']) this.#worker.once(event, () => clearTimeout(timer));
      this.#worker.on('error', error => failed(threadError(messageOf(error))));
      this.#worker.on('exit', code => failed(threadError(`it exited with code ${code}`)));
    });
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
function isPermitted({
  directory,
  links: { tls },
}: Pick<ThreadOptions, 'directory' | 'links'>): boolean {
  const { permission } = process;
  const file = resolve(directory, 'any');
  const read = [file, tls?.caFile, tls?.certFile, tls?.keyFile, tls?.crlFile];
  const mayRead = read.every(path => !path || permission.has('fs.read', resolve(path)));
  return permission.has('net') && mayRead && permission.has('fs.write', file);
}

/** The worker's script: among the entry points in src/, and in a sibling folder of every module in dist/. */
function workerFile(): URL {
  const isSource = import.meta.url.endsWith('.ts');
  return new URL(isSource ? '../../entry/thread.ts' : '../node/thread.js', import.meta.url);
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
