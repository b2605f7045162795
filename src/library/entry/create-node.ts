// createNode(): opens one node of a cluster in this process, on the system clock.

import { checkSignal } from '../../core/base/call.ts';
import { checkNames } from '../../core/base/check-options.ts';
import {
  DISK_VARIABLES,
  JOIN_VARIABLES,
  RUN_VARIABLES,
  unknownVariableWarnings,
} from '../../core/base/known-variables.ts';
import { logTo } from '../../core/base/log.ts';
import { checkNodeVersion } from '../../core/base/system-node-version.ts';
import { switchValue } from '../../core/base/variables.ts';
import type { InstanceOptions } from '../instances/base/options.ts';
import { forgetsUnasked, forgottenStateError } from '../instances/open/system-instance-checks.ts';
import { openSystemInstance } from '../instances/open/system-instances.ts';
import { type NoMachine, noMachine } from '../node/interfaces/no-machine.ts';
import type {
  AnyStateMachine,
  NotPromised,
  Synchronous,
} from '../node/interfaces/state-machine.ts';
import { OPEN_OPTIONS, type OpenOptions } from '../node/open/open-node.ts';
import { nodeSurroundings, systemSurroundings } from '../node/open/system-surroundings.ts';
import { warnWithoutLogger } from '../node/open/without-logger.ts';
import type { KontikiNode } from '../node/runtime/node.ts';
import { checkThread, openFixedNode } from './open-fixed-node.ts';

export interface NodeOptions<M extends AnyStateMachine> extends OpenOptions<M> {
  /** Closes the node when aborted; createNode() rejects with its reason when that comes first. */
  readonly signal?: AbortSignal;
  /**
   * Runs the log, consensus and peer connections in a worker thread, so that they continue while the main event loop is
   * blocked. Needs fileStorage() and tcpTransport(). Default: true for a SQLite node with peers, if a thread can start.
   * A URL names a separate bundle of `kontiki/thread`.
   */
  readonly thread?: boolean | URL;
}

export interface InstanceNodeOptions<M extends AnyStateMachine>
  extends InstanceOptions<M>,
    Pick<NodeOptions<M>, 'signal'> {
  /**
   * With false, createNode() resolves before service discovery lists this instance. The node then keeps looking for its
   * address without a time limit, and health() gives the reason. Default true: it waits up to 60 seconds, then rejects.
   */
  readonly waitForAddress?: boolean;
  /**
   * Accepts that a state machine, maps and stored schedules end with the last process, which a deployment without a store
   * otherwise refuses. Default: `KONTIKI_IN_MEMORY`.
   */
  readonly inMemory?: boolean | undefined;
}

const GUARD = 'KONTIKI_REFUSE_EMPTY_CLUSTER';

type NamedNodeOptions = Omit<NodeOptions<AnyStateMachine>, 'machine'>;
type AnyInstanceOptions = Omit<InstanceNodeOptions<AnyStateMachine>, 'machine'>;

/** One of several interchangeable instances: no id, no peers, no disk. */
export function createNode<M extends AnyStateMachine, Promised = NotPromised>(
  options: InstanceNodeOptions<M> & { readonly machine: Synchronous<Promised> },
): Promise<KontikiNode<M>>;
/** An instance without a state machine. */
export function createNode(
  options: Omit<InstanceNodeOptions<NoMachine>, 'machine'>,
): Promise<KontikiNode<NoMachine>>;
/** Creates and starts a node. Rejects with a KontikiError that names the option, file or address at fault. */
export function createNode<M extends AnyStateMachine, Promised = NotPromised>(
  options: NodeOptions<M> & { readonly machine: Synchronous<Promised> },
): Promise<KontikiNode<M>>;
/** Creates and starts a node without a state machine, for locks, elections and maps alone. */
export function createNode(
  options: Omit<NodeOptions<NoMachine>, 'machine'>,
): Promise<KontikiNode<NoMachine>>;
export async function createNode(
  options: NamedNodeOptions | AnyInstanceOptions,
): Promise<KontikiNode<AnyStateMachine>> {
  const node = await createUnreported(options);
  // The program may read the variables of joinCluster() and `kontiki run` itself.
  for (const text of unknownVariableWarnings(process.env, [
    ...JOIN_VARIABLES,
    ...DISK_VARIABLES,
    ...RUN_VARIABLES,
  ]))
    if (options.logger?.warn === undefined) systemSurroundings.warn?.(text);
    else logTo(options.logger)('warn', text);
  return node;
}

/** createNode() for a caller that has reported the unknown variables itself. */
export async function createUnreported(
  options: NamedNodeOptions | AnyInstanceOptions,
): Promise<KontikiNode<AnyStateMachine>> {
  checkNodeVersion();
  const signal = options?.signal;
  checkSignal(signal);
  signal?.throwIfAborted();
  const node = await (isInstanceOptions(options) ? openInstance(options) : openNamed(options));
  if (signal?.aborted === true) await node.close();
  signal?.throwIfAborted();
  signal?.addEventListener('abort', () => void node.close(), { once: true });
  if (options.logger?.error === undefined) warnWithoutLogger(node, systemSurroundings);
  return node;
}

function isInstanceOptions(
  options: NamedNodeOptions | AnyInstanceOptions,
): options is AnyInstanceOptions {
  return Object.hasOwn(options ?? {}, 'instances');
}

async function openInstance(given: AnyInstanceOptions): Promise<KontikiNode<AnyStateMachine>> {
  const { inMemory: _, ...options } = given;
  const forgets = forgetsUnasked(given);
  if (forgets && 'machine' in options) throw forgottenStateError('the data of the state machine');
  const node = await openSystemInstance({ machine: noMachine(), ...options });
  if (forgets) node.refuseState(forgottenStateError);
  return node;
}

async function openNamed(given: NamedNodeOptions): Promise<KontikiNode<AnyStateMachine>> {
  checkNames(given, [...OPEN_OPTIONS, 'signal', 'thread', 'instances']);
  const { signal, thread, ...rest } = given;
  checkThread(thread);
  const refuseEmptyCluster =
    rest.refuseEmptyCluster ?? switchValue(GUARD, process.env[GUARD]) ?? false;
  return openFixedNode(
    { machine: noMachine(), ...rest, refuseEmptyCluster },
    { ...nodeSurroundings(), signal },
    thread,
  );
}
