// Node 2 has restarted, and node 1 can't dial it: its name still leads to the old address.

import assert from 'node:assert/strict';
import { afterEach, describe, expect, test } from 'vitest';
import { Member } from '../../../../test/core/conformance/transport.ts';
import { heartbeat, snapshotChunk } from '../../../../test/core/conformance/transport-messages.ts';
import {
  helloBytes,
  ManualClock,
  RawEnd,
  RawServer,
} from '../../../../test/core/conformance/transport-tools.ts';
import { decodeHello } from '../../engine/wire/handshake.ts';
import type { Introduction } from '../../engine/wire/introduction.ts';
import { parseSecrets } from '../../tls/secrets.ts';
import { parseAddress } from '../address.ts';
import { TCP_LIMITS } from './host.ts';
import { secretSockets } from './secure.ts';
import { plainSockets, type SocketLayer } from './sockets.ts';
import { TcpTransport } from './system-transport.ts';

const NAME = 'pod-2:2380';
const opened: { close(): Promise<void> }[] = [];
afterEach(() => Promise.all(opened.splice(0).map(each => each.close())));

function introduction(address: string, run: number): Introduction {
  const rest = { returns: false, isLed: false, index: 1, members: [], origin: null };
  return { cluster: 9, birth: 1, run, address, formats: 4, reads: 5, ...rest };
}

async function start(nodeId: number, layer: SocketLayer, own: Introduction) {
  const clock = new ManualClock();
  const dns = { address: '127.0.0.1:1' };
  const dials: string[] = [];
  const sockets: SocketLayer = {
    ...layer,
    dial(target, ready) {
      dials.push(target.purpose);
      const resolved = target.host === 'pod-2' ? parseAddress(dns.address) : {};
      return layer.dial({ ...target, ...resolved }, ready);
    },
  };
  const options = { clusterId: 7, nodeId, listen: '127.0.0.1:0', clock, sockets, random: () => 1 };
  const member = new Member(nodeId, log => new TcpTransport({ ...options, log }));
  const transport = member.transport as TcpTransport;
  opened.push(transport);
  transport.guard({ introduction: own, addressesOf: () => [], refusal: () => null, met() {} });
  await transport.start(member);
  return Object.assign(member, { address: transport.address!, clock, dns, dials });
}

async function pair(layer = plainSockets) {
  const one = await start(1, layer, introduction('', 1));
  const two = await start(2, layer, introduction(NAME, 2));
  one.transport.setPeers([{ id: 2, address: NAME }]);
  await one.until(() => one.logged('PEER_UNREACHABLE'));
  two.transport.setPeers([{ id: 1, address: one.address }]);
  await two.until(() => two.said('connected 1') === 1);
  two.clock.advance(TCP_LIMITS.reverseAfterMs);
  return { one, two };
}

const secrets = parseSecrets(Buffer.from('a secret of the members'), 'test', () => {});
const LAYERS = {
  plain: plainSockets,
  'with a secret': secretSockets(
    () => secrets,
    () => {},
  ),
};

describe.each(Object.entries(LAYERS))('%s', (_, layer) => {
  test('a peer that cannot dial sends messages and snapshots on reverse connections', async () => {
    const { one, two } = await pair(layer);
    await one.until(() => one.said('connected 2') === 1);
    one.send(heartbeat(1, 2, 1));
    two.send(heartbeat(2, 1, 2));
    await two.until(() => two.received.length === 1);
    await one.until(() => one.received.length === 1);
    assert.equal(two.link(1).hears, true);

    two.clock.advance(0);
    await expect
      .poll(() => {
        one.send(snapshotChunk(1, 2, 3, 1000));
        return two.received.at(-1)!.kind;
      })
      .toBe('snapshot');
    assert.deepEqual(two.dials, ['messages', 'reverse-messages', 'reverse-snapshot']);
  });
});

