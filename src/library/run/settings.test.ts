import { expect, test } from 'vitest';
import { declaredMembers, loneMember } from '../entry/join/disk-members.ts';
import { listeningOf, readyRequestOf } from './settings.ts';

const LONE = loneMember('laptop');
const TRIAL = declaredMembers(
  { peers: '127.0.0.1:7001,127.0.0.1:7002', address: '127.0.0.1:7001' },
  '',
);
const SPREAD = declaredMembers({ peers: 'a.shop,b.shop,c.shop' }, 'b');

test.each([
  [undefined, LONE, false, '127.0.0.1', 'localhost'],
  [undefined, LONE, true, undefined, 'localhost'],
  [undefined, TRIAL, false, '127.0.0.1', '127.0.0.1'],
  [undefined, SPREAD, false, undefined, 'b.shop'],
  ['0.0.0.0', SPREAD, false, '0.0.0.0', 'b.shop'],
  ['10.0.0.2', SPREAD, false, '10.0.0.2', '10.0.0.2'],
])(
  'HOST=%s: only a deployment listens beyond loopback (%#)',
  (given, members, isContainer, host, advertised) => {
    expect(listeningOf(given, members, isContainer)).toEqual({ host, advertised });
  },
);

test('loopback is refused if other machines must forward requests', () => {
  expect(() => listeningOf('localhost', SPREAD, false)).toThrow('could not forward');
});

test('--ready takes a path, or a public URL whose host and scheme become headers', () => {
  expect(readyRequestOf('/up now?a=1')).toEqual({ path: '/up%20now?a=1', headers: {} });
  expect(readyRequestOf('https://blog.example.com/up')).toEqual({
    path: '/up',
    headers: { Host: 'blog.example.com', 'X-Forwarded-Proto': 'https' },
  });
});
