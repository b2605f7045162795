import { expect, test } from 'vitest';
import { CONFIG_DEFAULTS, type ServerConfig } from '../config/config.ts';
import { checkAutoMembers } from './auto-members.ts';

const OWN = 'http://a:2380';
const LOOPBACK: ServerConfig = {
  ...CONFIG_DEFAULTS,
  name: 'a',
  autoMembers: true,
  initialAdvertisePeerUrls: [OWN],
  initialCluster: `a=${OWN},b=http://b:2380`,
};
const OPEN = { listenPeerUrls: ['http://0.0.0.0:2380'] };
const MANY = Array.from({ length: 25 }, (_, i) => `m${i}=http://m${i}:2380`).join(',');

test.each<[RegExp, Partial<ServerConfig>]>([
  [/--peer-auto-tls/, { peerAutoTls: {} }],
  [/needs --initial-cluster/, { initialCluster: '' }],
  [/does not declare this member.*kubectl scale/, { name: 'c' }],
  [/at most 25/, { initialCluster: `a=${OWN},${MANY}` }],
  [/same host and port/, { initialCluster: `a=${OWN},b=https://a:2380` }],
  [
    /begin with the same URL/,
    { initialCluster: `a=http://x:1,a=${OWN}`, initialAdvertisePeerUrls: [OWN, 'http://x:1'] },
  ],
])('--auto-members is refused: %s', (message, settings) => {
  expect(() => checkAutoMembers({ ...LOOPBACK, ...settings })).toThrow(message);
});

test.each<Partial<ServerConfig>>([
  {},
  { ...OPEN, allowInsecurePeers: true },
  { ...OPEN, memberProof: { secret: 'a secret of all members' } },
])('--auto-members is accepted with %j', settings => {
  expect(() => checkAutoMembers({ ...LOOPBACK, ...settings })).not.toThrow();
});
