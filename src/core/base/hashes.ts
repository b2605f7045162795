// Cryptographic hashes. They are Node's, except for the simulator in a browser. Strings are hashed as UTF-8.

import { hmac } from '@noble/hashes/hmac.js';
import { sha1 } from '@noble/hashes/legacy.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { builtinModule } from './builtin.ts';
import { utf8Of } from './utf8.ts';

type Input = Uint8Array | string;

export interface Hash {
  update(data: Input): Hash;
  digest(): Uint8Array;
}

interface Hashes {
  createHash(algorithm: 'sha1' | 'sha256'): Hash;
  createHmac(algorithm: 'sha256', key: Input): Hash;
  /** Both must have the same length. */
  timingSafeEqual(a: Uint8Array, b: Uint8Array): boolean;
}

const bytesOf = (data: Input): Uint8Array => (typeof data === 'string' ? utf8Of(data) : data);

function acceptingText(inner: { update(data: Uint8Array): unknown; digest(): Uint8Array }): Hash {
  return {
    update(data) {
      inner.update(bytesOf(data));
      return this;
    },
    digest: () => inner.digest(),
  };
}

export const PORTABLE_HASHES: Hashes = {
  createHash: algorithm => acceptingText({ sha1, sha256 }[algorithm].create()),
  createHmac: (_, key) => acceptingText(hmac.create(sha256, bytesOf(key))),
  timingSafeEqual: (a, b) => a.reduce((bits, byte, i) => bits | (byte ^ b[i]!), 0) === 0,
};

export const { createHash, createHmac, timingSafeEqual }: Hashes =
  builtinModule<Hashes>('node:crypto') ?? PORTABLE_HASHES;
