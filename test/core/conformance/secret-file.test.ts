// The file of the peer secret: comments and encodings.

import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { parseSecrets, type Secrets } from '../../../src/core/tls/secrets.ts';
import { secretSockets } from '../../../src/core/transport/tcp/secure.ts';

const COMMENT = '# Ansible managed';
const SECRET = 'a secret that nobody guesses';

function parse(content: string | Buffer) {
  const warnings: string[] = [];
  const keys = parseSecrets(Buffer.from(content), 'FILE', warning => warnings.push(warning));
  return { keys, warnings };
}

const commented = parse(`${COMMENT}\n${SECRET}\n`);
const different = parse(`${COMMENT}\nanother secret of the same kind\n`);

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function member(secrets: Secrets) {
  const sockets = secretSockets(
    () => secrets,
    () => {},
  );
  const port = await portOf(sockets.createServer(socket => socket.on('error', () => {}).end()));
  /** Resolves once the connection has closed. */
  const reaches = (other: { port: number }) =>
    new Promise<boolean>(resolve => {
      let isUp = false;
      const target = { host: '127.0.0.1', port: other.port, peer: 1 };
      const socket = sockets.dial({ ...target, purpose: 'messages' }, () => {
        isUp = true;
      });
      socket.on('error', () => {}).on('close', () => resolve(isUp));
      socket.resume();
    });
  return { port, reaches };
}

test('comments, byte-order marks, CRLF and UTF-16 do not change the secret', () => {
  const utf16 = Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le');
  for (const content of [`\ufeff#\r\n${SECRET}\r\n`, utf16, Buffer.from(utf16).swap16()]) {
    expect(parse(content).keys).toEqual(commented.keys);
  }
  expect(commented).toEqual(parse(SECRET));
  expect(commented.warnings).toEqual([]);
});

test('a file with nothing but a # line still works, with a warning', () => {
  const { keys, warnings } = parse(COMMENT);
  expect(keys).toHaveLength(1);
  expect(warnings).toEqual([expect.stringContaining('like a comment')]);
});

test('the comment is no secret', async () => {
  const one = await member(commented.keys);
  expect(await one.reaches(await member(commented.keys))).toBe(true);
  for (const { keys } of [parse(COMMENT), different]) {
    const other = await member(keys);
    for (const _ of [1, 2])
      expect([await one.reaches(other), await other.reaches(one)]).toEqual([false, false]);
  }
});
