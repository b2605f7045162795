import { expect, test } from 'vitest';
import type { AddressRanges } from '../../library/run/proxy/proxies.ts';
import { portSettingsOf } from './port-settings.ts';

test('flags may be repeated, variables have commas, and a flag replaces its variable', () => {
  const env = { KONTIKI_TCP: '22:2222, 1883:1884', KONTIKI_ALLOW_PORT: '9100,40000-40010' };
  expect(
    portSettingsOf(
      {},
      { ...env, KONTIKI_PORT_VARIABLE: 'A_PORT,server.port', KONTIKI_PROXIES: '' },
    ),
  ).toEqual({
    portVariables: ['A_PORT', 'server.port'],
    portRules: {
      tcp: [
        { port: 22, own: 2222 },
        { port: 1883, own: 1884 },
      ],
      allowed: [
        { first: 9100, last: 9100 },
        { first: 40_000, last: 40_010 },
      ],
    },
    proxies: undefined,
  });
  const flags = { proxies: ['10.0.0.5,fd00::/8', '192.0.2.0/24'] };
  const listed = portSettingsOf(flags, { KONTIKI_PROXIES: 'none' }).proxies as AddressRanges;
  const addresses = ['10.0.0.5', 'fd00::1', '192.0.2.9', '10.0.0.6'];
  expect(addresses.map(address => listed.has(address))).toEqual([true, true, true, false]);
  expect(portSettingsOf({}, { KONTIKI_PROXIES: '"none"' }).proxies).toBe('none');
});

test.each([
  ['KONTIKI_PORT_VARIABLE', 'A_PORT=80', 'only the name'],
  ['KONTIKI_PORT_VARIABLE', '$A_PORT', 'only the name'],
  ['KONTIKI_PORT_VARIABLE', 'HOST', 'not its port'],
  ['KONTIKI_TCP', '22', 'PORT:OWN'],
  ['KONTIKI_TCP', '0.0.0.0:22:2222', 'PORT:OWN'],
  ['KONTIKI_TCP', '22:70000', 'from 1 to 65535'],
  ['KONTIKI_ALLOW_PORT', '9200-9100', 'no range'],
  ['KONTIKI_ALLOW_PORT', 'all', 'no port'],
  ['KONTIKI_PROXIES', 'none,10.0.0.1', 'either'],
  ['KONTIKI_PROXIES', 'nginx', 'no IP address'],
  ['KONTIKI_PROXIES', '10.0.0.0/33', 'no IP address'],
  ['KONTIKI_PROXIES', '10.0.0.0/', 'no IP address'],
])('%s=%s is refused', (name, value, text) =>
  expect(() => portSettingsOf({}, { [name]: value })).toThrow(new RegExp(`${name}.*${text}`)),
);
