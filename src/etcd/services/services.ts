// Which method is answered by which service.

import { methods } from '../../api/methods.ts';
import type { Handlers, StreamCall, UnaryCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { authenticate, authStatus } from './auth-service.ts';
import { ClusterService } from './cluster-service.ts';
import { ElectionService } from './election-service.ts';
import { HealthService } from './health-service.ts';
import { inTurn } from './in-turn.ts';
import { KvService } from './kv-service.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { LeaseService } from './lease-service.ts';
import { LockService } from './lock-service.ts';
import { MaintenanceService } from './maintenance-service.ts';
import { sendSnapshot } from './snapshot-stream.ts';
import { StoreService } from './store-service.ts';
import { upgrade } from './upgrade-service.ts';
import { WatchService } from './watch-service.ts';

export interface Services {
  readonly handlers: Handlers;
  readonly watch: WatchService;
  /** Ends the calls that would go on for ever; those under way are still answered. */
  leave(): void;
  close(): void;
}

export function createServices(member: Member): Services {
  const kv = new KvService(member);
  const cluster = new ClusterService(member);
  const maintenance = new MaintenanceService(member);
  const health = new HealthService(member);
  const watch = new WatchService(member);
  const lease = new LeaseService(member);
  const leaseKeeper = new LeaseKeeper(member);
  const lock = new LockService(member);
  const election = new ElectionService(member);
  const unary = (handle: (call: UnaryCall, message: Uint8Array) => void) =>
    ({ kind: 'unary', handle: inTurn(member, handle) }) as const;
  const serverStream = (handle: (call: StreamCall, message: Uint8Array) => void) =>
    ({ kind: 'serverStream', handle: inTurn(member, handle) }) as const;
  const store = new StoreService(member, kv);
  return {
    handlers: {
      [methods.kv.range.path]: unary((call, message) => kv.range(call, message)),
      [methods.kv.rangeStream.path]: serverStream((call, message) => kv.rangeStream(call, message)),
      [methods.kv.put.path]: unary((call, message) => kv.put(call, message)),
      [methods.kv.deleteRange.path]: unary((call, message) => kv.deleteRange(call, message)),
      [methods.kv.txn.path]: unary((call, message) => kv.txn(call, message)),
      [methods.kv.compact.path]: unary((call, message) => kv.compact(call, message)),
      [methods.lease.grant.path]: unary((call, message) => lease.grant(call, message)),
      [methods.lease.revoke.path]: unary((call, message) => lease.revoke(call, message)),
      [methods.lease.timeToLive.path]: unary((call, message) => lease.timeToLive(call, message)),
      [methods.lease.leases.path]: unary(call => lease.leases(call)),
      [methods.lease.keepAlive.path]: { kind: 'bidi', handle: call => lease.keepAlive(call) },
      [methods.store.append.path]: unary((call, message) => store.append(call, message)),
      [methods.store.openSession.path]: unary(call => store.openSession(call)),
      [methods.upgrades.upgrade.path]: unary((call, message) => upgrade(member, call, message)),
      [methods.lock.lock.path]: unary((call, message) => lock.lock(call, message)),
      [methods.lock.unlock.path]: unary((call, message) => lock.unlock(call, message)),
      [methods.election.campaign.path]: unary((call, message) => election.campaign(call, message)),
      [methods.election.proclaim.path]: unary((call, message) => election.proclaim(call, message)),
      [methods.election.resign.path]: unary((call, message) => election.resign(call, message)),
      [methods.election.leader.path]: unary((call, message) => election.leader(call, message)),
      [methods.election.observe.path]: serverStream((call, message) =>
        election.observe(call, message),
      ),
      [methods.cluster.memberList.path]: unary((call, message) =>
        cluster.memberList(call, message),
      ),
      [methods.cluster.memberAdd.path]: unary((call, message) => cluster.memberAdd(call, message)),
      [methods.cluster.memberRemove.path]: unary((call, message) =>
        cluster.memberRemove(call, message),
      ),
      [methods.cluster.memberUpdate.path]: unary((call, message) =>
        cluster.memberUpdate(call, message),
      ),
      [methods.cluster.memberPromote.path]: unary((call, message) =>
        cluster.memberPromote(call, message),
      ),
      [methods.maintenance.moveLeader.path]: unary((call, message) =>
        maintenance.moveLeader(call, message),
      ),
      [methods.maintenance.status.path]: unary(call => maintenance.status(call)),
      [methods.maintenance.alarm.path]: unary((call, message) => maintenance.alarm(call, message)),
      [methods.maintenance.defragment.path]: unary(call => maintenance.defragment(call)),
      [methods.maintenance.hash.path]: unary(call => maintenance.hash(call)),
      [methods.maintenance.hashKv.path]: unary((call, message) =>
        maintenance.hashKv(call, message),
      ),
      [methods.maintenance.snapshot.path]: serverStream(call => sendSnapshot(member, call)),
      [methods.auth.authenticate.path]: unary(authenticate),
      [methods.auth.status.path]: unary(call => authStatus(member, call)),
      [methods.health.check.path]: unary((call, message) => health.check(call, message)),
      [methods.watch.watch.path]: { kind: 'bidi', handle: call => watch.watch(call) },
      [methods.health.watch.path]: serverStream((call, message) => health.watch(call, message)),
    },
    watch,
    leave() {
      watch.close();
      election.close();
    },
    close() {
      leaseKeeper.close();
      election.close();
      watch.close();
      health.close();
    },
  };
}
