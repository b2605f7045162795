// The calls of operators and monitoring, and invalid requests. None of them changes the members or raises an alarm.

import { concatBytes } from '../../../../../core/base/bytes.ts';
import { createHash } from '../../../../../core/base/hashes.ts';
import { encodeHealthCheckRequest } from '../../../../../etcd/api/health-codec.ts';
import { emptyRangeRequest, encodeRangeRequest } from '../../../../../etcd/api/kv-codec.ts';
import { AlarmAction, AlarmType } from '../../../../../etcd/api/maintenance.ts';
import {
  decodeDowngradeResponse,
  decodeSnapshotResponse,
  encodeDowngradeRequest,
} from '../../../../../etcd/api/maintenance-codec.ts';
import { type Method, methods } from '../../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import { SESSION_METADATA } from '../../../../../etcd/api/store.ts';
import { type Call, calls } from '../../../../../etcd/client/rpc/calls.ts';
import { BackendError } from '../../../../../etcd/kv/backend/backend.ts';
import { compareBytes, EMPTY } from '../../../../../etcd/kv/bytes.ts';
import { metricsText } from '../../../../../etcd/server/http/metrics.ts';
import type { AskOptions, Caller } from '../caller.ts';
import { defineCall } from '../client.ts';
import { ANY_USER, ROOT_ONLY } from '../model/permissions.ts';
import { drawPut, drawRange, drawRevision } from './keys.ts';

const LOCAL = { isLocal: true };
const DOWNGRADE = defineCall(
  methods.maintenance.downgrade,
  encodeDowngradeRequest,
  decodeDowngradeResponse,
);
const DIGEST_BYTES = 32;
/** The start of a field that is longer than its message. */
const MALFORMED = Uint8Array.of(0x0a, 0x7f);

export function monitor(caller: Caller): Promise<unknown> {
  const { random } = caller;
  const health = { service: random.pick(['', '', 'unknown']) };
  return random.pick<() => Promise<unknown>>([
    () => caller.ask(calls.status, {}, ANY_USER, LOCAL),
    () => caller.ask(calls.memberList, { linearizable: random.chance(0.5) }, ANY_USER, LOCAL),
    () =>
      caller.ask(
        calls.alarm,
        { action: AlarmAction.GET, memberId: 0n, alarm: AlarmType.NONE },
        ANY_USER,
        LOCAL,
      ),
    () => caller.ask(calls.upgrade, { finish: false }, ANY_USER),
    () => caller.ask(calls.health, health, null),
    () => caller.stream(methods.health.watch, toBytes(encodeHealthCheckRequest, health), {}).ended,
    async () => scrape(caller),
  ])();
}

function scrape({ endpoint: { process, member }, context }: Caller): void {
  if (member.kv.isClosed || !process.admits()) return;
  try {
    const wrong = /.* (NaN|undefined)$/m.exec(metricsText(member));
    context.judge.check(
      'answer',
      process.node,
      wrong === null,
      () => `the metrics have ${wrong?.[0]}`,
    );
  } catch (error) {
    // The HTTP handler answers 500 if the store is damaged.
    if (!(error instanceof BackendError)) throw error;
  }
}

export function maintain(caller: Caller): Promise<unknown> {
  const { random } = caller;
  return random.pick<() => Promise<unknown>>([
    () => caller.ask(calls.defragment, {}, ROOT_ONLY, LOCAL),
    () => caller.ask(calls.hash, {}, ROOT_ONLY, LOCAL),
    () => caller.ask(DOWNGRADE, { action: random.below(3), version: '3.5' }, ROOT_ONLY, LOCAL),
    () =>
      caller.ask(
        calls.alarm,
        { action: AlarmAction.DEACTIVATE, memberId: 0n, alarm: AlarmType.NOSPACE },
        ROOT_ONLY,
        LOCAL,
      ),
    () => caller.ask(calls.memberDeclare, { names: ['nobody'] }, ROOT_ONLY),
    () => compareHashes(caller),
    () => moveLeader(caller),
    () => snapshot(caller),
  ])();
}

