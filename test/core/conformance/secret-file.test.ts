// The file of the peer secret: comments, encodings, and peers of releases that took a comment for a secret.

import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseSecrets, type Secrets } from '../../../src/core/tls/secrets.ts';
import { secretSockets } from '../../../src/core/transport/tcp/secure.ts';

const COMMENT = '# Ansible managed';
const SECRET = 'a secret that nobody guesses';

function parse(content: string | Buffer) {
  const warnings: string[] = [];
  const secrets = parseSecrets(Buffer.from(content), 'FILE', warning => warnings.push(warning));
  return { ...secrets, warnings };
}

const commented = parse(`${COMMENT}\n${SECRET}\n`);
const different = parse(`${COMMENT}\nanother secret of the same kind\n`);
/** An earlier release with the same file, and a stranger who guesses the comment. */
const oldRelease = { keys: [...commented.legacyKeys, ...commented.keys], legacyKeys: [] };
const guessed = { keys: commented.legacyKeys, legacyKeys: [] };

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function member(secrets: Secrets, hasCluster = true) {
  const log: string[] = [];
  const sockets = secretSockets(
    () => secrets,
    line => log.push(line),
  );
  const port = await portOf(sockets.createServer(socket => socket.on('error', () => {}).end()));
  /** Resolves once the connection has closed. */
  const reaches = (other: { port: number }) =>
    new Promise<boolean>(resolve => {
      let isUp = false;
      const target = { host: '127.0.0.1', port: other.port, peer: 1, hasCluster };
      const socket = sockets.dial({ ...target, purpose: 'messages' }, () => {
        isUp = true;
      });
      socket.on('error', () => {}).on('close', () => resolve(isUp));
      socket.resume();
    });
  return { port, log, reaches };
}

/** The listener of an earlier release sends no identity hint. */
async function oldListener() {
  const pskCallback = (_: unknown, identity: string) =>
    oldRelease.keys.find(key => key.identity === identity)?.key ?? null;
  const options = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' } as const;
  return { port: await portOf(createServer({ ...options, pskCallback }, socket => socket.end())) };
}

test('comments, byte-order marks, CRLF and UTF-16 do not change the secret', () => {
  const utf16 = Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le');
  for (const content of [`\ufeff#\r\n${SECRET}\r\n`, utf16, Buffer.from(utf16).swap16()]) {
    expect(parse(content).keys).toEqual(commented.keys);
  }
  expect(parse(SECRET)).toEqual({ keys: commented.keys, legacyKeys: [], warnings: [] });
  expect(commented.warnings).toEqual([expect.stringContaining('FILE has a comment line')]);
});

test('a file with nothing but a # line still works, with a warning', () => {
  const { keys, warnings } = parse(COMMENT);
  expect(keys).toEqual(commented.legacyKeys);
  expect(warnings).toEqual([expect.stringContaining('like a comment')]);
});

test('the comment is no secret between members of this release', async () => {
  const one = await member(commented);
  const two = await member(commented);
  expect(await one.reaches(two)).toBe(true);
  expect(await (await member(guessed)).reaches(one)).toBe(false);
});

test('the comment is accepted while a peer runs an earlier release', async () => {
  const upgraded = await member(commented);
  const old = await member(oldRelease);
  expect(await upgraded.reaches(await oldListener())).toBe(true);
  expect(await old.reaches(upgraded)).toBe(true);
  const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 61_000);
  onTestFinished(() => later.mockRestore());
  expect(await old.reaches(upgraded)).toBe(false);
});

test('members that share only the comment form no new cluster', async () => {
  const one = await member(commented, false);
  const two = await member(different, false);
  for (const _ of [1, 2]) {
    expect([await one.reaches(two), await two.reaches(one)]).toEqual([false, false]);
  }
});

test('an existing cluster that shares only the comment keeps working, with a warning', async () => {
  const one = await member(commented);
  const two = await member(different);
  expect([await one.reaches(two), await two.reaches(one)]).toEqual([false, false]);
  expect([await one.reaches(two), await two.reaches(one)]).toEqual([true, true]);
  expect(one.log.join()).toContain('protected only by a comment line');
});

test('a peer that has proven the secret can not downgrade the link to the comment', async () => {
  const changing = { ...commented };
  const one = await member(commented);
  const two = await member(changing);
  expect(await one.reaches(two)).toBe(true);
  Object.assign(changing, guessed);
  expect([await one.reaches(two), await one.reaches(two)]).toEqual([false, false]);
});
