// Users, roles, alarms and the gateway beside etcd 3.7 or later: older releases check less.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { tour } from '../gateway-tour.ts';
import { addUser, ask, b64, type Door, type Json, must } from '../json-calls.ts';
import { freePorts } from '../process-ports.ts';
import { until } from '../process-wait.ts';
import { ProcessCluster } from '../processes.ts';

const FLAGS = ['--bcrypt-cost=4', '--heartbeat-interval=20', '--election-timeout=200'];
const NAMES = ['a', 'a', 'b', 'b', 'root', ''];
/** Ids, times, sizes and hashes: only their types are compared. */
const OWN = /^(cluster_id|member_id|raft.*|dbSize.*|hash|token|TTL|blob|.*URLs|storageVersion)$/;

function comparable(answer: Json): Json {
  // Kontiki's empty store has the hash 0, and JSON leaves out a field that is 0.
  const isEmpty = answer?.header?.revision === '1';
  const text = JSON.stringify(isEmpty ? { hash: 0, ...answer } : answer, (name, value) =>
    OWN.test(name) || /^(\d{15,}|3\.\d.*)$/.test(value) ? typeof value : value,
  );
  return JSON.parse(text, (name, value) =>
    ['members', 'alarms', 'leases', 'keys', 'errors'].includes(name)
      ? value.map(sortedText).sort()
      : value,
  );
}

const sortedText = (item: Json): string =>
  typeof item === 'string' ? item.replace(/ +/g, ' ') : JSON.stringify(Object.entries(item).sort());

async function withBoth(
  etcd: string,
  run: (both: ProcessCluster[]) => Promise<void>,
): Promise<void> {
  await using ours = await ProcessCluster.start({ size: 1, flags: FLAGS });
  await using theirs = await ProcessCluster.start({ size: 1, flags: FLAGS, command: [etcd] });
  await run([ours, theirs]);
}

function difference(what: string, answers: Json[]): string[] {
  const [ours, theirs] = answers.map(comparable);
  // Where etcd has no header, or one without a revision, Kontiki may have a whole one.
  if (theirs.header?.revision === undefined)
    for (const answer of [ours, theirs]) delete answer.header;
  // Kontiki checks permissions before alarms, and its snapshot comes in other parts.
  if (theirs.code === 8 && /permission denied|user name is empty/.test(ours.message)) return [];
  for (const answer of [ours, theirs]) delete answer.remaining_bytes;
  // Locks and elections have etcd's texts with codes that fit.
  if (theirs.code === 2) theirs.code = ours.code;
  return isDeepStrictEqual(ours, theirs)
    ? []
    : [`${what}\n  Kontiki: ${JSON.stringify(ours)}\n  etcd:    ${JSON.stringify(theirs)}`];
}

/** etcd stores its version some time after it has begun to serve. Until then its snapshots name none. */
async function untilVersioned(cluster: ProcessCluster): Promise<void> {
  const door: Door = { way: 'gateway', endpoint: new URL(cluster.member(0).clientUrl).host };
  await until('a stored version', async () => (await ask(door, 'maintenance/snapshot')).version);
}

export function compareRoutes(etcd: string): Promise<void> {
  return withBoth(etcd, async both => {
    await Promise.all(both.map(untilVersioned));
    const peerUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const tours = await Promise.all(both.map(one => tour(one.member(0).clientUrl, peerUrl)));
    const found = tours[0]!.flatMap(([route], i) =>
      difference(
        route,
        tours.map(visits => ({ status: visits[i]![1], ...visits[i]![2] })),
      ),
    );
    assert(found.length === 0, found.join('\n'));
  });
}

export function compareAccess({
  seed,
  steps,
  etcd,
}: {
  seed: number;
  steps: number;
  etcd: string;
}): Promise<void> {
  return withBoth(etcd, async both => {
    const prng = new Prng(seed);
    const callers = await Promise.all(
      both.map(one =>
        callerOf({ way: seed % 2 ? 'gateway' : 'gRPC', endpoint: one.endpoints[0]! }),
      ),
    );
    for (let step = 0; step < steps; step++) {
      const call = randomCall(prng);
      const [found] = difference(
        `seed ${seed}, step ${step}: ${JSON.stringify(call)}`,
        await Promise.all(callers.map(make => make(call))),
      );
      assert(found === undefined, found);
    }
  });
}

