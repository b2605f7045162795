// Membership changes through etcd's Cluster API. A new voter does not count toward the quorum until it has joined and
// caught up, so adding a member never stalls the cluster.

import type { MembersChange } from '../../../core/replica/members/members.ts';
import type { Member as ListedMember, MemberAddRequest } from '../../api/cluster.ts';
import { etcdErrors } from '../../api/errors.ts';
import { innerId, memberId } from '../config/identity.ts';
import type { Member } from './member.ts';
import {
  addressIn,
  type ClusterView,
  checkAddition,
  checkPromotion,
  checkRemoval,
  checkUrlsUnused,
  memberAt,
  refuse,
} from './member-checks.ts';
import { encodeMemberCommand, type MemberInfo } from './members.ts';

/**
 * The calls that list and change the members. Each change resolves once it is committed, or rejects with an EtcdError or a
 * KontikiError.
 */
export class MemberChanges {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Lists the members from local state. */
  list(): ListedMember[] {
    const { members, membership } = this.#member;
    return members.list(membership.committedVersion());
  }

  /** Resolves to the new member; it has still to be started. */
  async add({ peerUrls, isLearner }: MemberAddRequest): Promise<ListedMember> {
    const address = addressIn(peerUrls);
    const check = () => {
      const view = this.#clusterView();
      checkAddition(view, isLearner, this.#member.config.maxLearners);
      checkUrlsUnused(view, peerUrls);
    };
    check();
    // A server that was started before being added already has an id.
    const id =
      this.#member.membership.waitingAt(address) ??
      memberId(peerUrls, String(this.#member.host.clock.wall()));
    // Publish the URLs first. Clients do not see them until the member is added.
    await this.#publish({ id, name: '', peerUrls, clientUrls: [] });
    await this.#edit(() => {
      check();
      return { pendingMembers: new Map([[id, { address, birth: 0, votes: !isLearner }]]) };
    });
    return { id: this.#member.members.shownId(id), name: '', peerUrls, clientUrls: [], isLearner };
  }

  /** Removes a member, which shuts down when it learns of its removal. */
  remove(id: bigint): Promise<void> {
    return this.#edit(() => {
      checkRemoval(this.#clusterView(), id);
      return { remove: innerId(id) };
    });
  }

  /** The learner votes from now on. The leader refuses one that has not caught up. */
  promote(id: bigint): Promise<void> {
    return this.#edit(() => {
      checkPromotion(this.#clusterView(), id);
      const { config } = this.#member.membership.committedVersion();
      // The learner was added but has not joined yet.
      if (!config.learners.includes(innerId(id))) refuse(etcdErrors.learnerNotReady);
      return { promote: innerId(id) };
    });
  }

  async update(id: bigint, peerUrls: string[]): Promise<void> {
    const address = addressIn(peerUrls);
    const view = this.#clusterView();
    memberAt(view, id);
    checkUrlsUnused(view, peerUrls, id);
    const unstarted = { id: innerId(id), name: '', clientUrls: [] };
    await this.#publish({ ...(this.#member.members.get(innerId(id)) ?? unstarted), peerUrls });
    // A connected member announces its own address when it moves, so update only a disconnected one.
    if (!view.isConnected(id)) await this.#edit(() => this.#moved(innerId(id), address));
  }

  #moved(id: number, address: string): MembersChange {
    const { members, wishes } = this.#member.membership.committedVersion();
    const known = members.get(id);
    if (known !== undefined) return { members: new Map([[id, { ...known, address }]]) };
    const wish = wishes.get(id) ?? refuse(etcdErrors.memberNotFound);
    return { pendingMembers: new Map([[id, { ...wish, address }]]) };
  }

  #clusterView(): ClusterView {
    const { driver } = this.#member;
    const { links } = driver.report();
    const up = links.filter(({ state }) => state === 'connected').map(link => link.id);
    const connected = new Set([driver.id, ...up]);
    return {
      isStrict: this.#member.config.strictReconfigCheck,
      members: this.list(),
      isConnected: id => connected.has(innerId(id)),
    };
  }

  #edit(change: () => MembersChange): Promise<void> {
    return this.#member.membership.members.edit(change);
  }

  #publish(info: MemberInfo): Promise<void> {
    return new Promise((resolve, reject) => {
      const command = encodeMemberCommand(info);
      this.#member.driver.propose(command, { applied: () => resolve(), failed: reject });
    });
  }
}
