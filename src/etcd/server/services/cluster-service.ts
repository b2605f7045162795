// The Cluster service: lists and changes the members.

import type { Member as ListedMember } from '../../api/cluster.ts';
import {
  decodeMemberAddRequest,
  decodeMemberListRequest,
  decodeMemberPromoteRequest,
  decodeMemberRemoveRequest,
  decodeMemberUpdateRequest,
  encodeMemberAddResponse,
  encodeMembersResponse,
} from '../../api/cluster-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { MemberChanges } from '../member/member-changes.ts';
import { failCallOnError } from './handlers.ts';
import { readLinearizable } from './linearizable-reads.ts';

/** Cluster answers carry no revision. */
const NO_REVISION = 0;

export class ClusterService {
  readonly #member: Member;
  readonly #changes: MemberChanges;

  constructor(member: Member) {
    this.#member = member;
    this.#changes = new MemberChanges(member);
  }

  memberList(call: UnaryCall, message: Uint8Array): void {
    const { linearizable } = decodeMemberListRequest(message);
    if (!linearizable) return this.#answer(call, this.#changes.list());
    readLinearizable(this.#member, call, () => this.#answer(call, this.#changes.list()));
  }

  memberAdd(call: UnaryCall, message: Uint8Array): void {
    const request = decodeMemberAddRequest(message);
    this.#when(call, this.#changes.add(request), member => {
      const body = { header: null, member, members: this.#changes.list() };
      this.#member.replies.send(call, NO_REVISION, encodeMemberAddResponse, body);
    });
  }

  memberRemove(call: UnaryCall, message: Uint8Array): void {
    const { id } = decodeMemberRemoveRequest(message);
    this.#when(call, this.#changes.remove(id), () => {
      // If this member is the one removed, it may learn of that before it has applied the change.
      const left = this.#changes.list().filter(member => member.id !== id);
      this.#answer(call, left);
    });
  }

  memberUpdate(call: UnaryCall, message: Uint8Array): void {
    const { id, peerUrls } = decodeMemberUpdateRequest(message);
    const done = this.#changes.update(id, peerUrls);
    this.#when(call, done, () => this.#answer(call, this.#changes.list()));
  }

  memberPromote(call: UnaryCall, message: Uint8Array): void {
    const { id } = decodeMemberPromoteRequest(message);
    const done = this.#changes.promote(id);
    this.#when(call, done, () => this.#answer(call, this.#changes.list()));
  }

  #when<T>(call: UnaryCall, change: Promise<T>, done: (result: T) => void): void {
    const logged = (result: T): void => {
      const members = this.#changes.list().map(({ peerUrls }) => peerUrls.join());
      this.#member.callers.audit(call, call.path.replace(/.*\/M/, 'm'), { members });
      done(result);
    };
    change.then(logged).catch(failCallOnError(this.#member, call));
  }

  #answer(call: UnaryCall, members: ListedMember[]): void {
    const body = { header: null, members };
    this.#member.replies.send(call, NO_REVISION, encodeMembersResponse, body);
  }
}
