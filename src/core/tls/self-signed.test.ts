import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { selfSigned, selfSignedFiles } from './self-signed.ts';

let dir: string;
beforeEach(() => {
  dir = testDirectory();
});

test('a certificate names its hosts, is valid as long as was asked, and signs itself', () => {
  const hosts = ['localhost', '10.0.0.1', '::1', 'fe80::1:2', '::ffff:10.0.0.2'];
  const cert = new X509Certificate(selfSigned(hosts, 30).cert);
  expect(cert.checkHost('localhost')).toBe('localhost');
  for (const address of hosts.slice(1)) expect(cert.checkIP(address)).toBe(address);
  expect(cert.checkIP('10.0.0.2')).toBeUndefined();
  expect(cert.verify(cert.publicKey)).toBe(true);
  const years = new Date(cert.validTo).getFullYear() - new Date(cert.validFrom).getFullYear();
  expect(years).toBeGreaterThanOrEqual(29); // across 2050, where dates are written in another way
});

test("a client that trusts several members' certificates reaches each member", async () => {
  const members = [1, 2, 3].map(() => selfSigned(['127.0.0.1'], 1));
  const ca = members.map(({ cert }) => cert).join('');
  for (const member of members) {
    const server = createServer(member, socket => socket.on('error', () => {}).end());
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, ca });
    await once(client, 'secureConnect');
    expect(client.authorized).toBe(true);
    client.destroy();
  }
});

test('a pair of files is kept while it is good, and else made anew', () => {
  const first = selfSignedFiles(dir, ['a'], 1);
  const content = () => readFileSync(first.certFile, 'utf8');
  const before = content();
  selfSignedFiles(dir, ['a'], 1);
  expect(content()).toBe(before);
  selfSignedFiles(dir, ['a', 'b'], 1);
  const other = content();
  expect(other).not.toBe(before);
  writeFileSync(first.certFile, 'damaged');
  selfSignedFiles(dir, ['a', 'b'], 1);
  expect(new X509Certificate(content()).checkHost('b')).toBe('b');
});
