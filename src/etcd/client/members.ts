// Lists and changes the members of the cluster.

import type { Member, MemberAddResponse, MembersResponse } from '../api/cluster.ts';
import type { HeaderOnlyResponse } from '../api/common.ts';
import type { Caller, CallSettings } from './rpc/caller.ts';
import { calls } from './rpc/calls.ts';

export interface ListOptions extends CallSettings {
  /** If false, returns the contacted server's own list, which may be stale. Default true. */
  readonly linearizable?: boolean;
}

export interface AddOptions extends CallSettings {
  /** Adds the member as a learner, which receives the log but does not vote until it is promoted. */
  readonly isLearner?: boolean;
}

/** The cluster membership API. The response to each change lists the members after it. */
export class Members {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  list(options: ListOptions = {}): Promise<MembersResponse> {
    const request = { linearizable: options.linearizable ?? true };
    return this.#caller.call(calls.memberList, request, options);
  }

  /** Adds a member that the others will reach at `peerUrls`. Start the member afterwards. */
  async add(
    peerUrls: readonly string[],
    { isLearner = false, ...settings }: AddOptions = {},
  ): Promise<MemberAddResponse & { readonly member: Member }> {
    const request = { peerUrls: [...peerUrls], isLearner };
    const answer = await this.#caller.call(calls.memberAdd, request, settings);
    return { ...answer, member: answer.member! };
  }

  /** Promotes a learner to voter. Rejects if it has not caught up. */
  promote(id: bigint, settings: CallSettings = {}): Promise<MembersResponse> {
    return this.#caller.call(calls.memberPromote, { id }, settings);
  }

  /** Updates a member's peer URLs. */
  update(
    id: bigint,
    peerUrls: readonly string[],
    settings: CallSettings = {},
  ): Promise<MembersResponse> {
    return this.#caller.call(calls.memberUpdate, { id, peerUrls: [...peerUrls] }, settings);
  }

  remove(id: bigint, settings: CallSettings = {}): Promise<MembersResponse> {
    return this.#caller.call(calls.memberRemove, { id }, settings);
  }

  /**
   * Kontiki only, with `--auto-members`: declares the members by name, ahead of the rollout that gives them the new
   * list. Other members stay out once they are removed.
   */
  declare(names: readonly string[], settings: CallSettings = {}): Promise<HeaderOnlyResponse> {
    return this.#caller.call(calls.memberDeclare, { names: [...names] }, settings);
  }

  /** Transfers leadership. The request must go to the leader, so set `endpoint` to the leader's client address. */
  transferLeadership(
    to: bigint,
    { endpoint, ...settings }: { readonly endpoint?: string } & CallSettings = {},
  ): Promise<HeaderOnlyResponse> {
    return this.#caller.callAt(endpoint, calls.moveLeader, { targetId: to }, settings);
  }
}
