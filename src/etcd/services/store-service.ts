// The service kontiki.v1.Store: appends, and the sessions in which writes take effect once.

import { kontikiErrors } from '../../api/errors.ts';
import { encodeOpenSessionResponse } from '../../api/store-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { failWith, refuse } from '../member/replies.ts';
import { ensureSecret } from './auth-service.ts';
import type { KvService } from './kv-service.ts';

export class StoreService {
  readonly #member: Member;
  readonly #kv: KvService;

  constructor(member: Member, kv: KvService) {
    this.#member = member;
    this.#kv = kv;
  }

  append(call: UnaryCall, message: Uint8Array): void {
    if (!this.#failIfUnsupported(call)) this.#kv.append(call, message);
  }

  async openSession(call: UnaryCall): Promise<void> {
    if (this.#failIfUnsupported(call)) return;
    await ensureSecret(this.#member);
    const { driver, replies, kv, callers } = this.#member;
    driver.openSession({
      applied: result => {
        const session = callers.sessionsOf(call)?.nameOf(result as number) ?? (result as number);
        const response = { header: null, session };
        replies.send(call, kv.store.readRevision, encodeOpenSessionResponse, response);
      },
      failed: error => failWith(call, error),
    });
  }

  /** Fails the call if a member runs an older release, which could not apply the command. */
  #failIfUnsupported(call: UnaryCall): boolean {
    const { membership, members } = this.#member;
    if (members.areUpdated(membership.committedVersion().members.keys())) return false;
    refuse(call, kontikiErrors.notAllUpdated);
    return true;
  }
}