async function compareHashes(caller: Caller): Promise<void> {
  const request = { revision: drawRevision(caller) };
  const first = await caller.ask(calls.hashKv, request, ROOT_ONLY);
  caller.failOver();
  const { response, oracle } = await caller.ask(calls.hashKv, request, ROOT_ONLY);
  if (response === null || oracle.model === null || oracle.model !== first.oracle.model) return;
  if (caller.context.plan.classes.includes('wrongStore')) return;
  if (first.response?.compactRevision === response.compactRevision)
    oracle.check(
      'A-13',
      first.response.hash === response.hash,
      `two hashes of revision ${request.revision} differ`,
    );
}

async function moveLeader(caller: Caller): Promise<void> {
  // A transfer would be a second fault: if its target is down, writes wait for an election timeout.
  if (caller.context.plan.singleFault) return;
  const { response } = await caller.ask(calls.memberList, { linearizable: true }, ANY_USER);
  if (response !== null)
    await caller.ask(
      calls.moveLeader,
      { targetId: caller.random.pick(response.members).id },
      ROOT_ONLY,
      LOCAL,
    );
}

async function snapshot(caller: Caller): Promise<void> {
  const { call, oracle, ended } = caller.stream(methods.maintenance.snapshot, EMPTY, LOCAL);
  const parts: Uint8Array[] = [];
  call.onMessage = message => parts.push(decodeSnapshotResponse(message).blob);
  const error = await ended;
  if (parts.length > 0) oracle.checkAccess(ROOT_ONLY);
  if (error !== null) return;
  const file = concatBytes(parts);
  const digest = createHash('sha256').update(file.subarray(0, -DIGEST_BYTES)).digest();
  oracle.check(
    'answer',
    compareBytes(digest, file.subarray(-DIGEST_BYTES)) === 0,
    'the checksum of the snapshot is wrong',
  );
}

export function invalidRequest(caller: Caller): Promise<void> {
  const { random } = caller;
  const refused = async <Q, A>(
    method: Call<Q, A>,
    request: Q,
    options?: AskOptions,
  ): Promise<void> => {
    const { response, oracle } = await caller.ask(method, request, null, options);
    oracle.check('answer', response === null, 'an invalid request was accepted');
  };
  const refusedStream = async (method: Method, request: Uint8Array): Promise<void> => {
    const { oracle, ended } = caller.stream(method, request, {});
    oracle.check('answer', (await ended) !== null, 'an invalid request was accepted');
  };
  const unsupported = random.pick([{ sortOrder: 2 }, { minModRevision: 1 }]);
  return random.pick([
    () => refused(calls.memberAdd, { peerUrls: ['no URL'], isLearner: false }),
    () => refused(calls.memberRemove, { id: 1n }),
    () => refused(calls.memberPromote, { id: 1n }),
    () => refused(calls.memberUpdate, { id: 1n, peerUrls: ['http://nobody:2380'] }),
    () => refused(calls.alarm, { action: 9, memberId: 0n, alarm: random.pick([0, 9]) }),
    () =>
      refused(calls.userAdd, {
        name: 'long',
        password: 'x'.repeat(73),
        hashedPassword: '',
        options: null,
      }),
    () => refused(calls.put, drawPut(caller, EMPTY)),
    () =>
      refused(calls.put, drawPut(caller), {
        metadata: { [SESSION_METADATA]: random.pick(['x', '1/1']) },
      }),
    () =>
      refusedStream(
        methods.kv.rangeStream,
        toBytes(encodeRangeRequest, {
          ...emptyRangeRequest(),
          ...drawRange(caller),
          ...unsupported,
        }),
      ),
    () =>
      refusedStream(
        random.pick([
          methods.kv.put,
          methods.watch.watch,
          methods.lease.keepAlive,
          methods.auth.roleAdd,
        ]),
        MALFORMED,
      ),
  ])();
}
