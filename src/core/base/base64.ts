// Base64. It is Node's, except for the simulator in a browser: log commands carry base64 from clients, and all members
// must decode malformed text as earlier releases did.

import { builtinModule } from './builtin.ts';

interface Base64 {
  base64Of(bytes: Uint8Array): string;
  /** Accepts both alphabets, skips other characters, and stops at the padding. */
  bytesOfBase64(text: string): Uint8Array;
}

interface BufferModule {
  readonly Buffer: {
    from(bytes: Uint8Array): { toString(encoding: 'base64'): string };
    from(text: string, encoding: 'base64'): Uint8Array;
  };
}

export const PORTABLE_BASE64: Base64 = {
  base64Of: bytes => btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join('')),
  bytesOfBase64(text) {
    const standard = text.replaceAll('-', '+').replaceAll('_', '/');
    const digits = standard.replace(/=.*|[^A-Za-z0-9+/]/gs, '');
    const whole = digits.length % 4 === 1 ? digits.slice(0, -1) : digits;
    return Uint8Array.from(atob(whole), character => character.charCodeAt(0));
  },
};

const node = builtinModule<BufferModule>('node:buffer');

export const { base64Of, bytesOfBase64 }: Base64 =
  node === undefined
    ? PORTABLE_BASE64
    : {
        base64Of: bytes => node.Buffer.from(bytes).toString('base64'),
        bytesOfBase64: text => node.Buffer.from(text, 'base64'),
      };

export function base64UrlOf(bytes: Uint8Array): string {
  return base64Of(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
