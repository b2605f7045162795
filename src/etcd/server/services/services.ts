// Routes each gRPC method to its service, with the permission it requires when authentication is enabled.

import type { ClusterMonitor } from '../../../shared/health/monitor.ts';
import { type Method, methods } from '../../api/methods.ts';
import type {
  Handlers,
  MethodHandler,
  ServerCall,
  StreamCall,
  UnaryCall,
} from '../../grpc/calls.ts';
import { txnMessagesMax } from '../../kv/commands/validate.ts';
import { ACCOUNT_CHANGES, type AccountChange } from '../access/account-changes.ts';
import { type PermissionCheck, requires, txnPermissionCheck } from '../access/permission-checks.ts';
import type { Member } from '../member/member.ts';
import { alarm } from './alarm-service.ts';
import { AuthService } from './auth-service.ts';
import { ClusterService } from './cluster-service.ts';
import { declareMembers } from './declare-service.ts';
import { ElectionService } from './election-service.ts';
import { asyncHandler, type Handle, scheduled } from './handlers.ts';
import { HealthService } from './health-service.ts';
import { KvService } from './kv-service.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { LeaseService } from './lease-service.ts';
import { failIfNoLeader } from './linearizable-reads.ts';
import { LockService } from './lock-service.ts';
import { MaintenanceService } from './maintenance-service.ts';
import { afterCatchUp, permitted, whenCurrent } from './permitted.ts';
import { sendSnapshot } from './snapshot-stream.ts';
import { StoreService } from './store-service.ts';
import { downgrade, upgrade } from './upgrade-service.ts';
import { WatchService } from './watch-service.ts';

/** Used instead of a permission check for calls that are open to unauthenticated clients. */
const ANYBODY = null;

/**
 * These calls always need a leader. If the client sends `hasleader`, a member that lacks a leader refuses them without a wait, so
 * that the client can try another member. Services with calls that may be local check the header themselves.
 */
const NEED_LEADER: ReadonlySet<string> = new Set(
  [
    methods.store.openSession,
    methods.lease.grant,
    methods.lease.revoke,
    ...Object.values(methods.lock),
    ...Object.values(methods.election),
    ...Object.values(methods.auth).filter(
      method => method !== methods.auth.status && method !== methods.auth.authenticate,
    ),
  ].map(({ path }) => path),
);

export interface Services {
  readonly handlers: Handlers;
  readonly watch: WatchService;
  /** Ends the unbounded streams (watches and observers). Other calls in progress are still answered. */
  endStreams(): void;
  close(): void;
}

export function createServices(member: Member, monitor: ClusterMonitor): Services {
  const routes = new Routes(member);
  const watch = new WatchService(member);
  const election = new ElectionService(member);
  const health = new HealthService(member);
  const auth = new AuthService(member);
  const closing = [new LeaseKeeper(member), election, watch, health, auth];
  routeKeys(routes, member);
  routeLeases(routes, new LeaseService(member));
  routeLocks(routes, new LockService(member), election);
  routeMembers(routes, member);
  routeMaintenance(routes, member, monitor);
  routeAuth(routes, auth);
  routes.bidi(methods.watch.watch, call => watch.watch(call));
  routes.early.unary(methods.health.check, ANYBODY, health.check.bind(health));
  routes.early.stream(methods.health.watch, ANYBODY, health.watch.bind(health));
  return {
    handlers: routes.handlers,
    watch,
    endStreams() {
      watch.close();
      election.close();
    },
    close() {
      for (const service of closing) service.close();
    },
  };
}

class Routes {
  readonly handlers: Record<string, MethodHandler>;
  readonly #member: Member;
  readonly #isEarly: boolean;

  constructor(member: Member, handlers: Record<string, MethodHandler> = {}, isEarly = false) {
    this.#member = member;
    this.handlers = handlers;
    this.#isEarly = isEarly;
  }

