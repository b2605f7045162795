// Maps the JSON gateway's paths under /v3/ to gRPC methods.

import { type Method, methods } from '../../api/methods.ts';

export interface Route extends Method {
  /** Names of messages in schema.ts. */
  readonly request: string;
  readonly response: string;
}

const { kv, lease, cluster, maintenance, auth, lock, election } = methods;

/** Builds a route. `name` is the common prefix of the request and response message names. */
function to(
  method: Method,
  name: string = method.path.split('/')[2]!.replace(/^(User|Role)/, 'Auth$1'),
): Route {
  return { ...method, request: `${name}Request`, response: `${name}Response` };
}

export const ROUTES: ReadonlyMap<string, Route> = new Map(
  Object.entries({
    'kv/range': to(kv.range),
    'kv/put': to(kv.put),
    'kv/deleterange': to(kv.deleteRange),
    'kv/txn': to(kv.txn),
    'kv/compaction': to(kv.compact, 'Compaction'),
    watch: to(methods.watch.watch),
    'lease/grant': to(lease.grant),
    'lease/revoke': to(lease.revoke),
    'lease/keepalive': to(lease.keepAlive),
    'lease/timetolive': to(lease.timeToLive),
    'lease/leases': to(lease.leases),
    'kv/lease/revoke': to(lease.revoke),
    'kv/lease/timetolive': to(lease.timeToLive),
    'kv/lease/leases': to(lease.leases),
    'cluster/member/add': to(cluster.memberAdd),
    'cluster/member/remove': to(cluster.memberRemove),
    'cluster/member/update': to(cluster.memberUpdate),
    'cluster/member/list': to(cluster.memberList),
    'cluster/member/promote': to(cluster.memberPromote),
    'maintenance/alarm': to(maintenance.alarm),
    'maintenance/status': to(maintenance.status),
    'maintenance/defragment': to(maintenance.defragment),
    'maintenance/hash': to(maintenance.hash),
    'maintenance/hashkv': to(maintenance.hashKv),
    'maintenance/downgrade': to(maintenance.downgrade),
    'maintenance/snapshot': to(maintenance.snapshot),
    'maintenance/transfer-leadership': to(maintenance.moveLeader),
    'auth/enable': to(auth.enable),
    'auth/disable': to(auth.disable),
    'auth/status': to(auth.status),
    'auth/authenticate': to(auth.authenticate),
    'auth/user/add': to(auth.userAdd),
    'auth/user/get': to(auth.userGet),
    'auth/user/list': to(auth.userList),
    'auth/user/delete': to(auth.userDelete),
    'auth/user/changepw': to(auth.userChangePassword),
    'auth/user/grant': to(auth.userGrantRole),
    'auth/user/revoke': to(auth.userRevokeRole),
    'auth/role/add': to(auth.roleAdd),
    'auth/role/get': to(auth.roleGet),
    'auth/role/list': to(auth.roleList),
    'auth/role/delete': to(auth.roleDelete),
    'auth/role/grant': to(auth.roleGrantPermission),
    'auth/role/revoke': to(auth.roleRevokePermission),
    'lock/lock': to(lock.lock),
    'lock/unlock': to(lock.unlock),
    'election/campaign': to(election.campaign),
    'election/proclaim': to(election.proclaim),
    'election/leader': to(election.leader),
    'election/observe': to(election.observe, 'Leader'),
    'election/resign': to(election.resign),
  }),
);
