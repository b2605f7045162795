// Peer connections on loopback without a secret of the user's.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { decodeHello, encodeHello } from '../../../src/core/engine/wire/handshake.ts';
import type { Introduction } from '../../../src/core/engine/wire/introduction.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import type { Answer } from '../../../src/core/engine/wire/transport.ts';
import { tcpTransport } from '../../../src/core/replica/system-transport.ts';
import { parseAddress } from '../../../src/core/transport/address.ts';
import type { Connections } from '../../../src/core/transport/tcp/connections.ts';
import { plainSockets } from '../../../src/core/transport/tcp/sockets.ts';
import {
  isProofRequest,
  PROOF_REQUEST,
} from '../../../src/core/transport/tcp/system-private-proof.ts';
import {
  type PrivateHost,
  privateSockets,
} from '../../../src/core/transport/tcp/system-private-sockets.ts';
import type { Owner } from '../../../src/core/transport/tcp/system-socket-owner.ts';
import { freePorts } from '../../support/process-ports.ts';
import { Relay } from '../../support/process-relay.ts';

const SECRET = randomBytes(32);
const NEW = { cluster: 0, formats: FORMATS_MIN };

const helloOf = (versionMax: number) =>
  encodeHello({ ...decodeHello(PROOF_REQUEST), expected: 0, versionMin: 1, versionMax });

function layer(given: Partial<PrivateHost> = {}, own: Partial<Introduction> = NEW): Connections {
  return privateSockets({
    address: '127.0.0.1:1',
    handshakeMs: 10_000,
    warn() {},
    secrets: () => [SECRET],
    introduction: () => own as Introduction,
    ...given,
  });
}

/** Answers each hello with its own, as a node does. */
async function listen(sockets: Connections, version = WIRE_VERSION, port = 0): Promise<string> {
  const server = sockets.createServer(socket =>
    socket.on('error', () => {}).on('data', () => socket.write(helloOf(version))),
  );
  onTestFinished(() => void server.close());
  await new Promise<void>(up => server.listen({ host: '127.0.0.1', port, exclusive: true }, up));
  return `127.0.0.1:${(server.address() as { port: number }).port}`;
}

function ask(sockets: Connections, address: string, version = WIRE_VERSION): Promise<string> {
  const target = { ...parseAddress(address), peer: 0, purpose: 'question' } as const;
  const socket = sockets.dial(target, () => socket.write(helloOf(version)));
  return new Promise<string>(resolve => {
    socket.on('data', () => resolve('answered')).on('close', () => resolve('closed'));
    socket.on('error', error => resolve(error.message));
  }).finally(() => socket.destroy());
}

test('two nodes need one secret in common', async () => {
  const log: string[] = [];
  const address = await listen(layer({ warn: text => log.push(text) }));
  const other = randomBytes(32);
  expect(await ask(layer({ secrets: () => [other, SECRET] }), address)).toBe('answered');
  expect(await ask(layer({ secrets: () => [other] }), address)).toMatch('another private secret');
  expect(log).toEqual([expect.stringMatching('another private secret')]);
});

test('a proof passes through the proxy at the address of a node, and through no other port', async () => {
  const [port] = await freePorts(1);
  const proxy = await Relay.to(`127.0.0.1:${port}`);
  const other = await Relay.to(`127.0.0.1:${port}`);
  for (const relay of [proxy, other]) onTestFinished(() => relay.close());
  await listen(layer({ address: proxy.endpoint }), WIRE_VERSION, port);
  expect(await ask(layer(), proxy.endpoint)).toBe('answered');
  expect(await ask(layer(), other.endpoint)).toMatch('an address that it does not know');
});

test('a server that restarts without its address goes by the one in its data', async () => {
  const restarted = (address: string) => layer({ address: '' }, { ...NEW, address });
  for (const address of ['', '127.0.0.1:1', 'proxy.test:1']) {
    expect(await ask(restarted(address), await listen(restarted(address)))).toBe('answered');
    expect(await ask(plainSockets, await listen(restarted(address)))).toBe('closed');
  }
});

test.for<Owner>(['same', 'other', 'unknown'])(
  'a node refuses a peer without a proof, whose user is %s',
  async owner => {
    const sockets = layer({ ownerOf: async () => owner });
    expect(await ask(sockets, await listen(plainSockets))).toMatch('#the-private-secret');
    expect(await ask(plainSockets, await listen(sockets))).toBe('closed');
  },
);

test('a node refuses a peer of an older release, and names the step', async () => {
  const log: string[] = [];
  const sockets = layer({ warn: text => log.push(text) });
  const step = 'Upgrade all nodes to 0.13 first';
  expect(await ask(sockets, await listen(plainSockets, FORMATS_MIN - 1))).toMatch(step);
  expect(await ask(plainSockets, await listen(sockets), FORMATS_MIN - 1)).toBe('closed');
  expect(log).toEqual([expect.stringMatching(step)]);
});

test.for<Owner>(['other', 'unknown'])(
  'a tool does not dial a node whose user is %s',
  async owner => {
    const tool = layer({ introduction: () => null, ownerOf: async () => owner });
    expect(await ask(tool, await listen(plainSockets))).toMatch('#the-private-secret');
  },
);

test.runIf(process.platform === 'linux')(
  'Linux vouches to a tool for a node of this user',
  async () => {
    const tool = layer({ introduction: () => null });
    expect(await ask(tool, await listen(plainSockets))).toBe('answered');
  },
);

test.runIf(process.geteuid?.() === 0 && process.platform === 'linux')(
  "Linux does not vouch for another user's process",
  async () => {
    const log: string[] = [];
    const { port } = parseAddress(await listen(layer({ warn: text => log.push(text) })));
    const hello = Buffer.from(helloOf(WIRE_VERSION)).toString('hex');
    const program = `net.connect(${port}, '127.0.0.1').on('data', () => process.exit(1)).write('${hello}', 'hex')`;
    await promisify(execFile)(process.execPath, ['-e', program], { uid: 65_534, cwd: '/' });
    expect(log).toEqual([expect.stringMatching('runs as another user')]);
  },
);

test('tcpTransport() demands the proof by default', async () => {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const create = (options: object) => {
    const transport = tcpTransport(options).create({ clusterId: 1, nodeId: 1, address, log() {} });
    onTestFinished(() => transport.close());
    return transport;
  };
  await create({}).start({ receive() {}, unreachable() {} });
  const probe = (options: object) => new Promise<Answer>(end => create(options).ask(address, end));
  expect((await probe({})).problem).toMatch('this node itself');
  expect((await probe({ allowInsecurePeers: true })).problem).toMatch('Does it want a secret');
});

test('the request for a proof is the same in both releases, apart from its versions', () => {
  const ofLastRelease = Buffer.from(
    '4b4e544b0c0d020000000000000000000000000000000000ffffffffffff1f00000000002074f7bb',
    'hex',
  );
  expect(isProofRequest(ofLastRelease)).toBe(true);
});
