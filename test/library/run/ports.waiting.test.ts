// Rules `tcp-gate`, `open-ports`, `trusted-proxies` and `bound-address` with real launchers, in a network namespace. tunnel.test.ts has the relay and its gate.

import { describe, expect, test } from 'vitest';
import { hasProgram, requirement } from '../../support/requirements.ts';
import { CLI, dirOf, Launchers, type Member, type Start } from './launchers.ts';
import { HAS_NETWORKS, OwnNetwork } from './own-network.ts';

const WAIT = { timeout: 60_000, interval: 200 };
const SERVES = 'the application serves';
const LOCAL = '127.0.0.1';
/** It tells each client its address, also at the ports of MORE, and opens the port 2300 for the path /open. */
const APPLICATION = `
  const { PORT, HOST, DATA, MORE = '' } = process.env;
  fs.writeFileSync(DATA + '/file', '');
  const listen = (port, host) => http.createServer(({ url, socket, headers }, response) => {
    if (url === '/open') listen(2300, '0.0.0.0');
    response.end(socket.remoteAddress + ' for ' + headers['x-forwarded-for']);
  }).listen(port, host);
  for (const [, host, port] of MORE.matchAll(/(\\S+):(\\d+)/g)) listen(port, host);
  listen(PORT, process.env.EVERYWHERE ?? HOST);`;

const inNetwork = (network: OwnNetwork, member: Member): Start => ({
  dir: dirOf(member),
  file: null,
  before: network.enter,
  command: [process.execPath, '-e', APPLICATION],
});

const isPossible = hasProgram('curl') && requirement('network namespaces', HAS_NETWORKS);

