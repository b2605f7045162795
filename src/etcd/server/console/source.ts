// The console's calls on a server. Each call identifies its caller, because the page itself needs no sign-in.

import type {
  KeyPage,
  LeaseRow,
  Listing,
  LockRow,
  Reads,
  Session,
} from '../../../shared/console/api.ts';
import { ApiError, type ConsoleSource } from '../../../shared/console/source.ts';
import type { ClusterMonitor } from '../../../shared/health/monitor.ts';
import { isMetadataValue } from '../../grpc/metadata.ts';
import type { HttpExchange } from '../../grpc/server/http-call.ts';
import type { GrpcServer } from '../../grpc/server/server.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { type Rights, ROOT, rightsFrom } from '../access/rights.ts';
import type { Member } from '../member/member.ts';
import { type ActionScope, deleteKey, putKey, signIn } from './actions.ts';
import { listKeys, type ReadScope, readChanges, readCurrent, readHistory } from './key-reads.ts';
import { listLeases, listLocks, type Rows } from './lease-reads.ts';
import {
  checkReadable,
  confirmWithQuorum,
  type Reuse,
  runScan,
  type Scan,
  ScanCache,
} from './store-reader.ts';

/** After this time a read is answered from the member's own state, and marked as stale. */
const QUORUM_WAIT_MS = 750;
/** Reads share a confirmation for this long, because a round to the followers costs more than the read itself. */
const CONFIRMED_MS = 1000;
/** The rights of every caller while authentication is off. */
const UNRESTRICTED = rightsFrom({ user: '', roles: [ROOT], since: 0 }, []);
const READS: readonly (keyof Reads)[] = [
  'session',
  'cluster',
  'locks',
  'keys',
  'key',
  'key-history',
  'changes',
  'leases',
];

type Caller = Pick<ActionScope, 'client' | 'token'>;

export class ServerSource {
  readonly #member: Member;
  readonly #grpc: GrpcServer;
  readonly #monitor: ClusterMonitor;
  readonly #keys: ScanCache<Omit<KeyPage, 'isStale'>>;
  readonly #locks: ScanCache<Rows<LockRow>>;
  readonly #leases: ScanCache<Rows<LeaseRow>>;
  #confirmedAt = Number.NEGATIVE_INFINITY;

  constructor(member: Member, grpc: GrpcServer, monitor: ClusterMonitor) {
    this.#member = member;
    this.#grpc = grpc;
    this.#monitor = monitor;
    this.#keys = new ScanCache(member);
    this.#locks = new ScanCache(member);
    this.#leases = new ScanCache(member);
  }

  callsOf({ connection: client, metadata }: HttpExchange): ConsoleSource {
    const token = metadata.get('authorization') || undefined;
    if (token !== undefined && !isMetadataValue(token))
      throw new ApiError('BAD_REQUEST', 'The Authorization header is malformed.');
    const caller = { member: this.#member, grpc: this.#grpc, client, token };
    return {
      canAct: this.#canAct,
      reads: this.#readsOf(caller),
      actions: {
        'sign-in': args => signIn(caller, args),
        put: args => this.#authenticate(caller, true).then(() => putKey(caller, args)),
        delete: args => this.#authenticate(caller, true).then(() => deleteKey(caller, args)),
      },
    };
  }

  get #canAct(): boolean {
    return this.#member.config.ui === 'actions';
  }