type Call = [user: string, route: string, request: object];

/** Keeps the token of each user until a call has been refused for it. */
async function callerOf(door: Door): Promise<(call: Call) => Promise<Json>> {
  const tokens = new Map<string, string>();
  for (const name of ['root', 'a', 'b']) await addUser(door, name);
  await must(door, 'auth/enable');
  return async ([name, route, request]) => {
    if (route === 'auth/status') return ask(door, route);
    const token =
      tokens.get(name) ??
      (await ask(door, 'auth/authenticate', { name, password: 'secret' })).token;
    const answer = await ask({ ...door, metadata: token ? { token } : {} }, route, request);
    if (token && answer.code !== 16) tokens.set(name, token);
    else tokens.delete(name);
    return answer;
  };
}

function randomCall(prng: Prng): Call {
  const user = prng.pick(NAMES);
  if (prng.chance(0.6)) return [user, ...randomUse(prng)];
  return [prng.chance(0.85) ? 'root' : user, ...randomManagement(prng)];
}

function randomRange(prng: Prng): { key: string; range_end: string } {
  const [key, end] = prng.pick(['a', 'b', 'c', 'd', 'ac', 'bd', 'ce', 'ae', 'b\0']);
  return { key: b64(key!), range_end: b64(end ?? '') };
}

function randomUse(prng: Prng): [string, object] {
  const ID = prng.between(1, 3);
  const keys = {
    ...randomRange(prng),
    prev_kv: prng.chance(0.3),
    lease: prng.chance(0.4) ? ID : 0,
  };
  const op = { [prng.pick(['request_put', 'request_range', 'request_delete_range'])]: keys };
  const txn = {
    compare: prng.chance(0.5) ? [randomRange(prng)] : [],
    [prng.pick(['success', 'failure'])]: [op],
  };
  return prng.pick<[string, object]>([
    ['kv/put', keys],
    [`kv/${prng.pick(['put', 'range', 'deleterange'])}`, keys],
    ['kv/txn', prng.chance(0.5) ? txn : { success: [{ request_txn: txn }] }],
    ['watch', { create_request: keys }],
    [
      `lease/${prng.pick(['grant', 'grant', 'revoke', 'keepalive', 'timetolive', 'leases'])}`,
      { ID, TTL: 600, keys: prng.chance(0.5) },
    ],
    [
      prng.pick(['cluster/member/list', 'maintenance/alarm', 'maintenance/hash', 'auth/status']),
      {},
    ],
  ]);
}

function randomManagement(prng: Prng): [string, object] {
  // Ranges of permissions begin at different keys: etcd may keep one twice where two begin alike.
  const [key, range_end] = [...prng.pick(['ac', 'b', 'ce', 'd\0', 'ea'])].map(b64);
  const name = prng.pick(NAMES);
  const role = prng.pick(NAMES);
  const request = {
    name,
    user: name,
    role,
    password: 'secret',
    key,
    range_end,
    perm: { key, range_end, permType: prng.below(3) },
  };
  const alarm = {
    action: prng.chance(0.15) ? 'ACTIVATE' : 'DEACTIVATE',
    memberID: 1,
    alarm: 'NOSPACE',
  };
  if (prng.chance(0.1)) return ['maintenance/alarm', alarm];
  const building = ['role/grant', 'role/grant', 'user/grant', 'user/add', 'role/add', 'enable'];
  const others = ['user', 'role'].flatMap(kind =>
    ['get', 'list', 'delete', 'revoke'].map(verb => `${kind}/${verb}`),
  );
  return [
    `auth/${prng.pick(prng.chance(0.7) ? building : [...others, 'user/changepw', 'disable'])}`,
    request,
  ];
}
