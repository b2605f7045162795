import type { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { lastChunk, requestHead } from './headers.ts';
import { requestOf } from './heads.ts';
import { AddressRanges, type Proxies } from './proxies.ts';
import { forwardedSender, SourceAddresses, senderAt, senderLine } from './sender.ts';

const fieldsOf = (lines: readonly string[]) =>
  lines.map(line => ({ name: line.split(':')[0]!.toLowerCase(), line: `${line.trim()}\r\n` }));
const requestWith = (...lines: string[]) =>
  requestOf({ firstLine: 'GET / HTTP/1.1\r\n', fields: fieldsOf(lines) });
const passed = (address: string, lines: readonly string[], proxies: Proxies = 'none') =>
  requestHead(requestWith(...lines), senderAt(address, proxies), '')
    .split('\r\n')
    .slice(1, -3);

const CLAIMS = [
  ...['X-Forwarded-For: 127.0.0.1', 'x-forwarded-host: other', 'Forwarded: for=127.0.0.1'],
  ...['X-Real-IP: 127.0.0.1', 'X_Forwarded_For: 127.0.0.1', 'X-Forwarded-Prefix: /other'],
  ...['Client-IP: 127.0.0.1', 'X-Forwarded-User: root'],
];
const KEPT = ['X-Forwarded-Proto: https', 'X-Forwarded-Ssl: on', 'CF-Connecting-IP: 192.0.2.7'];

const LISTED = new AddressRanges(['10.0.0.5', '35.191.0.0/16', 'fe80::/10']);

test.each(['127.0.0.1', '::1', '::ffff:10.0.0.5', '35.191.2.3', 'fe80::1%eth0'])(
  'rule trusted-proxies: the forwarded headers of %s, which is listed or local, are passed on as they are',
  address => expect(passed(address, [...CLAIMS, ...KEPT], LISTED)).toEqual([...CLAIMS, ...KEPT]),
);

test.each(['10.0.0.9', '35.192.0.1', 'fd00::1', 'unknown'])(
  'rule trusted-proxies: %s is not listed',
  address => expect(senderAt(address, LISTED).kind).toBe('stranger'),
);

test('rule trusted-proxies: without proxies, loopback keeps its headers', () => {
  expect(passed('::ffff:127.0.0.1', CLAIMS)).toEqual(CLAIMS);
});

test.each(['203.0.113.9', '10.0.0.5', '2001:db8::1', 'unknown'])(
  'rule trusted-proxies: without proxies, those of %s are replaced, except for the scheme',
  address => {
    const once = passed(address, [...CLAIMS, ...KEPT]);
    expect(once).toEqual([...KEPT, `X-Forwarded-For: ${address}`]);
    expect(passed(address, once)).toEqual(once);
  },
);

test('trailers can claim no more than headers', () => {
  const trailers = fieldsOf([...CLAIMS, 'Sum: 1', 'Content-Length: 1', 'Kontiki-Forwarded: a']);
  expect(lastChunk(trailers, false)).toBe('0\r\nSum: 1\r\n\r\n');
});

test('the active launcher learns the sender from a standby, and not from its client', () => {
  const sender = senderAt('::ffff:203.0.113.9', 'none');
  const forged = senderLine(senderAt('127.0.0.1', 'none'));
  const head = requestHead(requestWith(forged), sender, senderLine(sender));
  expect(forwardedSender(requestWith(...head.split('\r\n').slice(1, -2)), 'none')).toEqual(sender);
  const unnamed = requestWith('X-Forwarded-For: 127.0.0.1');
  expect(forwardedSender(unnamed, 'none')).toMatchObject({ address: 'unknown', kind: 'client' });
});

test.each([
  // The machine's addresses, the sender, the address of arrival, and the choice.
  [['172.17.0.1', '10.0.0.1'], '10.0.0.9', '::ffff:10.0.0.1', '10.0.0.1'],
  [['10.0.0.1', '192.0.2.1'], '203.0.113.9', '10.0.0.1', '192.0.2.1'],
  [['10.0.0.1'], '203.0.113.9', '127.0.0.1', '10.0.0.1'],
  [['2001:db8::1', '10.0.0.1'], '2001:db8::9', '2001:db8::1', '10.0.0.1'],
  [['fe80::1', 'fd00::1'], 'fd00::9', 'fe80::1%eth0', 'fd00::1'],
  [[], '203.0.113.9', '127.0.0.1', undefined],
])('with %j, %s at %s reaches the application from %s', (own, sender, arrival, expected) => {
  const addresses = ['127.0.0.1', '::1', ...own].map(address => ({ address }));
  const sources = new SourceAddresses((() => ({
    all: addresses,
  })) as never as typeof networkInterfaces);
  expect(sources.choose(senderAt(sender, 'none'), arrival, '127.0.0.1')).toBe(expected);
});
