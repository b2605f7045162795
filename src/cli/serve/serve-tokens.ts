// --auth-token and --auth-token-ttl, with the syntax of etcd.

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { normalizePem } from '../../core/tls/pem.ts';
import {
  CONFIG_DEFAULTS,
  type JwtKeys,
  type TokenConfig,
} from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import { durationOf, type GivenValue, integerOf, listOf } from './go-flags.ts';
import type { Given } from './serve-flags.ts';

const METHOD = /^((RS|PS|ES|HS)(256|384|512)|EdDSA)$/;
const CURVES: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
};
const RSA_BITS_MIN = 2048;
const JWT_OPTION = /^(sign-method|priv-key|pub-key|ttl)=/;

export function tokenConfig(given: Given): TokenConfig {
  const kind = given.get('auth-token');
  const ttl = given.get('auth-token-ttl');
  const seconds = ttl === undefined ? 0 : integerOf(ttl);
  const ttlMs = seconds > 0 ? seconds * 1000 : CONFIG_DEFAULTS.tokens.ttlMs;
  return (kind && jwtConfig(kind)) ?? { jwt: null, ttlMs };
}

/** Null for simple tokens. Throws a CliError. */
function jwtConfig(value: GivenValue): TokenConfig | null {
  const [kind = 'simple', ...pairs] = listOf(value);
  if (kind === 'simple') return null;
  if (kind !== 'jwt')
    throw usageError(`${value.source}: ${JSON.stringify(kind)} is neither simple nor jwt.`);
  if (!pairs.every(pair => JWT_OPTION.test(pair)))
    throw usageError(`${value.source}: jwt takes only sign-method=, priv-key=, pub-key= and ttl=.`);
  const options = new Map(pairs.map(pair => pair.split(/=(.*)/) as [string, string]));
  const ttlMs = durationOf({ ...value, text: options.get('ttl') ?? '5m' });
  try {
    return { jwt: keysOf(options), ttlMs };
  } catch (error) {
    throw usageError(`${value.source}: ${(error as Error).message}.`);
  }
}

function keysOf(options: ReadonlyMap<string, string>): JwtKeys {
  const algorithm = options.get('sign-method') ?? '';
  if (!METHOD.test(algorithm))
    throw new Error('sign-method must be one like RS256, PS256, ES256, HS256 or EdDSA');
  // A shared secret is used byte for byte, as in etcd.
  const isSecret = algorithm.startsWith('HS');
  const read = (path: string) =>
    isSecret ? readFileSync(path) : Buffer.from(normalizePem(readFileSync(path)));
  const [priv, pub] = ['priv-key', 'pub-key'].map(name =>
    options.get(name) ? read(options.get(name)!) : null,
  );
  if (!isSecret)
    return pairOf(algorithm, priv ? createPrivateKey(priv) : null, pub ?? priv ?? null);
  if (!priv?.length) throw new Error(`${algorithm} needs its secret in priv-key`);
  return { algorithm, signingKey: createSecretKey(priv), verifyingKey: createSecretKey(priv) };
}

function pairOf(algorithm: string, signingKey: KeyObject | null, pub: Buffer | null): JwtKeys {
  if (pub === null) throw new Error(`${algorithm} needs priv-key or pub-key`);
  const verifyingKey = createPublicKey(pub);
  if (!fits(algorithm, verifyingKey))
    throw new Error(`the key has the wrong type for ${algorithm}, or is too short`);
  if (signingKey !== null && !createPublicKey(signingKey).equals(verifyingKey))
    throw new Error('priv-key and pub-key do not match');
  return { algorithm, signingKey, verifyingKey };
}

function fits(
  algorithm: string,
  { asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject,
): boolean {
  if (algorithm === 'EdDSA') return type === 'ed25519';
  if (algorithm in CURVES) return details?.namedCurve === CURVES[algorithm];
  return type === 'rsa' && (details?.modulusLength ?? 0) >= RSA_BITS_MIN;
}
