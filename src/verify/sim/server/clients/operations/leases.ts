// The life of a lease: it is granted, gets a key, is kept alive and inspected, and is revoked or left to expire.

import { textOf } from '../../../../../core/base/bytes.ts';
import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
} from '../../../../../etcd/api/lease-codec.ts';
import { methods } from '../../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import { calls } from '../../../../../etcd/client/rpc/calls.ts';
import { CommandTag } from '../../../../../etcd/kv/commands/command-tag.ts';
import type { Caller } from '../caller.ts';
import { ANY_USER, isAllowed, onKeys, onLease, type Requirement } from '../model/permissions.ts';
import type { State } from '../model/state.ts';
import { drawPut, USERS } from './keys.ts';
import { put, write } from './writes.ts';

export async function lease(caller: Caller): Promise<void> {
  const { random } = caller;
  const id = await grant(caller, random.pick([0n, BigInt(caller.number)]));
  if (id === null) return;
  await put(caller, { ...drawPut(caller), lease: id });
  caller.failOver();
  if (random.chance(0.2)) caller.actAs(random.pick(USERS));
  await keepAlive(caller, id);
  await (random.chance(0.7) ? timeToLive(caller, id) : list(caller));
  if (random.chance(0.5)) await revoke(caller, id);
}

export async function grant(caller: Caller, wanted: bigint): Promise<bigint | null> {
  const request = { id: wanted, ttl: caller.random.between(1, 4) };
  const { response, oracle } = await caller.ask(calls.grant, request, ANY_USER);
  if (response === null) return null;
  const { id, ttl } = response;
  oracle.checkSomeState(
    'A-32',
    ({ leases }) => ttl >= request.ttl && leases.get(Number(id)) === ttl,
    `lease ${id} was not granted for ${ttl} s`,
  );
  oracle.model?.promiseLease(id, oracle.startedAtMs + 1000 * ttl);
  return id;
}

export function revoke(caller: Caller, id: bigint): Promise<void> {
  return write(caller, {
    method: calls.revoke,
    tag: CommandTag.LEASE_REVOKE,
    request: { id },
    requirement: onLease('write', id),
  });
}

async function keepAlive(caller: Caller, id: bigint): Promise<void> {
  const { random, context } = caller;
  const request = toBytes(encodeLeaseKeepAliveRequest, { id });
  const { call, oracle, ended } = caller.stream(methods.lease.keepAlive, request, {
    isLocal: true,
  });
  const sentAtMs = [context.world.nowMs];
  call.onMessage = message => {
    const { ttl } = decodeLeaseKeepAliveResponse(message);
    const atMs = sentAtMs.shift()!;
    oracle.checkAccess(onLease('write', id));
    if (ttl === 0 || oracle.model === null) return;
    oracle.checkSomeState(
      'A-32',
      ({ leases }) => leases.get(Number(id)) === ttl,
      `renewed lease ${id}, which has ended`,
    );
    oracle.model.promiseLease(id, atMs + 1000 * ttl);
  };
  for (let left = random.below(3); left > 0; left--) {
    await context.sleep(random.between(0, 2400));
    sentAtMs.push(context.world.nowMs);
    call.send(request);
  }
  call.halfClose();
  await ended;
}

async function timeToLive(caller: Caller, id: bigint): Promise<void> {
  const keys = caller.random.chance(0.7);
  const { response, oracle } = await caller.ask(calls.timeToLive, { id, keys }, ANY_USER, {
    mayBeDenied: keys,
  });
  if (response === null) return;
  for (const key of response.keys) oracle.checkPermission(onKeys('read', { key }));
  const { ttl, grantedTtl } = response;
  oracle.checkSomeState(
    'A-32',
    ({ leases }) =>
      (leases.get(Number(id)) ?? 0) === grantedTtl &&
      ttl <= grantedTtl &&
      ttl < 0 === (grantedTtl === 0),
    `lease ${id} does not have ${ttl} of ${grantedTtl} s`,
  );
  // The server leaves out keys that the caller has just lost the right to read.
  const hasKeys = (state: State): boolean =>
    state.kv.kvs
      .filter(kv => keys && kv.lease === Number(id))
      .map(kv => kv.key)
      .join() === response.keys.map(textOf).join() ||
    (state.accounts.isOn && !isAllowed(state, caller.token?.user ?? '', onLease('read', id)));
  oracle.checkSomeState('A-32', hasKeys, `the keys of lease ${id} are wrong`);
}

async function list(caller: Caller): Promise<void> {
  const readsAll: Requirement = (state, user) =>
    [...state.leases.keys()].every(id => onLease('read', id)(state, user));
  const { response, oracle } = await caller.ask(calls.leases, {}, readsAll);
  if (response === null) return;
  const ids = response.leases.map(({ id }) => Number(id));
  oracle.checkSomeState(
    'A-32',
    ({ leases }) => leases.size === ids.length && ids.every(id => leases.has(id)),
    'the list of leases is wrong',
  );
}
