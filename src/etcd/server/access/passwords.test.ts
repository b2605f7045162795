// The queue of password checks, with a hasher that needs no thread.

import { expect, test, vi } from 'vitest';
import { bytes, text } from '../../../../test/support/kv-commands.ts';
import { etcdErrors, kontikiErrors } from '../../api/errors.ts';
import type { PasswordHost } from './password-job.ts';
import { Passwords } from './passwords.ts';

const CALL = { ended: false };
const HASH = bytes(`$2b$04$${'a'.repeat(53)}`);

function open() {
  const hasher = {
    hash: vi.fn(async (password: string, cost: number) => `${cost} ${password}`),
    verify: vi.fn(async (password: string) => password.startsWith('right')),
    close: vi.fn(),
  };
  const host = {
    randomBytes: (length: number) => new Uint8Array(length),
    passwordHasher: () => hasher,
  };
  return { hasher, passwords: new Passwords(host as unknown as PasswordHost, 7) };
}

test('a password of more than 72 bytes is not stored', async () => {
  const { passwords } = open();
  expect(text(await passwords.hash(CALL, 'ä'.repeat(36)))).toBe(`7 ${'ä'.repeat(36)}`);
  await expect(passwords.hash(CALL, `${'ä'.repeat(36)}a`)).rejects.toThrow(
    kontikiErrors.passwordTooLong.text,
  );
});

test.each([undefined, bytes(''), bytes('right')])(
  'a user without a valid hash costs one, and never matches',
  async stored => {
    const { hasher, passwords } = open();
    expect(await passwords.matches(CALL, 'right'.repeat(20), stored)).toBe(false);
    expect(hasher.hash.mock.calls).toEqual([['right'.repeat(20).slice(0, 73), 7]]);
  },
);

test('a call that has ended, and all after close(), cost no hash', async () => {
  const { hasher, passwords } = open();
  await expect(passwords.hash({ ended: true }, 'a')).rejects.toThrow(etcdErrors.stopped.text);
  passwords.close();
  await expect(passwords.hash(CALL, 'a')).rejects.toThrow(etcdErrors.stopped.text);
  expect([hasher.hash.mock.calls.length, hasher.close.mock.calls.length]).toEqual([0, 1]);
});

test('at most 1,024 checks wait', async () => {
  const { passwords } = open();
  for (const _ of [1, 2]) {
    const results = await Promise.allSettled(
      Array.from({ length: 1025 }, () => passwords.hash(CALL, 'a')),
    );
    expect(results.findIndex(({ status }) => status === 'rejected')).toBe(1024);
    await new Promise(setImmediate);
  }
});

test('the last 4,096 right passwords are remembered', async () => {
  const { hasher, passwords } = open();
  for (let i = 0; i <= 4096; i++) await passwords.matches(CALL, `right ${i}`, HASH);
  hasher.verify.mockClear();
  for (const i of [1, 0]) expect(await passwords.matches(CALL, `right ${i}`, HASH)).toBe(true);
  expect(hasher.verify.mock.calls.map(([password]) => password)).toEqual(['right 0']);
});
