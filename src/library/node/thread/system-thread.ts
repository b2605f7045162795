// Starts the worker thread that runs a node's replica, and creates the node on top of it.

import { getDefaultResultOrder } from 'node:dns';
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
import { logTo } from '../../../core/base/log.ts';
import { hasPermissionModel } from '../../../core/base/system-permissions.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { type OpenOptions, openNode, type Surroundings } from '../open/open-node.ts';
import type { KontikiNode } from '../runtime/node.ts';
import type { ReplicaCalls, ReplicaThread } from './calls.ts';
import { openWithThread } from './open-with-thread.ts';
import { querySender } from './queries.ts';
import { threadError } from './replica-proxy.ts';
import { RpcChannel } from './rpc.ts';
import { SharedStatus } from './shared-status.ts';
import { ServiceFlush } from './system-flush.ts';
import {
  sharedClocks,
  type ThreadData,
  type ThreadOptions,
  type ThreadWarning,
} from './system-thread-data.ts';

/** The timeout for the worker's first message, which it sends as soon as it is loaded. Generous for busy machines. */
const FIRST_MESSAGE_MS = 30_000;
/** V8 would let the worker's young generation grow to 128 MB, although few of its objects live longer than a turn. */
const YOUNG_MB = 6;
const OUTSIDE_MODEL =
  "the node's thread runs outside Node's permission model, which would disable its fsync. It runs none of the service's code.";

/** The code of `kontiki/thread`. The build defines it, so it is missing where the sources run. */
declare const THREAD_SOURCE: string | undefined;

/** The worker's program: a file, or code that looks up packages from that file's folder. */
interface Script {
  readonly file: URL;
  readonly code?: string;
}

/**
 * Opens a node whose replica runs in a worker thread.
 * @param file The worker's script. Default: the one in the package.
 */
export async function openNodeInThread<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
  file?: URL,
): Promise<KontikiNode<M>> {
  // Otherwise each copy of the service would start another, until the memory is full.
  if ((workerData as Partial<ThreadData> | null)?.isKontikiThread === true)
    throw invalid('`thread` names the service itself. Pass `true` instead.');
  const places = placesOf(options, surroundings);
  if (hasPermissionModel() && !process.permission.has('worker'))
    throw invalid("Node's permission model forbids `thread` without --allow-worker.");
  if (hasPermissionModel() && isPermitted(places)) surroundings.warn?.(OUTSIDE_MODEL);
  const script = file === undefined ? ownScript() : { file };
  return openWithThread(
    options,
    surroundings,
    settings => new ReplicaWorker(script, { ...places, settings }),
  );
}

/** Opens the node without a thread if none starts. That is safe, because such a thread has touched no file or port. */
export async function openNodeInThreadIfPossible<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
): Promise<KontikiNode<M>> {
  const places = placesOf(options, surroundings);
  let worker: ReplicaWorker | undefined;
  let failure: unknown;
  try {
    return await openWithThread(options, surroundings, settings => {
      worker = new ReplicaWorker(ownScript(), { ...places, settings });
      return worker;
    });
  } catch (error) {
    if (worker?.hasStarted === true) throw error;
    failure = error;
  }
  const node = await openNode(options, surroundings);
  const text = `the node runs without a worker thread, so its peers wait for its event loop: ${messageOf(failure)}`;
  logTo(options.logger)('warn', text);
  return node;
}

function placesOf(
  { storage, transport }: Pick<OpenOptions<AnyStateMachine>, 'storage' | 'transport'>,
  { named }: Surroundings,
): Omit<ThreadOptions, 'settings'> {
  return {
    directory: recipeOf('storage', storage, 'fileStorage()') as string,
    links: recipeOf('transport', transport, 'tcpTransport()') as ThreadOptions['links'],
    named: named?.recipe,
  };
}

class ReplicaWorker implements ReplicaThread {
  /** Whether the worker has loaded its program. */
  hasStarted = false;
  readonly realNow = sharedClocks.now;
  readonly status = new SharedStatus(sharedClocks);
  readonly rpc: RpcChannel<ReplicaCalls>;
  readonly failed: Promise<KontikiError>;
  readonly querySync: ReplicaThread['querySync'];
  readonly #worker: Worker;
  readonly #queries = new MessageChannel();

  constructor({ file, code }: Script, options: ThreadOptions) {
    if (code === undefined && !existsSync(file)) throw missingScriptError(file);
    const { port1, port2 } = this.#queries;
    const { memory } = this.status;
    const data: ThreadData = {
      isKontikiThread: true,
      options,
      memory,
      queries: port2,
      moduleUrl: file.href,
      dnsOrder: getDefaultResultOrder(),
    };
    this.#worker = new Worker(code ?? file, {
      eval: code !== undefined,
      workerData: data,
      transferList: [port2],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
      ...workerOptions(file, options),
    });
    // The port is read only after a question, and must not keep the process alive.
    port1.unref();
    this.querySync = querySender(this.status, sharedClocks, {
      post: question => port1.postMessage(question),
      receive: () => receiveMessageOnPort(port1)?.message,
    });
    const flush = new ServiceFlush();
    this.rpc = new RpcChannel(messages => {
      flush.posted(messages.length);
      this.#worker.postMessage(messages);
    }, flush.schedule);
    this.#worker.on('message', (message: unknown[] | ThreadWarning) => {
      this.hasStarted = true;
      if (Array.isArray(message)) this.rpc.receive(message);
      else process.emitWarning(message.text, message.options);
    });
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

function ownScript(): Script {
  // In a variable, so that no bundler follows the path.
  const here = import.meta.url;
  if (typeof THREAD_SOURCE === 'string') return { file: new URL(here), code: THREAD_SOURCE };
  return { file: new URL('../../entry/thread.ts', here) };
}

function recipeOf(option: string, kind: { readonly recipe?: unknown }, known: string): unknown {
  if (kind.recipe !== undefined) return kind.recipe;
  throw invalid(
    `${option} can't be used from another thread. With \`thread\` it must be ${known}.`,
  );
}

function missingScriptError(file: URL): KontikiError {
  const text = `the script of the node's thread is missing at ${fileURLToPath(file)}. Pass \`thread: true\`, which needs no file.`;
  return new KontikiError('INVALID_OPTION', 'not-applied', text);
}

function wrongScriptError(file: URL): KontikiError {
  const text = `the worker script at ${fileURLToPath(file)} does not respond. Is it the bundled 'kontiki/thread'?`;
  return invalid(text);
}
