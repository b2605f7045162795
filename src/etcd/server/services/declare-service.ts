// The service kontiki.v1.Members. `kontiki member scale-down` declares the members that stay before it removes the
// others, so that --auto-members does not add those again.

import { DECLARED_MAX } from '../../../core/members/declarations.ts';
import { encodeHeaderOnlyResponse } from '../../api/common-codec.ts';
import { decodeDeclareRequest } from '../../api/store-codec.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import { listedUrls, peerAddress } from '../config/config.ts';
import type { Member } from '../member/member.ts';
import { failCallOnError } from './handlers.ts';
import { readLinearizable } from './linearizable-reads.ts';

/** This answer carries no revision. */
const NO_REVISION = 0;

export function declareMembers(member: Member, call: UnaryCall, message: Uint8Array): void {
  const { names } = decodeDeclareRequest(message);
  readLinearizable(member, call, () => {
    const { membership, replies, callers } = member;
    const answer = () =>
      replies.send(call, NO_REVISION, encodeHeaderOnlyResponse, { header: null });
    if (membership.committedVersion().declared === undefined) return answer();
    if (names.length > DECLARED_MAX || !names.some(name => memberAddress(member, name))) {
      const text = `kontiki: declare at most ${DECLARED_MAX} names, including that of a current member`;
      return call.fail(Status.INVALID_ARGUMENT, text);
    }
    const addresses = names.map(
      name => memberAddress(member, name) ?? expectedAddress(member, name),
    );
    const known = [...new Set(addresses.filter(address => address !== undefined))];
    membership
      .keep(known, addresses.includes(undefined))
      .then(() => {
        callers.audit(call, 'memberDeclare', { members: known });
        answer();
      })
      .catch(failCallOnError(member, call));
  });
}

function memberAddress({ membership, members }: Member, name: string): string | undefined {
  const all = [...membership.committedVersion().members];
  return all.find(([id]) => name !== '' && members.get(id)?.name === name)?.[1].address;
}

/** The address of a node that is no member: from --initial-cluster, or from the time when it was one. */
function expectedAddress({ config, members }: Member, name: string): string | undefined {
  const listed = config.autoMembers ? listedUrls(config.initialCluster, name)[0] : undefined;
  const url = listed ?? members.named(name)?.peerUrls[0];
  return url === undefined ? undefined : peerAddress(url);
}
