import { Worker } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { systemMemberHost } from '../member/system-host.ts';
import { Passwords } from './passwords.ts';

const CALL = { ended: false };
const passwords = new Passwords(systemMemberHost, 4);
const matches = (password: string, hash: string) =>
  passwords.matches(CALL, password, Buffer.from(hash));

afterEach(() => void vi.restoreAllMocks());
afterAll(() => passwords.close());

test.each(['secret', '', 'pässwörd 密码 🔑', 'a\0b', 'x'.repeat(72), `${'x'.repeat(70)}ü`])(
  'hashes of %j agree with another implementation',
  async password => {
    const ours = Buffer.from(await passwords.hash(CALL, password)).toString();
    const theirs = hashSync(password, 4);
    expect(compareSync(password, ours)).toBe(true);
    for (const tried of [password, `${password}\0x`, `${password}!`, password.slice(0, 1), '']) {
      for (const hash of [ours, theirs, theirs.replace('$2b', '$2y')])
        expect(await matches(tried, hash)).toBe(compareSync(tried, hash));
    }
  },
);

test('a password that has matched costs no second hash, and a wrong one always costs one', async () => {
  const hash = hashSync('right', 4);
  const jobs = vi.spyOn(Worker.prototype, 'postMessage');
  const results = await Promise.all(Array.from({ length: 20 }, () => matches('right', hash)));
  expect([results.every(Boolean), jobs.mock.calls.length]).toEqual([true, 1]);
  expect([await matches('wrong', hash), await matches('wrong', hash)]).toEqual([false, false]);
  expect(jobs).toHaveBeenCalledTimes(3);
  expect(await matches('right', hashSync('changed', 4))).toBe(false);
});

test('a remembered password is answered only after the guesses before it', async () => {
  const hash = hashSync('known', 4);
  await matches('known', hash);
  const order: string[] = [];
  await Promise.all(['guess', 'known'].map(p => matches(p, hash).then(() => order.push(p))));
  expect(order).toEqual(['guess', 'known']);
});
