// The calls by which an application changes the members. Each records the goal and resolves once it is reached. The
// leader takes the steps (members/next-change.ts), which go on if the caller, the leader or the new node restarts.

import type { Signal } from '../../base/abort.ts';
import { checkId, checkNames, invalid } from '../../base/check-options.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { type ErrorCode, KontikiError } from '../../base/errors.ts';
import { isMember } from '../../engine/raft/quorum.ts';
import { type Configuration, NO_NODE, type NodeId } from '../../engine/raft/types.ts';
import {
  listsReplica,
  type MemberRecord,
  type MembershipVersion,
  type PendingMember,
} from '../../members/address-book.ts';
import type { Declarations } from '../../members/declarations.ts';
import { costsQuorum } from '../../members/removal-check.ts';

export interface MemberInfo {
  readonly id: NodeId;
  readonly address: string;
  /** False for a learner, which gets the log and counts for no quorum. */
  readonly votes: boolean;
  /** The node is being added: it is still catching up, or has not connected yet. */
  readonly isComing: boolean;
}

export interface AddOptions {
  /** `host:port`; not needed for a node that runs already and waits to be added. */
  readonly address?: string;
  /** False: it stays a learner. Default true: it votes once it has caught up. */
  readonly votes?: boolean;
  /** Skips the check that the node answers at its address, for a node that is started later. Default false. */
  readonly force?: boolean;
  /** Cancels the wait, not the change. A write that is in progress may still take `requestTimeoutMs`. */
  readonly signal?: Signal;
}

export interface RemoveOptions {
  /** Removes a running voter even if too few of the others can be reached. The cluster then stops until they return. Default false. */
  readonly force?: boolean;
}

/** One membership change. Omitted fields stay as they are. */
export interface MembersChange {
  readonly remove?: NodeId;
  /** A learner to promote to voter. */
  readonly promote?: NodeId;
  readonly members?: ReadonlyMap<NodeId, MemberRecord>;
  readonly pendingMembers?: ReadonlyMap<NodeId, PendingMember>;
  /** The new cluster format version (formats.ts). */
  readonly formats?: number;
  /** The new declarations of automatic membership. */
  readonly declared?: Declarations;
}

/** The interface to the running node that these calls need. */
export interface MembersHost {
  readonly clock: Clock;
  /** The newest committed configuration. */
  committedVersion(): MembershipVersion;
  /** Resolves to whether committedVersion() has all that was committed before this call; false without a leader, or once aborted. */
  catchUp(signal?: Signal): Promise<boolean>;
  /** Whether this node has a link to the peer that is not connected. */
  isUnreachable(peer: NodeId): boolean;
  nameOf(id: NodeId): string;
  /** Probes the node for its birth (replica id), at the given address or at the one that it has reported. */
  probe(id: NodeId, address: string | undefined): Promise<MemberRecord>;
  write(change: MembersChange): Promise<Configuration>;
  /** Resolves once `holds` returns true for the newest committed configuration. */
  until(holds: (membership: MembershipVersion) => boolean, signal?: Signal): Promise<void>;
}

/** Transient errors: the cluster is busy with another change, or has just elected its leader. */
const TRANSIENT_CODES: readonly ErrorCode[] = [
  'MEMBERSHIP_IN_PROGRESS',
  'MEMBERSHIP_NOT_READY',
  'MEMBERSHIP_CONFLICT',
  'TRANSFER_IN_PROGRESS',
];
export const RETRY_MS = 50;
const TRIES_MAX = 100;
/** Links are still being opened just after a start, so a removal waits this long before it is refused. */
const LINKS_WAIT_MS = 2000;

/** The membership API of a node. */
export type MemberCalls = Pick<Members, 'list' | 'add' | 'replace' | 'remove' | 'move'>;

interface Self {
  readonly id: NodeId;
  readonly birth: number;
}

export function listOf(membership: MembershipVersion, self: Self): MemberInfo[] {
  const { config, members, wishes: pendingMembers } = membership;
  // A wiped node replays configurations in which its id refers to its previous replica.
  const isJoining = !listsReplica(membership, self.id, self.birth);
  return [...new Map([...pendingMembers, ...members])]
    .map(([id, { address }]) => {
      if (id === self.id && isJoining) return { id, address, votes: false, isComing: true };
      return { id, address, votes: config.voters.includes(id), isComing: pendingMembers.has(id) };
    })
    .sort((a, b) => a.id - b.id);
}

export class Members {
  readonly #host: MembersHost;
  readonly #self: Self;

  constructor(host: MembersHost, self: Self = { id: NO_NODE, birth: 0 }) {
    this.#host = host;
    this.#self = self;
  }