describe.runIf(isPossible)('kontiki run', { timeout: 180_000 }, () => {
  test('serves each sender as its HOST and --proxies say, at each node and port', async () => {
    using network = await OwnNetwork.create();
    await using cluster = await Launchers.create(3, member => inNetwork(network, member));
    const [local, listed, open] = cluster.members as [Member, Member, Member];
    const start = (member: Member, n: number, HOST: string, ...flags: string[]) =>
      member.start({
        flags: ['--tcp', `220${n}:2222`, ...flags],
        env: {
          HOST,
          MORE: `${LOCAL}:2222`,
          KONTIKI_SECRET: 'a-secret-for-the-tests',
          KONTIKI_PEERS: '10.0.0.1:7001,10.0.0.2:7002,10.0.0.3:7003',
          KONTIKI_ADDRESS: `10.0.0.${n}:700${n}`,
        },
      });
    const CLAIM = 'X-Forwarded-For: 203.0.113.9';
    const get = (from: string, host: string, port: number, path = '/') =>
      network.get(from, `http://${host}:${port}${path}`, CLAIM);
    const fromNode = (client: string) =>
      expect.stringMatching(new RegExp(`^200 (10|192)\\.\\S+ for ${client}$`));
    start(local, 1, LOCAL);
    start(listed, 2, '0.0.0.0', '--proxies', '192.0.2.4/30');
    start(open, 3, '192.0.2.1', '--proxies', 'none');
    const probes = () =>
      Promise.all([
        get(LOCAL, LOCAL, local.port, '/_kontiki/ready'),
        get('10.0.0.9', '10.0.0.2', listed.port, '/_kontiki/ready'),
        get('192.0.2.9', '192.0.2.1', open.port, '/_kontiki/ready'),
      ]);
    await expect.poll(probes, WAIT).toEqual(['200 ok', '200 ok', '200 ok']);
    const moveTo = async (member: Member, n: number) => {
      const url = `http://${LOCAL}:${member.adminPort}`;
      await network.run(
        process.execPath,
        CLI,
        'transfer-leader',
        `10.0.0.${n}:700${n}`,
        '--url',
        url,
      );
      await member.logs(`${SERVES} on this node`);
    };

    await moveTo(local, 1);
    expect(await get('192.0.2.9', '192.0.2.1', open.port)).toEqual(fromNode('192.0.2.9'));
    expect(await get(LOCAL, LOCAL, listed.port)).toBe(`200 ${LOCAL} for 203.0.113.9`);
    for (const port of [local.port, 2201])
      expect(await get('10.0.0.9', '10.0.0.1', port)).toBe('000 ');
    expect(await get('10.0.0.9', '10.0.0.3', open.port)).toBe('000 ');
    // The list does not restrict --tcp, whose bytes pass unchanged.
    expect(await get('10.0.0.9', '10.0.0.2', 2202)).toEqual(fromNode('203.0.113.9'));
    expect(await get(LOCAL, LOCAL, 2202)).toBe(`200 ${LOCAL} for 203.0.113.9`);

    await moveTo(listed, 2);
    expect(await get('192.0.2.5', '10.0.0.2', listed.port)).toEqual(fromNode('203.0.113.9'));
    expect(await get('10.0.0.9', '10.0.0.2', listed.port)).toMatch(/^403/);
    expect(await get('192.0.2.9', '192.0.2.1', open.port)).toMatch(/^403/);
    expect(await get('10.0.0.9', '10.0.0.2', 2202)).toEqual(fromNode('203.0.113.9'));
    expect(await get(LOCAL, LOCAL, 2201)).toBe(`200 ${LOCAL} for 203.0.113.9`);
  });

  test('fails a start with an open port, and reports one that opens later', async () => {
    using network = await OwnNetwork.create();
    await using cluster = await Launchers.create(1, member => inNetwork(network, member));
    const [node] = cluster.members as [Member];
    const env = { MORE: `0.0.0.0:2222 10.0.0.1:9100 ${LOCAL}:9200`, EVERYWHERE: '0.0.0.0' };
    node.start({ env, flags: ['--tcp', '22:2222'] });
    await node.logs(/failed.*listens on 0.0.0.0:2222 and 10.0.0.1:9100, .*--tcp.*--allow-port/);
    expect(node.log).not.toContain(SERVES);
    await node.stop();

    node.start({ env, flags: ['--tcp', '22:2222', '--allow-port', '2222,9000-9100'] });
    await node.logs(SERVES);
    expect(await network.get(LOCAL, `http://${LOCAL}:22/open`)).toMatch(/^200/);
    await node.logs(/PORT_UNGUARDED.*listens on 0.0.0.0:2300\./);
    const status = () =>
      network.run(process.execPath, CLI, 'status', '--url', `http://${LOCAL}:${node.adminPort}`);
    await expect.poll(status, WAIT).toMatch(/^degraded/);
  });

  test('finds the port of a process that it may not inspect', async () => {
    using network = await OwnNetwork.create();
    await using cluster = await Launchers.create(1, member => inNetwork(network, member));
    const script = `import ctypes, socket, time
ctypes.CDLL(None).prctl(4, 0)  # PR_SET_DUMPABLE
with socket.create_server(("0.0.0.0", 2222)): time.sleep(180)`;
    const node = cluster.members[0]!.start({
      before: [...network.enter, 'setpriv', '--bounding-set=-sys_ptrace', '--inh-caps=-sys_ptrace'],
      command: ['python3', '-c', script],
      flags: ['--tcp', '22:2222'],
      ready: '2222',
    });
    await node.logs(/failed.*listens on 0.0.0.0:2222, /);
  });

  test('starts no application while an earlier instance has a port of --tcp', async () => {
    using network = await OwnNetwork.create();
    const start = (member: Member): Start => ({
      ...inNetwork(network, member),
      env: { MORE: `${LOCAL}:2222` },
      ready: '2222',
    });
    await using earlier = await Launchers.create(1, start);
    await using cluster = await Launchers.create(1, start);
    await earlier.members[0]!.start({ flags: ['--tcp', '22:2222'] }).logs(SERVES);
    const node = cluster.members[0]!.start({ flags: ['--tcp', '23:2222'] });
    await node.logs(/failed.*has not started listens on port 2222/);
    expect(node.log).not.toContain('started the application');
    const held = network.get(LOCAL, `http://${LOCAL}:23/`);
    await earlier.stopAll();
    expect(await held).toMatch(/^200/);
  });
});
