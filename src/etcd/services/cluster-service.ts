// The Cluster service: who the members are, and changes of them.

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
import { EtcdError } from '../../api/errors.ts';
import { KontikiError } from '../../base/errors.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { Status, type StatusCode } from '../../grpc/status.ts';
import type { Member } from '../member/member.ts';
import { MemberChanges } from '../member/member-changes.ts';
import { failWith } from '../member/replies.ts';
import { readCurrent } from './current-reads.ts';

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
    readCurrent(this.#member, call, () => this.#answer(call, this.#changes.list()));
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
      // The one that is removed may not have applied it when it hears of it.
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
    change.then(done).catch(error => {
      if (error instanceof KontikiError) return failWith(call, error);
      if (error instanceof EtcdError) return call.fail(error.code as StatusCode, error.message);
      this.#member.logger.error('a handler failed', { path: call.path, error: String(error) });
      call.fail(Status.INTERNAL, 'internal error');
    });
  }

  #answer(call: UnaryCall, members: ListedMember[]): void {
    const body = { header: null, members };
    this.#member.replies.send(call, NO_REVISION, encodeMembersResponse, body);
  }
}
