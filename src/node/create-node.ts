// One node of a cluster, in this process and its time.

import { checkSignal } from '../base/call.ts';
import { checkNames, wrong } from '../base/check-options.ts';
import { type NoMachine, noMachine } from './machine/no-machine.ts';
import type { AnyStateMachine } from './machine/state-machine.ts';
import type { KontikiNode } from './node.ts';
import { OPEN_OPTIONS, type OpenOptions, openNode } from './open-node.ts';
import { systemSurroundings } from './system-surroundings.ts';
import { warnOf } from './without-logger.ts';

export interface NodeOptions<M extends AnyStateMachine> extends OpenOptions<M> {
  /** Closes the node when aborted; createNode() rejects with its reason when that comes first. */
  readonly signal?: AbortSignal;
  /**
   * Log, agreement and links in a thread of their own: they go on while the event loop of this process is
   * blocked. Needs fileStorage() and tcpTransport(). Default false; a URL where a bundler has put the module
   * `kontiki/thread`.
   */
  readonly thread?: boolean | URL;
}

/** Rejects with a KontikiError that says which option, file or address is the matter. */
export function createNode<M extends AnyStateMachine>(
  options: NodeOptions<M>,
): Promise<KontikiNode<M>>;
/** Without a state machine: for locks, elections and maps alone. */
export function createNode(
  options: Omit<NodeOptions<NoMachine>, 'machine'>,
): Promise<KontikiNode<NoMachine>>;
export async function createNode(
  options: Omit<NodeOptions<AnyStateMachine>, 'machine'>,
): Promise<KontikiNode<AnyStateMachine>> {
  checkNames(options, [...OPEN_OPTIONS, 'signal', 'thread']);
  const { signal, thread = false, ...rest } = options;
  checkSignal(signal);
  if (typeof thread !== 'boolean' && !(thread instanceof URL)) {
    throw wrong('thread', thread, 'true, false, or the URL of the bundled kontiki/thread');
  }
  signal?.throwIfAborted();
  const node = await open({ machine: noMachine(), ...rest }, thread);
  if (signal?.aborted === true) await node.close();
  signal?.throwIfAborted();
  signal?.addEventListener('abort', () => void node.close(), { once: true });
  if (options.logger?.error === undefined) warnOf(node, systemSurroundings);
  return node;
}

async function open(
  options: OpenOptions<AnyStateMachine>,
  thread: boolean | URL,
): Promise<KontikiNode<AnyStateMachine>> {
  if (thread === false) return openNode(options, systemSurroundings);
  // Loaded here: most nodes do without.
  const { openNodeInThread } = await import('./system-thread.ts');
  return openNodeInThread(options, thread === true ? undefined : thread);
}
