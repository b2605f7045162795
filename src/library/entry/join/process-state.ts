// The nodes that joinCluster() has opened in this process. The record is global, because a bundler or a reload can load
// this module several times. Copies of different releases share it, so its fields keep their meaning.

import type { Log } from '../../../core/base/log.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import type { AnyJoinOptions } from './options.ts';

export interface Joined {
  readonly options: AnyJoinOptions;
  readonly node: Promise<KontikiNode<AnyStateMachine>>;
  /** The result of `node`, once it has one. */
  opened?: KontikiNode<AnyStateMachine>;
  readonly log: Log;
  /** The commands of the last reload that has caused a warning. */
  editedSource?: string;
  /** Close the web frameworks that use the node, before a signal closes the node itself. */
  readonly closers: (() => PromiseLike<unknown>)[];
  /** Makes `node` reject if it waits for a repair, or for being added again. */
  readonly stopWaiting: () => void;
  /** How long the closers may take after the drain, on a platform with a short grace period. */
  readonly requestsMs?: number | undefined;
  /** The program has not set `drainMs`, although a platform's may stand in `options`. */
  readonly hasDefaultDrain: boolean;
}

export interface ProcessState {
  readonly joined: Map<string, Joined>;
  /** Null while no signal handlers are installed. */
  removeHandlers: (() => void) | null;
}

const KEY = Symbol.for('kontiki.joinCluster');

export function processState(): ProcessState {
  const global = globalThis as { [KEY]?: ProcessState };
  global[KEY] ??= { joined: new Map(), removeHandlers: null };
  return global[KEY];
}
