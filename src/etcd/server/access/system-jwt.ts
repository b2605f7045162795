// Signs and verifies JWTs. The library is loaded on first use, because most servers use simple tokens.

import type { KeyObject } from 'node:crypto';
import type { JwtCodec } from './token-formats.ts';

export const systemJwt: JwtCodec = {
  async sign(payload, algorithm, key) {
    const { SignJWT } = await import('jose/jwt/sign');
    return new SignJWT(payload)
      .setProtectedHeader({ alg: algorithm, typ: 'JWT' })
      .sign(key as KeyObject);
  },
  async verify(token, algorithm, key) {
    const { jwtVerify } = await import('jose/jwt/verify');
    return jwtVerify(token, key as KeyObject, { algorithms: [algorithm] }).then(
      ({ payload }) => payload,
      () => null,
    );
  },
};
