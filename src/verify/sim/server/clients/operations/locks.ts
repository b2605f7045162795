// Locks and elections with several contenders. A winner's key must be the oldest under its name, at the revision of the
// response. Only one key can be, so there is one holder at a time.

import { textOf } from '../../../../../core/base/bytes.ts';
import { utf8Of } from '../../../../../core/base/utf8.ts';
import type { HeaderOnlyResponse } from '../../../../../etcd/api/common.ts';
import { decodeHeaderOnlyResponse } from '../../../../../etcd/api/common-codec.ts';
import type { LeaderKey, LeaderResponse } from '../../../../../etcd/api/concurrency.ts';
import * as codec from '../../../../../etcd/api/concurrency-codec.ts';
import { methods } from '../../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import type { KeyValue } from '../../../../check/kv-history.ts';
import type { CallOracle } from '../call-oracle.ts';
import type { AskOptions, Caller } from '../caller.ts';
import { defineCall } from '../client.ts';
import { find } from '../model/messages.ts';
import { allOf, onKeys, type Requirement } from '../model/permissions.ts';
import type { State } from '../model/state.ts';
import { drawOwner, drawValue, prefixRange } from './keys.ts';
import { grant, revoke } from './leases.ts';

const LOCK = defineCall(methods.lock.lock, codec.encodeLockRequest, codec.decodeLockResponse);
const UNLOCK = defineCall(methods.lock.unlock, codec.encodeUnlockRequest, decodeHeaderOnlyResponse);
const CAMPAIGN = defineCall(
  methods.election.campaign,
  codec.encodeCampaignRequest,
  codec.decodeCampaignResponse,
);
const PROCLAIM = defineCall(
  methods.election.proclaim,
  codec.encodeProclaimRequest,
  decodeHeaderOnlyResponse,
);
const RESIGN = defineCall(
  methods.election.resign,
  codec.encodeResignRequest,
  decodeHeaderOnlyResponse,
);
const LEADER = defineCall(
  methods.election.leader,
  codec.encodeLeaderRequest,
  codec.decodeLeaderResponse,
);

type Contend = (caller: Caller, name: string, lease: bigint) => Promise<void>;

export function lock(caller: Caller): Promise<unknown> {
  return compete(caller, `/${drawOwner(caller)}/lock`, holdLock);
}

export function election(caller: Caller): Promise<unknown> {
  const name = `/${drawOwner(caller)}/election`;
  return Promise.all([observe(caller, name), compete(caller, name, campaign)]);
}

/** Some contenders share a lease, as a client that retries does, let the server grant one, or lose theirs. */
async function compete(first: Caller, name: string, contend: Contend): Promise<unknown> {
  const { context, random } = first;
  const shared = await grant(first, 0n);
  if (shared === null) return;
  const contender = async (_: unknown, i: number): Promise<void> => {
    const caller = first.fork();
    caller.failOver();
    await context.sleep(random.logUniform(1, 500));
    if (i === 0 || random.chance(0.25)) return contend(caller, name, shared);
    const lease = random.chance(0.05) ? 0n : await grant(caller, 0n);
    if (lease === null) return;
    const endsEarly = lease !== 0n && random.chance(0.25);
    await Promise.all([
      contend(caller, name, lease),
      endsEarly && context.sleep(30).then(() => revoke(caller, lease)),
    ]);
  };
  return Promise.all(Array.from({ length: random.between(2, 3) }, contender));
}

function readsQueue(name: string): Requirement {
  return onKeys('read', prefixRange(`${name}/`));
}

function waiting({ random }: Caller): AskOptions {
  return { deadlineMs: random.pick([5, 300, 6000, 6000]), mayBeDenied: true };
}

function holderOf({ kv }: State, name: string): KeyValue | undefined {
  return kv.kvs
    .filter(({ key }) => key.startsWith(`${name}/`))
    .sort((a, b) => a.createRevision - b.createRevision)[0];
}

function checkHolder(
  oracle: CallOracle,
  name: string,
  { header }: HeaderOnlyResponse,
  key: Uint8Array,
): void {
  const { revision } = header!;
  oracle.checkSomeState(
    'holder',
    state => state.kv.revision === revision && holderOf(state, name)?.key === textOf(key),
    `${textOf(key)} is not the holder at revision ${revision}`,
  );
}

async function holdLock(caller: Caller, name: string, lease: bigint): Promise<void> {
  const { random, context } = caller;
  const { response, oracle } = await caller.ask(
    LOCK,
    { name: utf8Of(name), lease },
    readsQueue(name),
    waiting(caller),
  );
  if (response === null) return;
  const { key } = response;
  checkHolder(oracle, name, response, key);
  oracle.checkPermission(onKeys('write', { key }));
  await context.sleep(random.logUniform(10, 2000));
  if (lease === 0n) return revoke(caller, BigInt(`0x${textOf(key).slice(name.length + 1)}`));
  if (random.chance(0.2)) return;
  const unlocked = await caller.ask(UNLOCK, { key }, onKeys('write', { key }));
  if (unlocked.response !== null)
    unlocked.oracle.checkSomeState(
      'holder',
      ({ kv }) => find(kv, key) === undefined,
      'the key is still there',
    );
}

async function campaign(caller: Caller, name: string, lease: bigint): Promise<void> {
  const request = {
    name: utf8Of(name),
    lease,
    value: utf8Of(`candidate ${caller.random.below(3)}`),
  };
  const { response, oracle } = await caller.ask(
    CAMPAIGN,
    request,
    readsQueue(name),
    waiting(caller),
  );
  const seen = await caller.ask(LEADER, request, readsQueue(name));
  if (seen.response !== null) checkLeader(seen.oracle, name, seen.response);
  if (response === null) return;
  const leader = response.leader!;
  checkHolder(oracle, name, response, leader.key);
  await caller.context.sleep(caller.random.logUniform(10, 4000));
  await lead(caller, leader);
  if (lease === 0n) await revoke(caller, leader.lease);
}

async function lead(caller: Caller, leader: LeaderKey): Promise<void> {
  const ownsKey = allOf([onKeys('read', leader), onKeys('write', leader)]);
  const leads = ({ kv }: State): boolean => find(kv, leader.key)?.createRevision === leader.rev;
  const value = drawValue(caller);
  const proclaimed = await caller.ask(PROCLAIM, { leader, value }, ownsKey);
  if (proclaimed.response !== null)
    proclaimed.oracle.checkSomeState(
      'holder',
      state => leads(state) && find(state.kv, leader.key)?.value === textOf(value),
      'proclaimed without leading',
    );
  const resigned = await caller.ask(RESIGN, { leader }, ownsKey);
  if (resigned.response !== null)
    resigned.oracle.checkSomeState('holder', state => !leads(state), 'leads after resigning');
}

function checkLeader(oracle: CallOracle, name: string, response: LeaderResponse): void {
  const { key, value, modRevision } = response.kv!;
  checkHolder(oracle, name, response, key);
  oracle.checkPermission(readsQueue(name), modRevision);
  oracle.checkSomeState(
    'answer',
    ({ kv }) => find(kv, key)?.value === textOf(value),
    "the leader's value is wrong",
  );
}

function observe(caller: Caller, name: string): Promise<unknown> {
  const { call, oracle, ended } = caller.stream(
    methods.election.observe,
    toBytes(codec.encodeLeaderRequest, { name: utf8Of(name) }),
    {},
  );
  call.onMessage = message => {
    oracle.checkAccess(readsQueue(name));
    checkLeader(oracle, name, codec.decodeLeaderResponse(message));
  };
  return ended;
}
