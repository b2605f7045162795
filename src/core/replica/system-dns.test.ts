import { expect, test } from 'vitest';
import { FamilyChoice } from './system-address-family.ts';
import { dnsInstances, srvTargets } from './system-dns.ts';
import { parseSearchRules, searchNames } from './system-search-domains.ts';

const POD =
  '# a comment\nsearch old.test\nsearch shop.svc.test svc.test. ; more\noptions edns0 ndots:5\n';

test.each([
  ['_p._tcp.a', POD, {}, ['_p._tcp.a.shop.svc.test', '_p._tcp.a.svc.test', '_p._tcp.a']],
  ['_p._tcp.a.', POD, {}, ['_p._tcp.a.']],
  ['a.b', 'domain corp.test\r\n', {}, ['a.b', 'a.b.corp.test']],
  ['a', 'search .\n', {}, ['a']],
  ['a.b', POD, { LOCALDOMAIN: 'x.test', RES_OPTIONS: 'ndots:1' }, ['a.b', 'a.b.x.test']],
  ['a', '', {}, ['a']],
])('%s is completed by the search domains of %j and %j', (name, text, env, names) => {
  expect(searchNames(name, parseSearchRules(text, env))).toEqual(names);
});

/** @param zone For each name, its SRV target or an error code. */
function srvIn(zone: Record<string, string>): () => Promise<string[]> {
  const resolveSrv = async (asked: string) => {
    const name = zone[asked] ?? 'ENOTFOUND';
    if (name.startsWith('E')) throw Object.assign(new Error(name), { code: name });
    return [{ name, port: 1, priority: 0, weight: 0 }];
  };
  return srvTargets({ resolveSrv }, async () => ['a.one', 'a.two', 'a']);
}

test('the first name with SRV records is kept, even when its records disappear', async () => {
  const zone: Record<string, string> = { 'a.two': 'ours', a: 'theirs' };
  const list = srvIn(zone);
  expect(await list()).toEqual(['ours:1']);
  delete zone['a.two'];
  expect(await list()).toEqual([]);
});

test('a failing search domain is an error only if no other name has records', async () => {
  expect(await srvIn({ 'a.one': 'ESERVFAIL', a: 'ours' })()).toEqual(['ours:1']);
  await expect(srvIn({ 'a.one': 'ESERVFAIL' })()).rejects.toThrow('ESERVFAIL');
});

function pod(addresses: string[], listening: string[] = [], family?: 4 | 6) {
  const time = { now: 0 };
  const choice = new FamilyChoice('peers', 7000, family, {
    isKubernetes: () => true,
    now: () => time.now,
    interfaces: () => [['127.0.0.1', '::1'], addresses],
    isListening: async host => listening.includes(host),
  });
  return { time, pick: (v4: string[], v6: string[]) => choice.pick({ 4: v4, 6: v6 }) };
}

const V4 = ['10.0.0.1', '10.0.0.2'];
const V6 = ['fd00::1', 'fd00::2'];
const DUAL = ['10.0.0.1', 'fd00::1'];

test('a dual-stack pod uses IPv4 whichever record comes first, and stays with it', async () => {
  const early = pod(DUAL);
  await expect(early.pick([], V6)).rejects.toThrow('{ family: 6 }');
  expect(await early.pick(V4, V6)).toEqual(V4);
  expect(await early.pick([], V6)).toEqual([]);
  expect(await pod(DUAL).pick(V4, [])).toEqual(V4);
});

test('a dual-stack pod uses IPv6 if no A record appears, and later pods follow it at once', async () => {
  const first = pod(DUAL);
  await expect(first.pick([], V6)).rejects.toThrow('only AAAA records');
  first.time.now = 35_000;
  expect(await first.pick([], V6)).toEqual(V6);
  expect(await first.pick(V4, V6)).toEqual(V6);
  expect(await pod(['10.0.0.2', 'fd00::2'], ['fd00::1']).pick(V4, V6)).toEqual(V6);
});

test('an IPv6-only pod, or one with the option, does not wait for A records', async () => {
  expect(await pod(['fd00::1', '169.254.172.2']).pick([], V6)).toEqual(V6);
  expect(await pod(DUAL, [], 6).pick(V4, V6)).toEqual(V6);
});

test('outside of Kubernetes, a name with only IPv6 addresses causes no wait', async () => {
  const network = {
    isKubernetes: () => false,
    now: () => 0,
    interfaces: () => [DUAL],
    isListening: async () => false,
  };
  expect(await new FamilyChoice('peers', 7000, undefined, network).pick({ 4: [], 6: V6 })).toEqual(
    V6,
  );
});

test('a wrong family is refused', () => {
  expect(() => dnsInstances('a', 1, { family: '6' as never })).toThrow('4 or 6');
  expect(() => dnsInstances('a', undefined, { family: 6 })).toThrow('SRV records name hosts');
});
