// Encodes and verifies simple tokens and JWTs. A simple token is short, because a client may send it with every call:
//
//     user (base64url) . revision (base 36) . expiry in seconds (base 36) . 132 bits of their HMAC-SHA256

import { base64UrlOf, bytesOfBase64 } from '../../../core/base/base64.ts';
import { textOf } from '../../../core/base/bytes.ts';
import { createHmac, timingSafeEqual } from '../../../core/base/hashes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { EtcdError, kontikiErrors } from '../../api/errors.ts';
import type { JwtKeys } from '../config/config.ts';

const SIGNATURE_CHARS = 22;

/** A token's claims, named as in etcd's JWTs. */
export type Payload = {
  readonly username: string;
  readonly revision: number;
  readonly exp: number;
  /** See epochOf(). Absent from simple tokens, and from the JWTs of 0.4 and of other programs. */
  readonly kontiki_epoch?: unknown;
};

export interface JwtCodec {
  sign(payload: Payload, algorithm: string, key: object): Promise<string>;
  /** Resolves to the claims, or to null for a token that is invalid or has expired. */
  verify(
    token: string,
    algorithm: string,
    key: object,
  ): Promise<{ readonly exp?: number; readonly [claim: string]: unknown } | null>;
}

/**
 * The claim that binds a JWT to this cluster. A JWT's key outlives the cluster, but this claim does not: a restore changes
 * the secret, and a recovery the id.
 */
export function epochOf(cluster: number, secret: string): string {
  return sign(`cluster ${cluster}`, secret);
}

function sign(text: string, secret: string): string {
  return base64UrlOf(createHmac('sha256', secret).update(text).digest()).slice(0, SIGNATURE_CHARS);
}

export function simpleToken({ username, revision, exp }: Payload, secret: string): string {
  const body = [base64UrlOf(utf8Of(username)), revision.toString(36), exp.toString(36)].join('.');
  return `${body}.${sign(`token ${body}`, secret)}`;
}

/** Reads the claims of a simple token. Returns null unless it was signed with this secret. */
export function readSimpleToken(token: string, secret: string): Payload | null {
  const [user = '', ...numbers] = token.split('.', 3);
  const [revision = 0, exp = 0] = numbers.map(text => Number.parseInt(text, 36));
  const payload = { username: textOf(bytesOfBase64(user)), revision, exp };
  const given = utf8Of(token);
  const right = utf8Of(simpleToken(payload, secret));
  return secret !== '' && given.length === right.length && timingSafeEqual(given, right)
    ? payload
    : null;
}

export async function jwtOf(
  codec: JwtCodec,
  payload: Payload,
  { algorithm, signingKey }: JwtKeys,
): Promise<string> {
  if (signingKey === null) throw new EtcdError(kontikiErrors.verifiesOnly);
  return codec.sign(payload, algorithm, signingKey);
}

/**
 * Reads the claims of a JWT. Returns null unless the token was signed with this key and algorithm. Another program may have
 * issued it.
 */
export async function readJwt(
  codec: JwtCodec,
  token: string,
  { algorithm, verifyingKey }: JwtKeys,
): Promise<Payload | null> {
  const claims = await codec.verify(token, algorithm, verifyingKey);
  const { username, revision, exp = Infinity, kontiki_epoch } = claims ?? {};
  if (typeof username !== 'string' || typeof revision !== 'number' || revision < 1) return null;
  return {
    username,
    revision: Math.min(Math.floor(revision), Number.MAX_SAFE_INTEGER),
    exp,
    kontiki_epoch,
  };
}
