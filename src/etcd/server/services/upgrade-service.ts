// The service kontiki.v1.Upgrades. A cluster enables a new release's features only when an operator finishes the
// upgrade.

import { KontikiError } from '../../../core/base/errors.ts';
import type { UpgradeState } from '../../../core/members/formats.ts';
import { EtcdError, etcdErrors } from '../../api/errors.ts';
import { DowngradeAction } from '../../api/maintenance.ts';
import { decodeDowngradeRequest, encodeDowngradeResponse } from '../../api/maintenance-codec.ts';
import type { UpgradeResponse } from '../../api/store.ts';
import { decodeUpgradeRequest, encodeUpgradeResponse } from '../../api/store-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import { CLUSTER_VERSION } from '../config/version.ts';
import type { Member } from '../member/member.ts';
import { failWith } from '../member/replies.ts';
import { readLinearizable } from './linearizable-reads.ts';

/** These answers carry no revision. */
const NO_REVISION = 0;

export function upgrade(member: Member, call: UnaryCall, message: Uint8Array): void {
  const { finish } = decodeUpgradeRequest(message);
  if (!finish) return readLinearizable(member, call, () => answer(member, call));
  member.membership.finishUpgrade().then(
    () => answer(member, call),
    error => refuse(call, error),
  );
}

/**
 * Answers the Downgrade call. Kontiki has no older release of etcd to go back to, so no target is valid and there is nothing
 * to cancel.
 */
export function downgrade({ replies, kv }: Member, call: UnaryCall, message: Uint8Array): void {
  const { action, version } = decodeDowngradeRequest(message);
  if (action !== DowngradeAction.CANCEL) {
    const isVersion = /^\d+\.\d+(\.\d+)?$/.test(version);
    throw new EtcdError(
      isVersion ? etcdErrors.invalidDowngradeTarget : etcdErrors.wrongDowngradeVersionFormat,
    );
  }
  const response = { header: null, version: CLUSTER_VERSION.replace(/\.0$/, '') };
  replies.send(call, kv.store.revision, encodeDowngradeResponse, response);
}

/** Returns a status notice if an upgrade is ready to be finished. */
export function upgradeNotices({ formats, newest, behind }: UpgradeState): string[] {
  if (formats >= newest || behind.length > 0) return [];
  return ['all members run a new release, whose formats are not in use yet: kontiki upgrade'];
}

function answer({ membership, members, replies }: Member, call: UnaryCall): void {
  const { formats, newest, behind } = membership.upgrade;
  const names = behind.map(id => members.nameOf(id));
  const response: UpgradeResponse = { header: null, formats, newest, behind: names };
  replies.send(call, NO_REVISION, encodeUpgradeResponse, response);
}

function refuse(call: UnaryCall, error: unknown): void {
  if (!(error instanceof KontikiError)) throw error;
  if (error.code !== 'MEMBERSHIP_INVALID') return failWith(call, error);
  call.fail(Status.FAILED_PRECONDITION, `kontiki: ${error.text}`);
}
