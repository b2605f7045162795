// Draws the next step from a seed and from what the servers have answered so far.

import * as cluster from '../../../src/etcd/api/cluster-codec.ts';
import { decodeMembersResponse } from '../../../src/etcd/api/cluster-codec.ts';
import { decodeHeaderOnlyResponse } from '../../../src/etcd/api/common-codec.ts';
import * as concurrency from '../../../src/etcd/api/concurrency-codec.ts';
import * as health from '../../../src/etcd/api/health-codec.ts';
import * as kv from '../../../src/etcd/api/kv-codec.ts';
import * as lease from '../../../src/etcd/api/lease-codec.ts';
import * as maintenance from '../../../src/etcd/api/maintenance-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import type { Decode } from '../../../src/etcd/api/proto-reader.ts';
import { type Encode, toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { decodeTxnResponse, encodeTxnRequest } from '../../../src/etcd/api/txn-codec.ts';
import type { Prng } from '../../../src/verify/sim/time/prng.ts';
import {
  isOverlooked,
  LEASES,
  latin,
  randomDelete,
  randomGet,
  randomLease,
  randomPut,
  randomRange,
  randomTxn,
} from './random-requests.ts';
import type { Call, Step, World } from './steps.ts';

const TTL_SECONDS = 600;
const TTL_TOO_LARGE = 9_000_000_001;
const LOCKS = ['lock', 'l'];
const ELECTIONS = ['vote'];
const WATCHES_MAX = 6;

type Draw = (prng: Prng, world: World) => Step;

/** How often each is drawn, against the others. */
const DRAWS: readonly (readonly [weight: number, draw: Draw])[] = [
  [
    24,
    (p, w) =>
      call(
        'Range',
        methods.kv.range,
        kv.encodeRangeRequest,
        randomGet(p, w),
        kv.decodeRangeResponse,
      ),
  ],
  [24, p => call('Put', methods.kv.put, kv.encodePutRequest, randomPut(p), kv.decodePutResponse)],
  [
    8,
    p =>
      call(
        'DeleteRange',
        methods.kv.deleteRange,
        kv.encodeDeleteRangeRequest,
        randomDelete(p),
        kv.decodeDeleteRangeResponse,
      ),
  ],
  [18, transact],
  [1, compact],
  [6, grant],
  [
    2,
    p =>
      call(
        'LeaseRevoke',
        methods.lease.revoke,
        lease.encodeLeaseRevokeRequest,
        { id: randomLease(p) },
        decodeHeaderOnlyResponse,
      ),
  ],
  [
    2,
    p =>
      call(
        'LeaseTimeToLive',
        methods.lease.timeToLive,
        lease.encodeLeaseTimeToLiveRequest,
        { id: randomLease(p), keys: p.chance(0.7) },
        lease.decodeLeaseTimeToLiveResponse,
      ),
  ],
  [
    1,
    () =>
      call('LeaseLeases', methods.lease.leases, () => {}, null, lease.decodeLeaseLeasesResponse),
  ],
  [
    2,
    p => ({
      kind: 'keepAlive',
      ids: Array.from({ length: p.between(1, 3) }, () => randomLease(p)),
    }),
  ],
  [6, watch],
  // A field without an order loses keys between the chunks in etcd.
  [4, (p, w) => ({ kind: 'stream', request: { ...randomGet(p, w), sortTarget: 0 } })],
  [2, (p, w) => ({ kind: 'unwatch', id: w.watches.length > 0 ? p.pick(w.watches) : 77 })],
  [6, lock],
  [6, letGo],
  [4, elect],
  [2, head],
  [1, maintain],
  [1, members],
];
const TOTAL = DRAWS.reduce((sum, [weight]) => sum + weight, 0);

export function randomStep(prng: Prng, world: World): Step {
  let left = prng.below(TOTAL);
  for (const [weight, draw] of DRAWS) {
    left -= weight;
    if (left < 0) return draw(prng, world);
  }
  throw new Error('the weights do not add up');
}

function callOf<Q>(
  name: string,
  { path }: { readonly path: string },
  encode: Encode<Q>,
  request: Q,
  decode: Decode<unknown>,
): Call {
  return { name, path, request, message: toBytes(encode, request), decode };
}

function call<Q>(...args: Parameters<typeof callOf<Q>>): Step {
  return { kind: 'call', call: callOf(...args) };
}

function transact(prng: Prng, world: World): Step {
  let request = randomTxn(prng, world);
  while (isOverlooked(request)) request = randomTxn(prng, world);
  return call('Txn', methods.kv.txn, encodeTxnRequest, request, decodeTxnResponse);
}

function compact(prng: Prng, { revision, compacted }: World): Step {
  const sensible = prng.between(compacted, revision);
  const request = {
    revision: prng.chance(0.15) ? prng.pick([0, -1, compacted, revision + 1]) : sensible,
    physical: prng.chance(0.5),
  };
  return call(
    'Compact',
    methods.kv.compact,
    kv.encodeCompactionRequest,
    request,
    decodeHeaderOnlyResponse,
  );
}

function grant(prng: Prng): Step {
  const ttl = prng.chance(0.05) ? TTL_TOO_LARGE : TTL_SECONDS + prng.below(100);
  const request = { ttl, id: prng.pick(LEASES) };
  return call(
    'LeaseGrant',
    methods.lease.grant,
    lease.encodeLeaseGrantRequest,
    request,
    lease.decodeLeaseGrantResponse,
  );
}

function watch(prng: Prng, world: World): Step {
  if (world.watches.length >= WATCHES_MAX) return { kind: 'unwatch', id: prng.pick(world.watches) };
  const isPast = prng.chance(0.5);
  return {
    kind: 'watch',
    create: {
      ...randomRange(prng),
      startRevision: isPast ? prng.between(-1, world.revision + 2) : 0,
      progressNotify: prng.chance(0.2),
      filters: prng.chance(0.2) ? [prng.below(2)] : [],
      prevKv: prng.chance(0.5),
      watchId: prng.chance(0.2) ? prng.between(1, 20) : 0,
      fragment: prng.chance(0.2),
    },
  };
}

/** A lease waits once for each name: which of two calls came first would be chance. */
function enter(world: World, name: string, id: bigint, waiting: Call): Step {
  const key = `${name}/${id.toString(16)}`;
  if (world.waiting.includes(key)) return { kind: 'leave', key };
  return { kind: 'enter', key, call: waiting };
}

function lock(prng: Prng, world: World): Step {
  const name = prng.pick(LOCKS);
  const id = randomLease(prng);
  const request = { name: latin(name), lease: id };
  const { encodeLockRequest, decodeLockResponse } = concurrency;
  const waiting = callOf('Lock', methods.lock.lock, encodeLockRequest, request, decodeLockResponse);
  return enter(world, name, id, waiting);
}

/** Also of places that others have, or nobody. */
function letGo(prng: Prng): Step {
  const name = prng.pick([...LOCKS, ...ELECTIONS]);
  const key = latin(prng.chance(0.05) ? '' : `${name}/${randomLease(prng).toString(16)}`);
  return call(
    'Unlock',
    methods.lock.unlock,
    concurrency.encodeUnlockRequest,
    { key },
    decodeHeaderOnlyResponse,
  );
}

function elect(prng: Prng, world: World): Step {
  const name = prng.pick(ELECTIONS);
  const id = randomLease(prng);
  const request = { name: latin(name), lease: id, value: latin(prng.pick(['me', 'you'])) };
  const { encodeCampaignRequest, decodeCampaignResponse } = concurrency;
  const { campaign } = methods.election;
  return enter(
    world,
    name,
    id,
    callOf('Campaign', campaign, encodeCampaignRequest, request, decodeCampaignResponse),
  );
}

function head(prng: Prng, { revision }: World): Step {
  const name = latin(prng.pick(ELECTIONS));
  if (prng.chance(0.4)) {
    return call(
      'Leader',
      methods.election.leader,
      concurrency.encodeLeaderRequest,
      { name },
      concurrency.decodeLeaderResponse,
    );
  }
  if (prng.chance(0.3)) return { kind: 'observe', name: Buffer.from(name).toString() };
  const id = prng.pick(LEASES);
  const key = latin(`${Buffer.from(name)}/${id.toString(16)}`);
  const rev = prng.between(Math.max(1, revision - 12), revision);
  const leader = prng.chance(0.05) ? null : { name, key, rev, lease: id };
  if (prng.chance(0.5)) {
    return call(
      'Resign',
      methods.election.resign,
      concurrency.encodeResignRequest,
      { leader },
      decodeHeaderOnlyResponse,
    );
  }
  const request = { leader, value: latin('again') };
  return call(
    'Proclaim',
    methods.election.proclaim,
    concurrency.encodeProclaimRequest,
    request,
    decodeHeaderOnlyResponse,
  );
}

function maintain(prng: Prng, world: World): Step {
  const { alarm, hashKv, moveLeader, status } = methods.maintenance;
  const revision = prng.pick([0, world.revision, world.revision + 3]);
  return prng.pick<() => Step>([
    () =>
      call(
        'Alarm',
        alarm,
        maintenance.encodeAlarmRequest,
        { action: 0, memberId: 0n, alarm: 0 },
        maintenance.decodeAlarmResponse,
      ),
    () =>
      call(
        'HashKV',
        hashKv,
        maintenance.encodeHashKVRequest,
        { revision },
        maintenance.decodeHashKVResponse,
      ),
    () =>
      call(
        'MoveLeader',
        moveLeader,
        maintenance.encodeMoveLeaderRequest,
        { targetId: 5n },
        decodeHeaderOnlyResponse,
      ),
    () => call('Status', status, () => {}, null, maintenance.decodeStatusResponse),
    () =>
      call(
        'Health',
        methods.health.check,
        health.encodeHealthCheckRequest,
        { service: prng.pick(['', 'x']) },
        health.decodeHealthCheckResponse,
      ),
  ])();
}

function members(prng: Prng): Step {
  const { memberAdd, memberList, memberPromote, memberRemove, memberUpdate } = methods.cluster;
  const id = 5n;
  const peerUrls = prng.pick([[], ['nonsense'], ['http://127.0.0.1:1/path'], ['http://127.0.0.1']]);
  return prng.pick<() => Step>([
    () =>
      call(
        'MemberList',
        memberList,
        cluster.encodeMemberListRequest,
        { linearizable: prng.chance(0.5) },
        decodeMembersResponse,
      ),
    () =>
      call(
        'MemberAdd',
        memberAdd,
        cluster.encodeMemberAddRequest,
        { peerUrls, isLearner: prng.chance(0.5) },
        cluster.decodeMemberAddResponse,
      ),
    () =>
      call(
        'MemberRemove',
        memberRemove,
        cluster.encodeMemberRemoveRequest,
        { id },
        decodeMembersResponse,
      ),
    () =>
      call(
        'MemberPromote',
        memberPromote,
        cluster.encodeMemberPromoteRequest,
        { id },
        decodeMembersResponse,
      ),
    () =>
      call(
        'MemberUpdate',
        memberUpdate,
        cluster.encodeMemberUpdateRequest,
        { id, peerUrls: ['http://127.0.0.1:9'] },
        decodeMembersResponse,
      ),
  ])();
}
