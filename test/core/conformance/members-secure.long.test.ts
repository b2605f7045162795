// Links that only members can make, over real sockets: by certificates, and by a secret.

import { writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { Introduction } from '../../../src/core/engine/wire/introduction.ts';
import {
  createNode,
  type KontikiNode,
  type MemberProof,
  memoryStorage,
  type TcpTransportOptions,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { onQuietMachine } from '../../support/proof.ts';

const SECRET = 'a secret that nobody guesses';
const closing: (() => unknown)[] = [];
let dir: string;

beforeEach(() => {
  dir = temporaryDirectory();
  closing.push(() => removeDirectory(dir));
});
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

class Counter {
  value = 0;
  apply = (step: number) => (this.value += step);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

/** A cluster of as many as there are proofs; each node gets its own. */
async function clusterOf(proofs: readonly MemberProof[]): Promise<KontikiNode<Counter>[]> {
  const ports = await freePorts(proofs.length);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const nodes = await Promise.all(
    proofs.map((proof, i) =>
      createNode({
        id: i + 1,
        peers,
        machine: new Counter(),
        storage: memoryStorage(),
        heartbeatMs: 50,
        electionMs: 300,
        transport: tcpTransport(proof),
      }),
    ),
  );
  closing.push(() => Promise.all(nodes.map(node => node.close())));
  return nodes;
}

interface End {
  readonly address: string;
  readonly log: string[];
  readonly met: number[];
  ask(address: string): Promise<string>;
  link(peer: number, address: string): void;
  state(peer: number): string | undefined;
}

/** One end of links. It knows where nodes 1 and 2 are, and lets in whom it believes. */
async function end(
  nodeId: number,
  proof: MemberProof,
  known: Record<number, string>,
): Promise<End> {
  const log: string[] = [];
  const met: number[] = [];
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const transport = tcpTransport(proof).create({
    clusterId: 1,
    nodeId,
    address,
    log: (_, message) => void log.push(message),
  });
  const run = nodeId;
  const introduction: Introduction = {
    cluster: 1,
    birth: nodeId,
    run,
    address,
    returns: false,
    isLed: false,
    formats: 2,
    reads: 4,
    index: 1,
    members: [],
    origin: null,
  };
  transport.guard({
    introduction,
    // As a node that knows the same from its options and from the address book.
    addressesOf: peer => (known[peer] === undefined ? [] : [known[peer], known[peer]]),
    refusal: () => null,
    met: peer => void met.push(peer),
  });
  await transport.start({ receive() {}, unreachable() {} });
  closing.push(() => transport.close());
  return {
    address,
    log,
    met,
    ask: other =>
      new Promise(resolve => {
        transport.ask(other, answer => resolve(answer.problem ?? answer.doubt ?? 'answers'));
      }),
    link: (peer, at) => transport.setPeers([{ id: peer, address: at }]),
    state: peer => transport.links().find(({ id }) => id === peer)?.state,
  };
}

describe('a secret', () => {
  test('lets members agree, and keeps out whoever has none or another one', async () => {
    const nodes = await clusterOf([{ secret: SECRET }, { secret: SECRET }, { secret: SECRET }]);
    await Promise.all(nodes.map(node => node.ready));
    expect(await nodes[0]!.propose(1)).toBe(1);
    const member = await end(1, { secret: SECRET }, {});
    for (const proof of [{}, { secret: 'another secret of the same kind' }]) {
      const stranger = await end(2, proof, {});
      expect(await stranger.ask(member.address)).not.toBe('answers');
      expect(await member.ask(stranger.address)).not.toBe('answers');
      stranger.link(1, member.address);
      await vi.waitFor(
        () => expect(stranger.log.join()).toMatch(/closed|closed the connection|another secret/),
        15_000,
      );
      expect(stranger.state(1)).toBe('connecting');
    }
    expect(member.met).toEqual([]);
    expect(member.log.join()).toContain('it does not speak TLS');
    expect(await (await end(2, { secret: SECRET }, {})).ask(member.address)).toBe('answers');
  });

  test('is changed node by node: all in the file are accepted', async () => {
    const file = (name: string, ...lines: string[]) => {
      writeFileSync(join(dir, name), `${lines.join('\n')}\n`);
      return { secret: { file: join(dir, name) } };
    };
    const next = 'the next secret, as long as the old one';
    const both = await end(1, file('both', SECRET, next), {});
    const old = await end(2, file('old', SECRET), {});
    const turned = await end(3, file('turned', next, SECRET), {});
    for (const other of [old, turned]) expect(await other.ask(both.address)).toBe('answers');
    file('old', next);
    await vi.waitFor(async () => expect(await turned.ask(old.address)).toBe('answers'), 15_000);
    expect(await both.ask(old.address)).not.toBe('answers');
  });

  test('that has the short name of another one in the same file is refused, for members would mix them up', () => {
    const old = 'a secret of members 4';
    const next = 'a secret of members 234';
    expect(() => tcpTransport({ secret: `${old}\n${next}` })).toThrow(/can't distinguish/);
    expect(() => tcpTransport({ secret: `${old}\n${old}` })).not.toThrow();
  });

  test('that can be guessed is refused, and never repeated in the error', () => {
    expect(() => tcpTransport({ secret: 'short' })).toThrow(/less than 16 characters/);
    expect(() => tcpTransport({ secret: 'short' })).not.toThrow(/"short"/);
    expect(() => tcpTransport({ secret: { file: join(dir, 'none') } })).toThrow(/no such file/);
  });

  test.each([
    [{ secret: undefined }, /`secret` is undefined: is a variable not set\?/],
    [{ secret: null }, /`secret` is null/],
    [{ tls: undefined }, /`tls` is undefined/],
    [{ secret: { file: undefined } }, /must be a string, or \{ file \}/],
    [{ secret: Buffer.from(SECRET) }, /must be a string, or \{ file \}/],
  ])('that is not there opens the links to nobody: %o is refused', (proof, message) => {
    expect(() => tcpTransport(proof as never)).toThrow(message);
  });

  test('links without any are refused, except on this machine alone', () => {
    const said = (proof: TcpTransportOptions, address: string) => {
      const log: string[] = [];
      const request = {
        clusterId: 1,
        nodeId: 1,
        address,
        log: (_: string, text: string) => log.push(text),
      };
      tcpTransport(proof).create(request);
      return log.join();
    };
    for (const proof of [{}, { listen: '127.0.0.1:7001' }])
      expect(() => said(proof, '10.0.0.1:7001')).toThrow(/10.0.0.1:7001 .*allowInsecurePeers/);
    expect(said({ allowInsecurePeers: true }, '10.0.0.1:7001')).toBe('');
    expect(said({}, '127.0.0.1:7001') + said({ secret: SECRET }, '10.0.0.1:7001')).toBe('');
  });

  test('a node that is closed does not wait for strangers in their handshake', async () => {
    const [node] = (await clusterOf([{ secret: SECRET }])) as [KontikiNode<Counter>];
    const member = await end(1, { secret: SECRET }, {});
    const [host, port] = member.address.split(':') as [string, string];
    const strangers = Array.from({ length: 100 }, () => net.connect(Number(port), host));
    for (const stranger of strangers) stranger.on('error', () => {}).resume();
    await Promise.all(strangers.map(one => new Promise(resolve => one.once('connect', resolve))));
    // More of them than there are places keep nobody out.
    expect(await (await end(2, { secret: SECRET }, {})).ask(member.address)).toBe('answers');
    const startedAt = performance.now();
    await closing.splice(2, 1)[0]!();
    onQuietMachine(() => expect(performance.now() - startedAt).toBeLessThan(2000));
    await node.close();
  });
});

describe.skipIf(!hasOpenssl())('certificates', () => {
  let authority: Authority;
  const proofOf = (name: string, hosts: string[], by = authority): MemberProof => {
    return { tls: { ...by.issue(name, hosts), caFile: by.certFile } };
  };
  beforeEach(() => {
    authority = new Authority(dir);
  });

  test('let members agree, and keep out those of another authority and those without', async () => {
    const proof = proofOf('member', ['127.0.0.1']);
    const nodes = await clusterOf([proof, proof, proof]);
    await Promise.all(nodes.map(node => node.ready));
    expect(await nodes[0]!.propose(1)).toBe(1);
    const member = await end(1, proof, {});
    const foreign = proofOf('foreign', ['127.0.0.1'], new Authority(dir, 'other'));
    for (const other of [{}, foreign, { secret: SECRET }]) {
      const stranger = await end(2, other, {});
      expect(await stranger.ask(member.address)).not.toBe('answers');
      expect(await member.ask(stranger.address)).not.toBe('answers');
    }
    expect(member.met).toEqual([]);
  });

  test('are checked also where NODE_TLS_REJECT_UNAUTHORIZED turns that off for other connections', async () => {
    const foreign = proofOf('foreign', ['127.0.0.1'], new Authority(dir, 'other'));
    const impostor = await end(2, foreign, {});
    const member = await end(1, proofOf('member', ['127.0.0.1']), {});
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    closing.push(() => vi.unstubAllEnvs());
    expect(await member.ask(impostor.address)).toMatch('not signed by a CA');
    member.link(2, impostor.address);
    await vi.waitFor(() => expect(member.log.join()).toMatch('not signed by a CA'), 15_000);
    expect(impostor.met).toEqual([]);
  });

  test('that are not taken are told of on both sides, in words', async () => {
    const other = new Authority(dir, 'other');
    const foreign = await end(2, proofOf('foreign', ['127.0.0.1'], other), {});
    const trusting = { ...other.issue('guest', ['127.0.0.1']), caFile: authority.certFile };
    const guest = await end(3, { tls: trusting }, {});
    const member = await end(1, proofOf('member', ['127.0.0.1']), {});
    const plain = await end(4, {}, {});
    expect(await member.ask(foreign.address)).toMatch('not signed by a CA that this side trusts');
    expect(await guest.ask(member.address)).toMatch('Its log says why');
    expect(member.log.join()).toMatch('not signed by a CA that this side trusts');
    expect(await member.ask(plain.address)).toMatch('during the TLS handshake');
    expect(plain.log.join()).toMatch('it speaks TLS, and this node does not');
  });

  test('speak for the member whose address they name, and for no other', async () => {
    const known = { 2: 'localhost:1' };
    const member = await end(1, proofOf('one', ['127.0.0.1']), known);
    const thief = await end(2, proofOf('three', ['127.0.0.1']), {});
    thief.link(1, member.address);
    await vi.waitFor(() => {
      expect(member.log.join()).toContain(
        'claims to be node 2 at localhost:1, but its certificate does not name that host',
      );
    }, 15_000);
    await vi.waitFor(() => expect(thief.log.join()).toContain('Its log says why'), 15_000);
    expect(await thief.ask(member.address)).toMatch('another certificate? Its log says why');
    expect(await member.ask(thief.address)).toMatch(/does not name that host/);
    expect(member.met).toEqual([]);
    const true2 = await end(2, proofOf('two', ['localhost', '127.0.0.1']), {});
    true2.link(1, member.address);
    await vi.waitFor(() => expect(true2.state(1)).toBe('connected'), 15_000);
    expect(member.met).toContain(2);
  });

  test('let a joining member, which has no id yet, ask who is there', async () => {
    const member = await end(1, proofOf('member', ['127.0.0.1']), {});
    const problemFor = (proof: MemberProof) => {
      const request = { clusterId: 0, nodeId: 0, address: '127.0.0.1:0', log() {} };
      const transport = tcpTransport(proof).create(request);
      closing.push(() => transport.close());
      return new Promise(resolve => transport.ask(member.address, one => resolve(one.problem)));
    };
    expect(await problemFor(proofOf('joining', ['joining.example']))).toBeNull();
    const foreign = new Authority(dir, 'other').issue('foreign', ['127.0.0.1']);
    expect(await problemFor({ tls: { ...foreign, caFile: authority.certFile } })).not.toBeNull();
    expect(member.met).toEqual([]);
  });

  test('that are made for servers alone are told of in words: members are clients, too', async () => {
    const member = await end(1, proofOf('member', ['127.0.0.1']), {});
    const files = authority.issue('server', ['127.0.0.1'], ['extendedKeyUsage = serverAuth']);
    const server = await end(2, { tls: { ...files, caFile: authority.certFile } }, {});
    expect(await server.ask(member.address)).not.toBe('answers');
    await vi.waitFor(
      () => expect(member.log.join()).toMatch(/clientAuth, and members both/),
      15_000,
    );
  });

  test('without an authority are refused: all the world could be a member', () => {
    const tls = { ...authority.issue('x'), caFile: '' };
    expect(() => tcpTransport({ tls })).toThrow(/the CA that signs/);
    const mixed = {
      certFile: authority.issue('a').certFile,
      keyFile: authority.issue('b').keyFile,
    };
    const files = { ...mixed, caFile: authority.certFile };
    expect(() => tcpTransport({ tls: files })).toThrow(/does not belong to the certificate/);
    const { keyFile, caFile } = files;
    expect(() => tcpTransport({ tls: { keyFile, caFile } as never })).toThrow(/`tls.certFile` is/);
    const misspelled = { ...authority.issue('b'), caFile, crlfile: 'revoked' };
    expect(() => tcpTransport({ tls: misspelled })).toThrow(/Did you mean crlFile\?/);
  });
});