  #readsOf(caller: Caller): ConsoleSource['reads'] {
    return {
      session: () => this.#session(caller),
      cluster: async () => {
        await this.#authenticate(caller, false);
        return this.#monitor.report();
      },
      locks: () => this.#listing(caller, this.#locks, EMPTY, listLocks),
      leases: () => this.#listing(caller, this.#leases, null, listLeases),
      keys: async args => {
        const { prefix, after, flat: isFlat = false } = args;
        const { scope, isStale } = await this.#beginRead(caller);
        const query = { prefix: bytesOf(prefix), after: after ? bytesOf(after) : null, isFlat };
        const reuse = { prefix: query.prefix, ifExpensive: false };
        return {
          ...(await this.#keys.get(scope.rights, args, reuse, () => listKeys(scope, query))),
          isStale,
        };
      },
      key: async ({ key }) => {
        const { scope, isStale } = await this.#beginRead(caller);
        checkReadable(this.#member);
        return { current: readCurrent(scope, bytesOf(key)), isStale };
      },
      'key-history': async ({ key, before }) => {
        const { scope } = await this.#beginRead(caller);
        return this.#run(readHistory(scope, bytesOf(key), before));
      },
      changes: async ({ prefix, cursor }) => {
        // Behind a load balancer, the cursor may come from a member that is further ahead.
        if ((cursor ?? 0) > this.#member.kv.store.revision)
          this.#confirmedAt = Number.NEGATIVE_INFINITY;
        const { scope, isStale } = await this.#beginRead(caller);
        const { revision } = scope.kv.store;
        if (cursor === undefined || (isStale && cursor > revision))
          return { rows: [], cursor: cursor ?? revision, hasGap: false };
        return this.#run(readChanges(scope, bytesOf(prefix), cursor));
      },
    };
  }

  async #session(caller: Caller): Promise<Session> {
    const rights = await this.#rightsOf(caller, true);
    return {
      schema: 'kontiki.console/1',
      kind: 'server',
      member: this.#member.config.name,
      reads: READS,
      canAct: this.#canAct,
      needsSignIn: rights === null,
      user: rights?.user || null,
      ...(rights !== null && { otherConsoles: this.#otherConsoles() }),
    };
  }

  #otherConsoles(): NonNullable<Session['otherConsoles']> {
    const { id, members, membership } = this.#member;
    return [...membership.newestVersion().members.keys()].flatMap(other => {
      const url = members.get(other)?.clientUrls.find(one => /^https?:\/\//.test(one));
      if (other === id || url === undefined) return [];
      return { member: members.nameOf(other), url: `${url.replace(/\/+$/, '')}/ui` };
    });
  }

  async #listing<Row>(
    caller: Caller,
    cache: ScanCache<Rows<Row>>,
    prefix: Reuse['prefix'],
    list: (scope: ReadScope) => Scan<Rows<Row>>,
  ): Promise<Listing<Row>> {
    const { scope, isStale } = await this.#beginRead(caller);
    return {
      ...(await cache.get(scope.rights, {}, { prefix, ifExpensive: true }, () => list(scope))),
      isStale,
      now: Date.now(),
    };
  }

  async #run<Result>(scan: Scan<Result>): Promise<Result> {
    return (await runScan(this.#member, scan)).result;
  }

  /** Resolves to whether this member has everything that was committed a second ago. */
  async #isCurrent(): Promise<boolean> {
    const askedAt = performance.now();
    if (askedAt - this.#confirmedAt < CONFIRMED_MS && this.#member.driver.leader !== 0) return true;
    const isConfirmed = await confirmWithQuorum(this.#member, QUORUM_WAIT_MS);
    if (isConfirmed) this.#confirmedAt = askedAt;
    return isConfirmed;
  }

  /** Identifies the caller after catching up, so that a permission revoked through another member is respected. */
  async #beginRead(caller: Caller): Promise<{ scope: ReadScope; isStale: boolean }> {
    const isStale = !(await this.#isCurrent());
    checkReadable(this.#member);
    const rights = await this.#authenticate(caller, true);
    return { scope: { kv: this.#member.kv, rights }, isStale };
  }

  async #authenticate(caller: Caller, namesKeys: boolean): Promise<Rights> {
    const rights = await this.#rightsOf(caller, namesKeys);
    if (rights === null)
      throw new ApiError('SIGN_IN_REQUIRED', 'Sign in with your name and password.');
    return rights;
  }

  /** Catches up before it refuses a token, which another member may just have issued. */
  async #rightsOf(caller: Caller, namesKeys: boolean): Promise<Rights | null> {
    const rights = await this.#localRightsOf(caller, namesKeys);
    if (rights !== null || caller.token === undefined) return rights;
    await confirmWithQuorum(this.#member, QUORUM_WAIT_MS);
    return this.#localRightsOf(caller, namesKeys);
  }

  async #localRightsOf({ client, token }: Caller, namesKeys: boolean): Promise<Rights | null> {
    const { callers, kv } = this.#member;
    if (token !== undefined && callers.isAuthEnabled) await callers.tokens.check(token);
    if (kv.isClosed) throw new ApiError('UNAVAILABLE', 'This member is stopping.');
    if (!callers.isAuthEnabled) return UNRESTRICTED;
    return callers.rightsOfClient(client.commonName, token, namesKeys);
  }
}

function bytesOf(base64: string): Uint8Array {
  return Buffer.from(base64, 'base64');
}
