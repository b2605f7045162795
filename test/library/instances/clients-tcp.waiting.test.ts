// Clients over real TCP, with the same options as the member beside them.

import { expect, onTestFinished, test } from 'vitest';
import {
  createNode,
  type InstanceNodeOptions,
  tcpTransport,
} from '../../../src/library/entry/index.ts';
import type { NoMachine } from '../../../src/library/node/interfaces/no-machine.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';

type Options = Omit<InstanceNodeOptions<NoMachine>, 'machine'>;

const secret = '0123456789abcdef0123456789abcdef';
const TIMEOUT_MS = 120_000;

async function startService(transportAt: (listen: string) => Options['transport']) {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const options = {
    instances: [address],
    address,
    foundersMin: 1,
    requestTimeoutMs: 30_000,
    transport: transportAt(address),
  };
  const member = await createNode(options);
  onTestFinished(() => member.kill());
  await member.ready;
  const open = async (more: Partial<Options> = {}) => {
    const client = await createNode({ ...options, role: 'client', ...more });
    onTestFinished(() => client.close());
    return client;
  };
  const expectProblem = async (more: Partial<Options>, why: RegExp) => {
    const client = await open(more);
    await expect.poll(() => client.health().problem).toMatch(why);
    await expect(client.map('m').get('a', { timeoutMs: 10 })).rejects.toThrow(why);
  };
  return { member, open, expectProblem };
}

test(
  'a client needs the secret and the scope, and no port',
  async () => {
    const { member, open, expectProblem } = await startService(listen =>
      tcpTransport({ secret, listen, scope: 'a' }),
    );
    const client = await open();
    await client.map('m').set('a', 1);
    expect(await client.map('m').get('a')).toBe(1);
    await client.lock('a', { ttlMs: 3000 });
    await client.kill();
    await member.lock('a');
    expect(member.report().links).toEqual([]);
    await expectProblem({ transport: tcpTransport({ secret: `other ${secret}` }) }, /secret/);
    await expectProblem({ transport: tcpTransport({ secret, scope: 'b' }) }, /scope/);
    await expect(open({ role: 'member' })).rejects.toThrow(/EADDRINUSE.*role: 'client'/);
    await expect(open({ role: 'guest' as never })).rejects.toThrow(/'member' or 'client'/);
  },
  TIMEOUT_MS,
);

test.skipIf(!hasOpenssl())(
  "a client needs a certificate from the members' CA, for any host",
  async () => {
    const dir = testDirectory();
    const ca = new Authority(dir);
    const tls = (issuer: Authority, name: string, hosts: string[] = []) =>
      tcpTransport({ tls: { caFile: ca.certFile, ...issuer.issue(name, hosts) } });
    const { member, open, expectProblem } = await startService(() =>
      tls(ca, 'member', ['127.0.0.1']),
    );
    await (await open({ transport: tls(ca, 'script') })).map('m').set('a', 1);
    expect(await member.map('m').get('a')).toBe(1);
    await expectProblem(
      { transport: tls(new Authority(dir, 'other'), 'stranger') },
      /certificate|closed the connection/,
    );
  },
  TIMEOUT_MS,
);
