// How a member identifies its callers by their tokens and certificates, without a server.

import { createSecretKey } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { etcdErrors, kontikiErrors } from '../../../src/etcd/api/errors.ts';
import type { ServerCall } from '../../../src/etcd/grpc/calls.ts';
import { CommandTag } from '../../../src/etcd/kv/commands/command.ts';
import { Callers, type CallersParts } from '../../../src/etcd/server/access/callers.ts';
import { requires } from '../../../src/etcd/server/access/permission-checks.ts';
import { SessionNames } from '../../../src/etcd/server/access/session-names.ts';
import { systemJwt } from '../../../src/etcd/server/access/system-jwt.ts';
import { simpleToken } from '../../../src/etcd/server/access/token-formats.ts';
import type { AuditLog } from '../../../src/etcd/server/audit/audit-log.ts';
import type { JwtKeys, ServerConfig } from '../../../src/etcd/server/config/config.ts';
import {
  CALLER_HEADER_TAG,
  decodeCallerHeader,
  NAME_BYTES_MAX,
} from '../../../src/etcd/server/formats/caller-header.ts';
import { put } from '../../support/kv-commands.ts';
import { GatedStore } from './gated-store.ts';

const TTL_MS = 300_000;
const KEY = createSecretKey(new Uint8Array(32).fill(1));
const JWT: JwtKeys = { algorithm: 'HS256', signingKey: KEY, verifyingKey: KEY };
const REQUEST = put('k').subarray(1);
const { invalidAuthToken, authOldRevision, permissionDenied, userEmpty } = etcdErrors;

class Member {
  /** A JWT also expires by the real clock. */
  wall = Date.UTC(2200, 0);
  readonly membership = { cluster: 5, committedVersion: () => this.committed };
  committed: { cluster: number; origin: object | null; predecessors?: object } = {
    cluster: 5,
    origin: null,
  };
  readonly callers: Callers;
  readonly store: GatedStore;

  constructor(
    store = new GatedStore().enabled(),
    config: Partial<ServerConfig> = {},
    jwt: JwtKeys | null = null,
  ) {
    this.store = store;
    this.callers = new Callers({
      ...store,
      host: { clock: { wall: () => this.wall }, jwt: systemJwt },
      config: {
        tokens: { jwt, ttlMs: TTL_MS },
        rootPasswordFile: null,
        clientCertAuth: false,
        ...config,
      },
      membership: this.membership,
    } as unknown as CallersParts);
  }

  signIn(user = 'app'): Promise<string> {
    return this.callers.tokens.issue({ user, signedAt: this.callers.accounts.settings.revision });
  }

  async callWith(token: string, connection = { commonName: '' }): Promise<ServerCall> {
    await this.callers.tokens.check(token);
    return callOf({ token }, connection);
  }

  /** The error of a put of `k`, or of another check of that request. */
  async errorOf(token: string, check: typeof requires.put = requires.put) {
    return this.callers.admit(await this.callWith(token), check, REQUEST);
  }
}

function callOf(headers: Record<string, string> = {}, connection = { commonName: '' }): ServerCall {
  const metadata = new Map(Object.entries(headers));
  return { metadata, connection, peer: 'client:1', state: null } as unknown as ServerCall;
}

const callerOf = (command: Uint8Array) =>
  command[0] === CALLER_HEADER_TAG ? decodeCallerHeader(command) : null;