  /** The members as this node knows them. */
  list(): MemberInfo[] {
    return listOf(this.#host.committedVersion(), this.#self);
  }

  /** Adds the node as a learner, and promotes it to voter once it has caught up. Also promotes an existing learner. */
  async add(id: NodeId, options: AddOptions = {}): Promise<void> {
    checkId('id', id);
    checkNames(options, ['address', 'votes', 'force', 'signal']);
    if (options.force && options.address === undefined)
      throw invalid('with `force`, add() needs the address.');
    await this.#retryAfterCatchUp(() => this.#requestAdd(id, options), options.signal);
    await this.#awaitAdded(id, options.signal);
  }

  async #requestAdd(id: NodeId, { address, votes = true, force }: AddOptions): Promise<void> {
    const { config, members } = this.#host.committedVersion();
    const learner = votes && config.learners.includes(id) ? members.get(id) : undefined;
    const record = force
      ? { address: address!, birth: 0 }
      : await this.#host.probe(id, address ?? learner?.address);
    await this.edit(() => {
      if (isMember(this.#host.committedVersion().config, id) && learner?.birth !== record.birth) {
        throw invalid(`node ${id} is a member already. If it has lost its data: replace(${id}).`);
      }
      return { pendingMembers: new Map([[id, { ...record, votes }]]) };
    });
  }

  /** Replaces a member that has lost its data. It must be running again, with an empty directory and its old id. */
  async replace(id: NodeId, options: Pick<AddOptions, 'address' | 'signal'> = {}): Promise<void> {
    checkId('id', id);
    checkNames(options, ['address', 'signal']);
    await this.#retryAfterCatchUp(() => this.#requestReplace(id, options.address), options.signal);
    await this.#awaitAdded(id, options.signal);
  }

  async #requestReplace(id: NodeId, address: string | undefined): Promise<void> {
    const known = this.#host.committedVersion().members.get(id);
    const record = await this.#host.probe(id, address ?? known?.address);
    await this.edit(() => {
      const { config, members } = this.#host.committedVersion();
      if (members.get(id)?.birth === record.birth) {
        throw invalid(`node ${id} has its data and is a member: there is nothing to replace.`);
      }
      const votes = !config.learners.includes(id);
      return { pendingMembers: new Map([[id, { ...record, votes }]]) };
    });
  }

  /**
   * Resolves once the removal is committed. The removed node is notified, and stops. Rejects with MEMBERSHIP_INVALID if
   * this node can't reach a majority of the voters that would stay.
   */
  async remove(id: NodeId, options: RemoveOptions = {}): Promise<void> {
    checkId('id', id);
    checkNames(options, ['force']);
    const { clock } = this.#host;
    const refusal = () => (options.force === true ? null : this.#removalRefusal(id));
    for (const until = clock.now() + LINKS_WAIT_MS; refusal() !== null && clock.now() < until;)
      await pause(clock, RETRY_MS);
    await this.edit(() => {
      const error = refusal();
      if (error !== null) throw error;
      return { remove: id };
    });
  }

  #removalRefusal(id: NodeId): KontikiError | null {
    const host = this.#host;
    const { voters } = host.committedVersion().config;
    if (!costsQuorum(voters, id, voter => !host.isUnreachable(voter))) return null;
    const missing = voters.filter(voter => host.isUnreachable(voter)).map(one => host.nameOf(one));
    const text = `${host.nameOf(id)} was not removed, because the other voters would have no quorum: ${missing.join(', ')} can't be reached. Start or remove the unreachable members first. With \`force\`, the cluster stops until they return.`;
    return new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
  }

  /**
   * Changes a member's address. Needed only if the member can't reach any other: normally it reports a new address
   * itself when it starts.
   */
  async move(id: NodeId, address: string): Promise<void> {
    checkId('id', id);
    await this.#retryAfterCatchUp(() => this.#move(id, address));
  }

  async #move(id: NodeId, address: string): Promise<void> {
    const { birth } = await this.#host.probe(id, address);
    await this.edit(() => {
      if (this.#host.committedVersion().members.get(id)?.birth !== birth) {
        throw invalid(
          `the node at ${address} is not the member ${id}, but a new replica with the same id.`,
        );
      }
      return { members: new Map([[id, { address, birth }]]) };
    });
  }

  /**
   * Resolves once the change is committed. `change` checks the current members and may throw; it is called again when
   * another change came first.
   */
  async edit(change: () => MembersChange): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        await this.#host.write(change());
        return;
      } catch (error) {
        const isTransient = error instanceof KontikiError && TRANSIENT_CODES.includes(error.code);
        if (!isTransient || tries === TRIES_MAX) throw error;
        await pause(this.#host.clock, RETRY_MS);
      }
    }
  }

  /**
   * Retries a refused call once after catching up: the refusal may rest on a membership that another node has changed.
   */
  async #retryAfterCatchUp(call: () => Promise<void>, signal?: Signal): Promise<void> {
    try {
      await call();
    } catch (error) {
      const isRefusal = error instanceof KontikiError && error.code === 'INVALID_OPTION';
      if (!isRefusal || !(await this.#host.catchUp(signal))) throw error;
      await call();
    }
  }

  async #awaitAdded(id: NodeId, signal: Signal | undefined): Promise<void> {
    await this.#host.until(membership => !membership.wishes.has(id), signal);
    if (isMember(this.#host.committedVersion().config, id)) return;
    const text = `node ${id} was removed while it was joining the cluster.`;
    throw new KontikiError('MEMBERSHIP_CONFLICT', 'not-applied', text);
  }
}
