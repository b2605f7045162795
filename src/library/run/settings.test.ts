import { expect, test } from 'vitest';
import { declaredMembers, loneMember } from '../entry/join/disk-members.ts';
import { checkTcpPorts, listeningOf, proxiesAt, readyCheckOf } from './settings.ts';

const LONE = loneMember('laptop');
const TRIAL = declaredMembers(
  { peers: '127.0.0.1:7001,127.0.0.1:7002', address: '127.0.0.1:7001' },
  '',
);
const SPREAD = declaredMembers({ peers: 'a.shop,b.shop,c.shop' }, 'b');

const AT_ADDRESSES = declaredMembers({ peers: '10.0.0.1,10.0.0.2', address: '10.0.0.2' }, '');

test.each([
  [undefined, LONE, false, '127.0.0.1', 'localhost', false],
  [undefined, LONE, true, undefined, 'localhost', false],
  [undefined, TRIAL, false, '127.0.0.1', '127.0.0.1', false],
  ['127.0.0.2', TRIAL, false, '127.0.0.2', '127.0.0.2', false],
  [undefined, SPREAD, true, undefined, 'b.shop', false],
  ['0.0.0.0', SPREAD, false, '0.0.0.0', 'b.shop', true],
  ['localhost', SPREAD, false, 'localhost', 'b.shop', true],
  ['b.shop', SPREAD, false, 'b.shop', 'b.shop', true],
  ['172.17.0.1', AT_ADDRESSES, false, '172.17.0.1', '10.0.0.2', true],
  ['10.0.0.2', AT_ADDRESSES, false, '10.0.0.2', '10.0.0.2', false],
])(
  'rule bound-address: with HOST=%s, peers on other machines use the address in their list (%#)',
  (given, members, isContainer, host, advertised, isOpenToPeers) => {
    expect(listeningOf(given, members, isContainer)).toEqual({ host, advertised, isOpenToPeers });
  },
);

test('rule bound-address: peers on other machines open no application to the network', () => {
  expect(() => listeningOf(undefined, SPREAD, false)).toThrow('needs HOST');
});

test('rule trusted-proxies: only a launcher on loopback needs no --proxies', () => {
  for (const host of ['127.0.0.1', 'localhost', '::1'])
    expect(proxiesAt(host, undefined)).toBe('none');
  for (const host of [undefined, '0.0.0.0', '::', '10.0.0.1', 'b.shop']) {
    expect(() => proxiesAt(host, undefined)).toThrow('needs --proxies');
    expect(proxiesAt(host, 'none')).toBe('none');
  }
});

test.each([
  [[[22, 22]], "the clients' port"],
  [
    [
      [22, 2222],
      [22, 2223],
    ],
    "the clients' port",
  ],
  [
    [
      [22, 2222],
      [2222, 2223],
    ],
    "the clients' port",
  ],
  [[[3000, 2222]], 'that is --port'],
  [[[22, 3000]], 'that is --port'],
  [[[22, 3001]], 'the admin port'],
  [[[22, 7001]], "the peers' port"],
])('--tcp %j is refused', (pairs, text) => {
  const tcp = pairs.map(([port, own]) => ({ port: port!, own: own! }));
  expect(() => checkTcpPorts(tcp, { port: 3000, adminPort: 3001 }, TRIAL)).toThrow(text);
});

test("--ready takes only the application's side of a --tcp", () => {
  const tcp = [{ port: 6379, own: 6380 }];
  expect(readyCheckOf('6380', tcp)).toBe(6380);
  expect(() => readyCheckOf('6379', tcp)).toThrow("the application's own port");
});

test('--ready takes a path, or a public URL whose host and scheme become headers', () => {
  expect(readyCheckOf('/up now?a=1', [])).toEqual({ path: '/up%20now?a=1', headers: {} });
  expect(readyCheckOf('https://blog.example.com/up', [])).toEqual({
    path: '/up',
    headers: { Host: 'blog.example.com', 'X-Forwarded-Proto': 'https' },
  });
});