describe.each([
  ['A simple token', null],
  ['A JWT', JWT],
])('%s', (_, jwt) => {
  const member = (store?: GatedStore) => new Member(store, {}, jwt);

  test('works on any member until it expires, and only as it was signed', async () => {
    const first = member();
    const token = await first.signIn();
    const early = member();
    const late = member();
    early.wall += TTL_MS - 1;
    late.wall += TTL_MS;
    expect(await early.errorOf(`Bearer ${token}`)).toBeNull();
    expect(await late.errorOf(token)).toBe(invalidAuthToken);
    expect(late.callers.tokens.lookUp(token)).toBeUndefined();
    const ofRoot = (await first.signIn('root')).split('.');
    const forged = [...ofRoot.slice(0, -1), token.split('.').at(-1)].join('.');
    for (const other of [forged, `${token}x`, '', 'a.b'])
      expect(await first.errorOf(other)).toBe(invalidAuthToken);
  });

  test(jwt ? 'ends at its time' : 'lives for its TTL after each use', async () => {
    const one = member();
    const token = await one.signIn();
    const errors = [];
    for (const ms of [TTL_MS - 1, 1, TTL_MS - 1, TTL_MS]) {
      one.wall += ms;
      errors.push(await one.errorOf(token));
    }
    const extended = jwt ? invalidAuthToken : null;
    expect(errors).toEqual([null, extended, extended, invalidAuthToken]);
  });

  test('is not remembered by a member that has no accounts yet', async () => {
    const empty = member(new GatedStore());
    const token = await member().signIn();
    await empty.callers.tokens.check(token);
    expect(empty.callers.tokens.lookUp(token)).toBeUndefined();
  });

  test.each([
    ['is being recovered', { cluster: 5, origin: null }],
    ['was recovered', { cluster: 6, origin: {}, predecessors: [] }],
  ])('is refused by a cluster that %s, whose own tokens work', async (_, committed) => {
    const one = member();
    const known = await one.signIn();
    const unknown = await one.signIn('root');
    expect(await one.errorOf(known)).toBeNull();
    one.membership.cluster = 6;
    one.committed = committed;
    for (const token of [known, unknown]) expect(await one.errorOf(token)).toBe(invalidAuthToken);
    expect(await one.errorOf(await one.signIn())).toBeNull();
  });

  test.each([
    [{ origin: null }, null],
    [{ origin: {} }, jwt && invalidAuthToken],
    [{ origin: null, predecessors: [] }, jwt && invalidAuthToken],
  ])('of another cluster with the same key, at one with %j, gets %j', async (past, error) => {
    const other = member();
    other.membership.cluster = 6;
    other.committed = { cluster: 6, ...past };
    expect(await other.errorOf(await member().signIn())).toBe(error);
  });
});

test('a simple token ends with its secret, and none is valid without a secret', async () => {
  const member = new Member();
  const token = await member.signIn();
  expect(await member.errorOf(token)).toBeNull();
  member.store.must('authDisable');
  member.store.must('authEnable');
  member.membership.cluster = 6;
  const payload = { username: 'root', revision: 99, exp: 2 ** 40 };
  for (const key of ['', ' 6'])
    expect(await member.errorOf(simpleToken(payload, key))).toBe(invalidAuthToken);
  member.membership.cluster = 5;
  member.store.storeSecret(2);
  expect(await member.errorOf(token)).toBe(invalidAuthToken);
});

describe('A JWT', () => {
  const signed = (claims: object) => systemJwt.sign(claims as never, 'HS256', KEY);

  test('from before a change of accounts serves only calls without keys', async () => {
    const member = new Member(undefined, {}, JWT);
    const token = await member.signIn();
    member.store.must('roleAdd', { name: 'other' });
    expect(await member.errorOf(token)).toBe(authOldRevision);
    expect(await member.errorOf(token, requires.user)).toBeNull();
    const { tokens } = member.callers;
    expect(tokens.refusalOf(tokens.lookUp(token)!)).toBe(authOldRevision);
    expect([true, false].map(keys => member.callers.rightsOfClient('', token, keys)?.user)).toEqual(
      [undefined, 'app'],
    );
  });

  test('of a restored user serves nothing if it is older than this process', async () => {
    const member = new Member(undefined, {}, JWT);
    const { accounts } = member.callers;
    const user = accounts.user('app');
    for (const one of [null, user]) accounts.putUser('app', one);
    const errorAt = async (revision: number) =>
      member.errorOf(await signed({ username: 'app', revision }), requires.user);
    expect(await errorAt(7)).toBe(authOldRevision);
    accounts.bumpRevision();
    expect([await errorAt(7), await errorAt(8)]).toEqual([authOldRevision, null]);
  });

  test.each([
    [{ username: 'app', revision: 8.5 }, 8],
    [{ username: 'app', revision: 1 }, 1],
    [{ username: 'app', revision: 1e30 }, Number.MAX_SAFE_INTEGER],
    [{ username: 'app', revision: 0.5 }, undefined],
    [{ username: 'app', revision: '8' }, undefined],
    [{ username: 1, revision: 8 }, undefined],
    [{ username: 'app', revision: 8, padding: 'x'.repeat(13_000) }, undefined],
  ])('of another program, number %#, has the revision that it names', async (claims, signedAt) => {
    const member = new Member(undefined, {}, JWT);
    member.committed.origin = {};
    const token = await signed(claims);
    await member.callers.tokens.check(token);
    expect(member.callers.tokens.lookUp(token)?.signedAt).toBe(signedAt);
  });

  test('is verified once for all calls that bring it, and a refused one again later', async () => {
    const member = new Member(undefined, {}, JWT);
    const token = await member.signIn();
    const verify = vi.spyOn(systemJwt, 'verify');
    await Promise.all([member.errorOf(token), member.errorOf(token)]);
    for (const one of [token, 'wrong', 'wrong']) await member.errorOf(one);
    expect(verify.mock.calls.map(([one]) => one)).toEqual([token, 'wrong', 'wrong']);
  });

  test('is not issued without the signing key', async () => {
    const member = new Member(undefined, {}, { ...JWT, signingKey: null });
    await expect(member.signIn()).rejects.toThrow(kontikiErrors.verifiesOnly.text);
  });
});

