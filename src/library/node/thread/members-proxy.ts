// Proxies for the member list of a replica that runs in a worker thread.

import { onAbort, type Signal } from '../../../core/base/abort.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type {
  AddOptions,
  MemberCalls,
  MemberInfo,
  RemoveOptions,
} from '../../../core/replica/members/members.ts';
import type { DeclaredMembership } from '../../../core/replica/replica.ts';
import type { ReplicaThread } from './calls.ts';

/** Its queries give undefined once the replica has stopped. */
type Thread = Pick<ReplicaThread, 'rpc' | 'querySync'>;

export class MembersProxy implements MemberCalls {
  readonly #thread: Thread;
  #known: MemberInfo[] = [];

  constructor(thread: Thread) {
    this.#thread = thread;
  }

  /** Returns the last known members once the thread has ended. */
  list(): MemberInfo[] {
    this.#known = this.#thread.querySync('members') ?? this.#known;
    return [...this.#known];
  }

  add(id: NodeId, { signal, ...options }: AddOptions = {}): Promise<void> {
    return abortable(signal, this.#thread.rpc.call('add', id, options));
  }

  replace(id: NodeId, { signal, ...options }: AddOptions = {}): Promise<void> {
    return abortable(signal, this.#thread.rpc.call('replace', id, options));
  }

  remove(id: NodeId, options?: RemoveOptions): Promise<void> {
    return this.#thread.rpc.call('remove', id, { force: options?.force === true });
  }

  move(id: NodeId, address: string): Promise<void> {
    return this.#thread.rpc.call('move', id, address);
  }
}

export function declaredProxy(
  thread: Thread,
  { peers, nameOf }: Pick<DeclaredMembership, 'peers' | 'nameOf'>,
): DeclaredMembership {
  return {
    peers,
    nameOf,
    /** A missing answer must not let a rollout go on. */
    get rolloutWait() {
      const wait = thread.querySync('rolloutWait');
      return wait === undefined ? "the node's thread is not responding" : wait;
    },
    get lastingMismatch() {
      return thread.querySync('lastingMismatch') ?? null;
    },
    staysLearner: id => thread.querySync('staysLearner', id) ?? false,
    isRetired: address => thread.querySync('isRetired', address) ?? false,
    keep: (...args) => thread.rpc.call('keep', ...args),
  };
}

/** The signal cancels only the wait, not the operation. */
function abortable(signal: Signal | undefined, answer: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const forget = onAbort(signal, () => reject(signal?.reason));
    answer.then(resolve, reject).finally(forget);
  });
}
