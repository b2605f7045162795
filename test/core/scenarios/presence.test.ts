// What the TCP transport reports about a peer, on simulated sockets.

import { expect, test } from 'vitest';
import type { Presence } from '../../../src/core/engine/wire/transport.ts';
import { SocketTransport } from '../../../src/core/transport/tcp/transport.ts';
import { PeerNetwork } from '../../../src/verify/sim/host/network/network.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { Process } from '../../../src/verify/sim/time/process.ts';
import { World } from '../../../src/verify/sim/time/world.ts';

const PLAN = {
  delayMs: 0.1,
  bytesPerMs: 0,
  lossRate: 0,
  reorderRate: 0,
  corruptRate: 0,
  crashHints: true,
};

const INTRODUCTION = {
  cluster: 9,
  birth: 1,
  returns: false,
  isLed: false,
  index: 1,
  members: [],
  origin: null,
  formats: 4,
  reads: 5,
};

/** Node 1 watches node 2, which listens at n2:1, and dials it at `routes`. */
async function pair(routes: [string, ...string[]], plan = {}) {
  const world = new World();
  const network = new PeerNetwork(world, new Prng(1), { ...PLAN, ...plan });
  const seen: Presence[] = [];
  const start = (nodeId: number, address: string, presence = (_: number, __: Presence) => {}) => {
    const process = new Process(world, nodeId, 0);
    const addressesBeside = () => (nodeId === 1 ? routes : []);
    const options = { clusterId: 7, nodeId, listen: `n${nodeId}:1`, addressesBeside };
    const transport = new SocketTransport(options, network.environment(process, null));
    const advertised = nodeId === 2 ? routes[0] : options.listen;
    const introduction = { ...INTRODUCTION, run: world.now + 1, address: advertised };
    transport.guard({ introduction, addressesOf: () => [], refusal: () => null, met() {} });
    transport.setPeers([{ id: 3 - nodeId, address }]);
    process.requests += 1;
    void transport.start({ receive() {}, unreachable() {}, presence });
    process.stir();
    return process;
  };
  start(1, routes[0], (_, presence) => void seen.push(presence));
  const peer = start(2, 'n1:1');
  const seenWithin = async (ms: number) => {
    await world.runUntil(world.now + 1000 * ms);
    return [...new Set(seen.splice(0))];
  };
  expect(await seenWithin(3000)).toContain('connected');
  const kill = (losesPower: boolean) => {
    peer.die();
    network.killed(peer, losesPower);
  };
  const restart = () => {
    start(2, 'n1:1');
  };
  return { world, network, peer, kill, restart, seenWithin };
}

test('a killed process is gone after one redial', async () => {
  const { kill, seenWithin } = await pair(['n2:1']);
  kill(false);
  expect(await seenWithin(15)).toEqual(['disconnected', 'closed', 'gone']);
});

test('a process that is killed just after a reconnect is gone after one redial too', async () => {
  const { world, network, kill, seenWithin } = await pair(['n2:1']);
  network.cut(1, 2);
  network.reset(1, 2);
  await world.runUntil(world.now + 30_100_000);
  network.healAll();
  while (!(await seenWithin(10)).includes('connected'));
  await seenWithin(60);
  kill(false);
  expect(await seenWithin(15)).toContain('gone');
});

test('a killed process stays closed if no dial is refused', async () => {
  const { kill, seenWithin } = await pair(['n2:1'], { noRefusals: true });
  kill(false);
  expect(await seenWithin(30_000)).toEqual(['disconnected', 'closed']);
});

test('a new process shows that the old one is gone', async () => {
  const { kill, restart, seenWithin } = await pair(['n2:1']);
  kill(false);
  restart();
  expect(await seenWithin(3000)).toEqual(['disconnected', 'closed', 'gone', 'connected']);
});

test('a paused process is gone only once it is killed', async () => {
  const { world, peer, kill, seenWithin } = await pair(['n2:1']);
  world.pause(peer, world.now + 60e6);
  expect(await seenWithin(30_000)).toEqual(['disconnected']);
  kill(false);
  expect(await seenWithin(1010)).toEqual(['gone']);
});

test('a silent machine is not gone, even if another of its addresses refuses', async () => {
  const { kill, seenWithin } = await pair(['n2:1', 'unused:1']);
  kill(true);
  expect(await seenWithin(30_000)).toEqual(['disconnected']);
});

test.each(['n2:1', 'outdated:1'])(
  'a peer that is dialed at %s is not gone after a reset',
  async address => {
    const { network, seenWithin } = await pair([address]);
    for (let i = 0; i < 10; i++) {
      network.reset(1, 2);
      const seen = await seenWithin(3000);
      expect(seen.filter(one => one !== 'closed')).toEqual(['disconnected', 'connected']);
    }
  },
);