describe('A caller', () => {
  const admit = ({ callers }: Member, call: ServerCall) =>
    callers.admit(call, requires.put, REQUEST);

  test('is named by its certificate only if that is configured, and it brings no token', async () => {
    const plain = new Member();
    const member = new Member(undefined, { clientCertAuth: true });
    const withName = (commonName: string) => callOf({}, { commonName });
    expect(admit(plain, withName('app'))).toBe(userEmpty);
    const names = ['app', 'n'.repeat(NAME_BYTES_MAX), 'n'.repeat(NAME_BYTES_MAX + 1)];
    expect(names.map(name => admit(member, withName(name)))).toEqual([
      null,
      permissionDenied,
      userEmpty,
    ]);
    const token = await member.signIn();
    const call = await member.callWith(token, { commonName: 'root' });
    expect(member.callers.admit(call, requires.root, REQUEST)).toBe(permissionDenied);
    expect(call.state).toBeNull();
    const userOf = (given?: string) => member.callers.rightsOfClient('root', given, true)?.user;
    expect([userOf(), userOf(token), userOf('wrong')]).toEqual(['root', 'app', undefined]);
  });

  test('is identified anew when its connection brings another token, or one that is verified later', async () => {
    const member = new Member();
    const app = await member.signIn();
    const root = await member.signIn('root');
    const connection = { commonName: '' };
    const errorOf = (headers: Record<string, string>) =>
      member.callers.admit(callOf(headers, connection), requires.root, REQUEST);
    expect(errorOf({ token: root })).toBe(invalidAuthToken);
    for (const token of [app, root]) await member.callers.tokens.check(token);
    const calls = [{ token: root }, { authorization: root }, { token: app }, {}, { token: root }];
    expect(calls.map(one => errorOf(one as never))).toEqual([
      null,
      null,
      permissionDenied,
      userEmpty,
      null,
    ]);
    const lookUp = vi.spyOn(member.callers.tokens, 'lookUp');
    errorOf({ token: root });
    expect(lookUp).not.toHaveBeenCalled();
  });

  test('is authorized again after a wait, and may sign in again if that would help', async () => {
    const member = new Member();
    const { callers, store } = member;
    const token = await member.signIn();
    const unadmitted = callOf();
    const call = await member.callWith(token);
    expect([admit(member, call), callers.reauthorize(call)]).toEqual([null, null]);
    expect(callers.reauthorize(unadmitted)).toBe(kontikiErrors.permissionsBegan);
    expect(callers.mayRetryAfterSignIn(unadmitted)).toBe(true);
    store.must('userChangePassword', { name: 'app' });
    expect([callers.reauthorize(call), callers.mayRetryAfterSignIn(call)]).toEqual([
      invalidAuthToken,
      true,
    ]);
    expect(callers.rightsOfClient('', token, true)).toBeNull();
    store.must('roleDelete', { role: 'app' });
    expect(callers.mayRetryAfterSignIn(call)).toBe(false);
    store.must('authDisable');
    expect([callers.reauthorize(call), callers.rightsOf(call), callers.sessionsOf(call)]).toEqual([
      null,
      null,
      null,
    ]);
  });

  test('is refused while the required authentication is off', () => {
    const config = { rootPasswordFile: 'file', clientCertAuth: true };
    const member = new Member(new GatedStore(), config);
    const { callers } = member;
    const call = callOf({}, { commonName: 'root' });
    expect([admit(member, call), callers.reauthorize(call)]).toEqual([
      kontikiErrors.awaitsAuth,
      kontikiErrors.awaitsAuth,
    ]);
    expect([callers.isAuthEnabled, callers.rightsOfClient('root', undefined, true)]).toEqual([
      true,
      null,
    ]);
    expect(admit(new Member(new GatedStore()), call)).toBeNull();
    member.store.enabled();
    expect([callers.awaitsAuth, admit(member, call)]).toEqual([false, null]);
  });

  test('is named in its commands, unless its token was never admitted', async () => {
    const member = new Member();
    const { callers } = member;
    const call = await member.callWith(await member.signIn());
    const header = { user: 'app', signedAt: 8, address: 'client:1', isMember: false };
    expect(callerOf(callers.command(call, CommandTag.PUT, REQUEST))).toEqual({
      ...header,
      user: '',
      signedAt: 0,
    });
    admit(member, call);
    const command = callers.command(call, CommandTag.PUT, REQUEST);
    expect([callerOf(command), command.subarray(-put('k').length)]).toEqual([header, put('k')]);
    const undo = callers.undoCommand(call, CommandTag.PUT, REQUEST);
    expect([callerOf(undo), undo.subarray(-put('k').length)]).toEqual([
      { ...header, isMember: true },
      put('k'),
    ]);
    expect(callers.rightsOf(call)?.user).toBe('app');
  });

  test.each([false, true])(
    'without authentication has a header only if it is audited (%s)',
    isAudited => {
      const recordCall = vi.fn();
      const member = new Member(
        new GatedStore(isAudited ? ({ recordCall } as unknown as AuditLog) : null),
      );
      const { callers } = member;
      const call = callOf();
      const commands = [
        callers.command(call, CommandTag.PUT, REQUEST),
        callers.undoCommand(call, CommandTag.PUT, REQUEST),
        callers.ownCommand(CommandTag.PUT, REQUEST),
      ];
      const ofCall = isAudited ? false : undefined;
      expect(commands.map(one => callerOf(one)?.isMember)).toEqual([ofCall, ofCall, true]);
      for (const one of commands) expect(one.subarray(-put('k').length)).toEqual(put('k'));
      callers.audit(call, 'snapshot', { bytes: 3 });
      const line = [{ address: 'client:1' }, { op: 'snapshot', revision: 1, bytes: 3 }];
      expect(recordCall.mock.calls).toMatchObject(isAudited ? [line] : []);
    },
  );

  test('has names for its sessions that mean nothing to another user, or under another secret', async () => {
    const member = new Member(undefined, { clientCertAuth: true });
    const [app, root] = ['app', 'root'].map(commonName => callOf({}, { commonName }));
    const names = member.callers.sessionsOf(app!)!;
    expect(member.callers.sessionsOf(app!)).toBe(names);
    const sessions = [1, 2, 2 ** 26, 2 ** 52 - 1];
    for (const _ of [1, 2])
      expect(sessions.map(one => names.sessionOf(names.nameOf(one)))).toEqual(sessions);
    const name = names.nameOf(1);
    // Clients keep names while members of different releases answer them.
    expect(name).toMatchInlineSnapshot(`4514795455975974`);
    expect(names.sessionOf(2 ** 52 - 1)).toBe(0);
    expect(names.nameOf(names.sessionOf(2 ** 52))).toBe(2 ** 52);
    expect(member.callers.sessionsOf(root!)!.sessionOf(name)).not.toBe(1);
    expect(new SessionNames({ secret: '', user: 'app' }).sessionOf(name)).toBe(0);
    member.callers.accounts.set({ secret: 'other' });
    expect(member.callers.sessionsOf(app!)!.sessionOf(name)).not.toBe(1);
  });
});
