// `kontiki member scale-down` against a scripted leader whose linearizable reads time out.

import { afterEach, expect, test } from 'vitest';
import {
  decodeMemberListRequest,
  encodeMembersResponse,
} from '../../src/etcd/api/cluster-codec.ts';
import { Code, etcdErrors } from '../../src/etcd/api/errors.ts';
import {
  decodeStatusResponse,
  encodeStatusResponse,
} from '../../src/etcd/api/maintenance-codec.ts';
import { methods } from '../../src/etcd/api/methods.ts';
import { toBytes } from '../../src/etcd/api/proto-writer.ts';
import { closeAll, serve } from '../support/fake-servers.ts';
import { runHere } from './program.ts';

afterEach(closeAll);

async function keepOnlyMember() {
  const header = { clusterId: 7n, memberId: 1n, revision: 1, raftTerm: 2 };
  const members = [{ id: 1n, name: 'a', peerUrls: [], clientUrls: [], isLearner: false }];
  const status = { ...decodeStatusResponse(new Uint8Array()), header, leader: 1n };
  const endpoint = await serve({
    [methods.cluster.memberList.path]: (call, message) => {
      if (decodeMemberListRequest(message).linearizable)
        call.fail(Code.UNAVAILABLE, etcdErrors.timeout.text);
      else call.respond(toBytes(encodeMembersResponse, { header, members }));
    },
    [methods.maintenance.status.path]: call => call.respond(toBytes(encodeStatusResponse, status)),
  });
  return runHere(['member', 'scale-down', '--keep=a', '--timeout=1s', `--endpoints=${endpoint}`]);
}

test('a read that times out under a leader is a failure, because the list was not declared', async () => {
  const { code, stderr } = await keepOnlyMember();
  expect(stderr).not.toContain('The cluster has no leader');
  expect(code).toBe(2);
});
