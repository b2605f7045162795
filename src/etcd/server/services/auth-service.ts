// The Auth service: signing in, and users and roles. Passwords are hashed here, so the log never has one.

import { base64Of } from '../../../core/base/base64.ts';
import type { AuthUserChangePasswordRequest } from '../../api/auth.ts';
import * as userCodec from '../../api/auth-codec.ts';
import * as roleCodec from '../../api/auth-roles-codec.ts';
import { EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { type Encode, toBytes } from '../../api/proto-writer.ts';
import type { UnaryCall } from '../../grpc/calls.ts';
import { ACCOUNT_CHANGES, type AccountChange } from '../access/account-changes.ts';
import type { Accounts } from '../access/accounts.ts';
import { Passwords } from '../access/passwords.ts';
import { EVERYTHING, ROOT } from '../access/rights.ts';
import { passwordIn } from '../access/root-password.ts';
import type { Claims } from '../access/tokens.ts';
import type { Member } from '../member/member.ts';
import { encodeNothing, refuse } from '../member/replies.ts';
import { caughtUp, readLinearizable } from './linearizable-reads.ts';
import { commitAccessCommand } from './log-requests.ts';

const SECRET_BYTES = 32;
const FILE_CHARS_MAX = 4096;

export class AuthService {
  readonly #member: Member;
  readonly #passwords: Passwords;

  constructor(member: Member) {
    this.#member = member;
    this.#passwords = new Passwords(member.host, member.config.bcryptCost);
  }

  async status(call: UnaryCall): Promise<void> {
    await caughtUp(this.#member);
    const { isOn: enabled, revision: authRevision } = this.#accounts.settings;
    this.#send(call, userCodec.encodeAuthStatusResponse, { header: null, enabled, authRevision });
  }

  /** Authenticates a user. Works without a leader, because that is when an operator most needs status and snapshots. */
  async authenticate(call: UnaryCall, message: Uint8Array): Promise<void> {
    const claims = await this.#checkPassword(call, message);
    const { config, driver } = this.#member;
    if (config.tokens.jwt === null || driver.leader !== 0) await ensureSecret(this.#member);
    if (!this.#accounts.settings.isOn) throw new EtcdError(etcdErrors.authNotEnabled);
    const token = await this.#member.callers.tokens.issue(claims);
    this.#send(call, userCodec.encodeAuthenticateResponse, { header: null, token });
  }

  async change(
    call: UnaryCall,
    { tag, describe }: AccountChange,
    request: Uint8Array,
  ): Promise<void> {
    describe(request);
    if (tag === ACCOUNT_CHANGES.authDisable.tag && this.#member.config.rootPasswordFile !== null)
      throw new EtcdError(kontikiErrors.authRequired);
    await commitAccessCommand(this.#member, this.#member.callers.command(call, tag, request));
    await ensureSecret(this.#member);
    this.#send(call, encodeNothing, null);
  }

  async userAdd(call: UnaryCall, message: Uint8Array): Promise<void> {
    const asked = userCodec.decodeAuthUserAddRequest(message);
    const request = asked.options?.noPassword
      ? { ...asked, password: '', hashedPassword: '' }
      : await this.#hashed(call, asked);
    await this.change(
      call,
      ACCOUNT_CHANGES.userAdd,
      toBytes(userCodec.encodeAuthUserAddRequest, request),
    );
  }

  /** As in etcd, a change to an empty password leaves the user without one. */
  async userChangePassword(call: UnaryCall, message: Uint8Array): Promise<void> {
    const asked = userCodec.decodeAuthUserChangePasswordRequest(message);
    const request = asked.password === '' ? asked : await this.#hashed(call, asked);
    await this.change(
      call,
      ACCOUNT_CHANGES.userChangePassword,
      toBytes(userCodec.encodeAuthUserChangePasswordRequest, request),
    );
  }

  userGet(call: UnaryCall, message: Uint8Array): void {
    const { name } = userCodec.decodeAuthUserGetRequest(message);
    readLinearizable(this.#member, call, () => {
      const user = this.#accounts.user(name);
      if (user === null) return refuse(call, etcdErrors.userNotFound);
      this.#send(call, userCodec.encodeAuthUserGetResponse, { header: null, roles: user.roles });
    });
  }

  roleGet(call: UnaryCall, message: Uint8Array): void {
    const { role: name } = roleCodec.decodeAuthRoleGetRequest(message);
    readLinearizable(this.#member, call, () => {
      const role = this.#accounts.role(name);
      if (role === null) return refuse(call, etcdErrors.roleNotFound);
      const perm = name === ROOT ? [EVERYTHING] : role.keyPermission;
      this.#send(call, roleCodec.encodeAuthRoleGetResponse, { header: null, perm });
    });
  }

  userList(call: UnaryCall): void {
    readLinearizable(this.#member, call, () => {
      const users = this.#accounts.userNames();
      this.#send(call, userCodec.encodeAuthUserListResponse, { header: null, users });
    });
  }

  roleList(call: UnaryCall): void {
    readLinearizable(this.#member, call, () => {
      const roles = this.#accounts.roleNames();
      this.#send(call, roleCodec.encodeAuthRoleListResponse, { header: null, roles });
    });
  }

  close(): void {
    this.#passwords.close();
  }

  get #accounts(): Accounts {
    if (this.#member.kv.isClosed) throw new EtcdError(etcdErrors.stopped);
    // A client that is told that authentication is off would continue without a token.
    if (this.#member.callers.awaitsAuth) throw new EtcdError(kontikiErrors.awaitsAuth);
    return this.#member.callers.accounts;
  }

  /**
   * The claims carry the auth revision from before the check, so a concurrent password change invalidates the token.
   */
  async #checkPassword(call: UnaryCall, message: Uint8Array): Promise<Claims> {
    const { name, password } = userCodec.decodeAuthenticateRequest(message);
    await caughtUp(this.#member);
    const { isOn, revision } = this.#accounts.settings;
    // Clients configured with a user recognize this exact error and continue without a token.
    if (!isOn) throw new EtcdError(etcdErrors.authNotEnabled);
    const user = this.#accounts.user(name);
    const hash = user?.options?.noPassword ? undefined : user?.password;
    // A client may send the whole password file, as Kubernetes puts a Secret with its line break into a variable.
    const mayBeFile =
      name === ROOT &&
      this.#member.config.rootPasswordFile !== null &&
      password.length <= FILE_CHARS_MAX;
    for (const candidate of new Set([mayBeFile ? passwordIn(password) : password, password]))
      if (await this.#passwords.matches(call, candidate, hash))
        return { user: name, signedAt: revision };
    // Do not log an unknown name: it may be a password typed into the wrong field.
    this.#member.logger.warn('a sign-in was refused', { user: user && name, remote: call.peer });
    throw new EtcdError(etcdErrors.authFailed);
  }

  async #hashed<T extends AuthUserChangePasswordRequest>(call: UnaryCall, request: T): Promise<T> {
    if (request.password === '' && request.hashedPassword !== '') return request;
    const hash = await this.#passwords.hash(call, request.password);
    return { ...request, password: '', hashedPassword: base64Of(hash) };
  }

  #send<T>(call: UnaryCall, encode: Encode<T>, body: T): void {
    this.#member.replies.send(call, this.#member.kv.store.revision, encode, body);
  }
}

/**
 * Proposes a token secret if there is none, as after enabling authentication or a restore. The proposer generates it,
 * because applying a command must be deterministic.
 */
export async function ensureSecret(member: Member): Promise<void> {
  const { isOn, secret } = member.callers.accounts.settings;
  if (!isOn || secret !== '') return;
  await commitAccessCommand(
    member,
    member.callers.ownCommand(
      ACCOUNT_CHANGES.tokenSecret.tag,
      member.host.randomBytes(SECRET_BYTES),
    ),
  );
}
