import { expect, test } from 'vitest';
import { ownAmong, unlistedText, wildcardFor } from './system-own-address.ts';

const HOSTS: Record<string, string[]> = {
  web1: ['127.0.1.1'],
  web2: ['192.0.2.202'],
  web6: ['2001:db8::6'],
  dev: ['127.0.0.1'],
};

test.each([
  ['web1:1', ['web1:1', 'web2:1'], true, '0.0.0.0:1'],
  ['web1:1', ['web1:1', 'web6:1'], true, '[::]:1'],
  ['web1:1', ['web1:1'], false, '0.0.0.0:1'],
  ['web1:1', ['web1:1', 'web1:2'], true, undefined],
  ['dev:1', ['dev:1'], false, undefined],
  ['web2:1', ['web1:1', 'web2:1'], true, undefined],
  ['127.0.1.1:1', ['127.0.1.1:1', 'web2:1'], true, undefined],
  ['localhost:1', ['localhost:1', 'web2:1'], true, undefined],
])('%s among %j (fixed: %s) listens on the wildcard %s', async (own, listed, isFixed, listen) => {
  const source = { list: async () => listed, isFixed };
  expect((await wildcardFor(own, source, async host => HOSTS[host] ?? []))?.listen).toBe(listen);
});

test('an IPv6 address of this machine is recognised in any spelling', async () => {
  expect(await ownAmong(['[0:0:0:0:0:0:0:1]:1', '[2001:db8::6]:1'])).toEqual([
    '[0:0:0:0:0:0:0:1]:1',
  ]);
});

test('a single foreign address from DNS points to a Service that is not headless', () => {
  expect(unlistedText(['10.96.0.7:7000'], false)).toContain('clusterIP: None');
  expect(unlistedText(['10.96.0.7:7000'], true)).not.toContain('clusterIP');
  expect(unlistedText([], false)).toContain('Check the name');
});