test('the failed dial is reported until the name is right, and the connection is kept', async () => {
  const { one, two } = await pair();
  await one.until(() => one.said('connected 2') === 1);
  await expect.poll(() => one.link(2).dialProblem).toMatch(/refused/i);
  assert.equal(one.link(2).state, 'connected');

  one.dns.address = two.address;
  one.clock.advance(TCP_LIMITS.pingIntervalMs);
  await expect.poll(() => one.link(2).dialProblem).toBeUndefined();
  assert.deepEqual(one.news, ['connected 2']);
});

test.each(Object.entries(LAYERS))(
  'two nodes with stale names find each other through a third: %s',
  async (_, layer) => {
    const stale = new Set<string>();
    // A stale name leads to a closed port, unless the dial has an IP address.
    const withDns: SocketLayer = {
      ...layer,
      dial(target, ready) {
        if (target.ip !== undefined) return layer.dial(target, ready);
        const port = stale.has(target.host) ? 1 : target.port;
        return layer.dial({ ...target, host: '127.0.0.1', port }, ready);
      },
    };
    const nodes = await Promise.all([1, 2, 3].map(id => start(id, withDns, introduction('', id))));
    const peers = nodes.map(({ node: id, address }) => ({
      id,
      address: address.replace('127.0.0.1', `member-${id}`),
    }));
    const [one, two, three] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]];
    stale.add('member-2').add('member-3');
    one.transport.setPeers(peers);
    two.transport.setPeers(peers);
    await two.until(() => two.said('connected 1') === 1);
    two.clock.advance(TCP_LIMITS.reverseAfterMs);
    await one.until(() => one.said('connected 2') === 1);

    three.transport.setPeers(peers);
    await three.until(() => three.said('connected 2') === 1);
    three.clock.advance(TCP_LIMITS.reverseAfterMs);
    await two.until(() => two.said('connected 3') === 1);
    two.send(heartbeat(2, 3, 1));
    await three.until(() => three.received.length === 1);
  },
);

test('no offer is made to a peer that has dialed in time', async () => {
  const one = await start(1, plainSockets, introduction('', 1));
  const two = await start(2, plainSockets, introduction(NAME, 2));
  one.dns.address = two.address;
  one.transport.setPeers([{ id: 2, address: NAME }]);
  two.transport.setPeers([{ id: 1, address: one.address }]);
  await one.until(() => one.said('connected 2') === 1);
  await two.until(() => two.said('connected 1') === 1);
  two.clock.advance(2 * TCP_LIMITS.reverseAfterMs);
  assert.deepEqual(two.dials, ['messages']);
});

describe('an offer', () => {
  const offer = (to: { address: string }, own: Introduction, fields = {}) => {
    const end = RawEnd.dial(to.address);
    end.send(helloBytes({ purpose: 'reverse-messages', introduction: own, ...fields }));
    return end;
  };

  /** Node 1, whose own connection leads to the process `run` of node 2. */
  async function connectedTo(run: number) {
    const one = await start(1, plainSockets, introduction('', 1));
    const server = await RawServer.listen();
    opened.push(server);
    one.dns.address = server.address;
    one.transport.setPeers([{ id: 2, address: NAME }]);
    const end = await server.connection(1);
    await end.hello();
    end.send(helloBytes({ introduction: introduction(NAME, run) }));
    await one.until(() => one.said('connected 2') === 1);
    return one;
  }

  test('replaces a connection to an earlier process, which may never be reset', async () => {
    const one = await connectedTo(5);
    const end = offer(one, introduction(NAME, 6));
    await one.until(() => one.said('connected 2') === 2);
    await end.hello();
    assert.equal(decodeHello(end.received).refusal, null);
  });

  test.each([
    ['the same process is connected', introduction(NAME, 5), {}],
    ['the peer has moved', introduction('elsewhere:2380', 6), {}],
    ['it comes from another cluster', { ...introduction(NAME, 6), cluster: 10 }, {}],
    ['it comes from a node that is no peer', introduction(NAME, 6), { nodeId: 3 }],
  ])('is declined if %s', async (_, own, fields) => {
    const one = await connectedTo(5);
    await offer(one, own, fields).closed();
    assert.deepEqual(one.news, ['connected 2']);
  });
});