  /** Routes that answer before the member has caught up. Their handlers check `member.barrier` themselves. */
  get early(): Routes {
    return new Routes(this.#member, this.handlers, true);
  }

  unary({ path }: Method, check: PermissionCheck | null, handle: Handle<UnaryCall>): void {
    this.handlers[path] = { kind: 'unary', handle: this.#admitted(path, check, handle) };
  }

  /** Registers an async handler. Only for infrequent calls, because promises cost allocations. */
  async(
    method: Method,
    check: PermissionCheck | null,
    handle: Handle<UnaryCall, Promise<void>>,
  ): void {
    this.unary(method, check, asyncHandler(this.#member, handle));
  }

  stream({ path }: Method, check: PermissionCheck | null, handle: Handle<StreamCall>): void {
    this.handlers[path] = { kind: 'serverStream', handle: this.#admitted(path, check, handle) };
  }

  /** Such a stream checks each of its messages, by permittedMessages(). */
  bidi({ path }: Method, handle: (call: StreamCall) => void): void {
    this.handlers[path] = { kind: 'bidi', handle };
  }

  #admitted<C extends ServerCall>(
    path: string,
    check: PermissionCheck | null,
    handle: Handle<C>,
  ): Handle<C> {
    const member = this.#member;
    const withLeader: Handle<C> = (call, message) => {
      if (!failIfNoLeader(member, call)) handle(call, message);
    };
    const served = NEED_LEADER.has(path) ? withLeader : handle;
    const checked = check === ANYBODY ? served : permitted(member, check, served);
    return scheduled(member, this.#isEarly ? checked : afterCatchUp(member, checked));
  }
}

function routeKeys(routes: Routes, member: Member): void {
  const kv = new KvService(member);
  const store = new StoreService(member, kv);
  routes.unary(methods.kv.range, requires.range, kv.range.bind(kv));
  routes.stream(methods.kv.rangeStream, requires.range, kv.rangeStream.bind(kv));
  routes.unary(methods.kv.put, requires.put, kv.put.bind(kv));
  routes.unary(methods.kv.deleteRange, requires.deleteRange, kv.deleteRange.bind(kv));
  routes.unary(
    methods.kv.txn,
    txnPermissionCheck(txnMessagesMax(member.config.maxTxnOps)),
    kv.txn.bind(kv),
  );
  routes.unary(methods.kv.compact, requires.root, kv.compact.bind(kv));
  routes.unary(methods.store.append, requires.append, store.append.bind(store));
  routes.async(methods.store.openSession, requires.user, store.openSession.bind(store));
}

function routeLeases(routes: Routes, lease: LeaseService): void {
  routes.unary(methods.lease.grant, requires.user, lease.grant.bind(lease));
  routes.unary(methods.lease.revoke, requires.lease, lease.revoke.bind(lease));
  routes.unary(methods.lease.timeToLive, requires.timeToLive, lease.timeToLive.bind(lease));
  routes.unary(methods.lease.leases, requires.user, lease.leases.bind(lease));
  routes.bidi(methods.lease.keepAlive, lease.keepAlive.bind(lease));
}

/** The writes of these calls are checked at apply time, as transactions of the caller. */
function routeLocks(routes: Routes, lock: LockService, election: ElectionService): void {
  routes.unary(methods.lock.lock, requires.line, lock.lock.bind(lock));
  routes.unary(methods.lock.unlock, requires.heldKey, lock.unlock.bind(lock));
  routes.unary(methods.election.campaign, requires.line, election.campaign.bind(election));
  routes.unary(methods.election.proclaim, requires.heldKey, election.proclaim.bind(election));
  routes.unary(methods.election.resign, requires.heldKey, election.resign.bind(election));
  routes.unary(methods.election.leader, requires.line, election.leader.bind(election));
  routes.stream(methods.election.observe, requires.line, election.observe.bind(election));
}

function routeMembers(routes: Routes, member: Member): void {
  const cluster = new ClusterService(member);
  const list = permitted<UnaryCall>(member, requires.user, cluster.memberList.bind(cluster));
  const listLater = afterCatchUp(member, list);
  // A member without any state lists the peers that it waits for, and `kontiki status` shows which are missing.
  routes.early.unary(methods.cluster.memberList, ANYBODY, (call, message) => {
    const hasNoState = member.membership.cluster === 0 || member.driver.lacksState;
    (hasNoState ? list : listLater)(call, message);
  });
  for (const name of ['memberAdd', 'memberRemove', 'memberUpdate', 'memberPromote'] as const)
    routes.unary(
      methods.cluster[name],
      requires.root,
      whenCurrent(member, cluster[name].bind(cluster)),
    );
  routes.unary(methods.members.declare, requires.root, declareMembers.bind(null, member));
}

function routeMaintenance(routes: Routes, member: Member, monitor: ClusterMonitor): void {
  const service = new MaintenanceService(member, monitor);
  for (const name of ['moveLeader', 'defragment', 'hash', 'hashKv'] as const)
    routes.unary(methods.maintenance[name], requires.root, service[name].bind(service));
  routes.early.unary(methods.maintenance.status, requires.user, service.status.bind(service));
  routes.async(methods.maintenance.alarm, requires.alarm, alarm.bind(null, member));
  routes.early.stream(methods.maintenance.snapshot, requires.root, sendSnapshot.bind(null, member));
  routes.unary(methods.maintenance.downgrade, requires.root, downgrade.bind(null, member));
  routes.unary(methods.upgrades.upgrade, requires.upgrade, upgrade.bind(null, member));
}

function routeAuth(routes: Routes, auth: AuthService): void {
  const route = (method: Method, change: AccountChange): void =>
    routes.async(method, requires.root, (call, message) => auth.change(call, change, message));
  route(methods.auth.enable, ACCOUNT_CHANGES.authEnable);
  route(methods.auth.disable, ACCOUNT_CHANGES.authDisable);
  for (const name of [
    'userDelete',
    'userGrantRole',
    'userRevokeRole',
    'roleAdd',
    'roleDelete',
    'roleGrantPermission',
    'roleRevokePermission',
  ] as const)
    route(methods.auth[name], ACCOUNT_CHANGES[name]);
  routes.async(methods.auth.status, ANYBODY, auth.status.bind(auth));
  routes.async(methods.auth.authenticate, ANYBODY, auth.authenticate.bind(auth));
  routes.async(methods.auth.userAdd, requires.root, auth.userAdd.bind(auth));
  routes.async(methods.auth.userChangePassword, requires.root, auth.userChangePassword.bind(auth));
  routes.unary(methods.auth.userGet, requires.ownUser, auth.userGet.bind(auth));
  routes.unary(methods.auth.roleGet, requires.ownRole, auth.roleGet.bind(auth));
  routes.unary(methods.auth.userList, requires.root, auth.userList.bind(auth));
  routes.unary(methods.auth.roleList, requires.root, auth.roleList.bind(auth));
}
