// The TCP transport on the simulator's sockets: the conformance suite, and the faults that only the simulator injects.

import { expect, test } from 'vitest';
import type { Answer } from '../../../src/core/engine/wire/transport.ts';
import type { Connections } from '../../../src/core/transport/tcp/connections.ts';
import { SocketTransport } from '../../../src/core/transport/tcp/transport.ts';
import { PeerNetwork } from '../../../src/verify/sim/host/network/network.ts';
import type { SimSocket } from '../../../src/verify/sim/host/network/socket.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { Process } from '../../../src/verify/sim/time/process.ts';
import { World } from '../../../src/verify/sim/time/world.ts';
import {
  type CreateOptions,
  Member,
  type TransportHarness,
  transportConformance,
} from './transport.ts';
import { heartbeat } from './transport-messages.ts';

const PLAN = { delayMs: 0.1, bytesPerMs: 0, lossRate: 0, reorderRate: 0.1, corruptRate: 0 };
const addressOf = (pod: number) => `pod-${pod}:2380`;

function processOf(world: World, pod: number): Process {
  return Object.assign(new Process(world, pod, 10), { requests: 1 });
}

/** Cuts and stalls single connections, as the harness for real sockets does. Virtual time runs until dispose(). */
class SimHarness implements TransportHarness {
  readonly queueMessagesMax = 512;
  readonly address = addressOf;
  readonly #world = new World();
  readonly #network = new PeerNetwork(this.#world, new Prng(1), PLAN);
  readonly #dialed = new Map<string, SimSocket>();
  readonly #cuts = new Set<string>();
  readonly #stalls = new Set<string>();
  readonly #running = this.#run();

  create({ node, clusterId, log }: CreateOptions): SocketTransport {
    const environment = this.#network.environment(processOf(this.#world, node), null);
    const sockets: Connections = {
      ...environment.sockets,
      dial: (target, ready) => {
        const route = `${node}>${target.peer} ${target.purpose}`;
        const port = this.#cuts.has(route) ? 1 : target.port;
        const socket = environment.sockets.dial({ ...target, port }, ready) as SimSocket;
        this.#dialed.set(route, socket);
        return socket.on('data', () => this.#stalls.has(route) && socket.peer!.pause());
      },
    };
    const limits = { queueMessagesMax: this.queueMessagesMax };
    return new SocketTransport(
      { clusterId, nodeId: node, listen: addressOf(node), log, limits },
      { ...environment, sockets },
    );
  }

  cut(from: number, to: number): void {
    this.#cuts.add(`${from}>${to} messages`);
    this.#dialed.get(`${from}>${to} messages`)!.fail('EHOSTUNREACH');
  }

  heal(from: number, to: number): void {
    this.#cuts.delete(`${from}>${to} messages`);
  }

  stall(from: number, to: number, purpose: string): void {
    this.#stalls.add(`${from}>${to} ${purpose}`);
    this.#dialed.get(`${from}>${to} ${purpose}`)?.peer?.pause();
  }

  resume(from: number, to: number, purpose: string): void {
    this.#stalls.delete(`${from}>${to} ${purpose}`);
    this.#dialed.get(`${from}>${to} ${purpose}`)?.peer?.resume();
  }

  dispose(): Promise<void> {
    this.#world.halted = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#world.halted) {
      await new Promise(resolve => setImmediate(resolve));
      await this.#world.runUntil(this.#world.now + 1000);
    }
  }
}

transportConformance('TCP on simulated sockets', () => new SimHarness(), { isolates: true });

async function pair(secrets: (string | null)[] = ['one', 'one'], plan = PLAN) {
  const world = new World();
  const network = new PeerNetwork(world, new Prng(1), plan);
  const pass = () => world.runUntil(world.now + 10e6);
  const start = (pod: number) => {
    const process = processOf(world, pod);
    const request = { clusterId: 7, nodeId: pod, address: addressOf(pod), log() {} };
    const transport = network.transport(process, request, { secret: secrets[pod - 1] });
    const member = new Member(pod, () => transport);
    transport.setPeers([1, 2].map(id => ({ id, address: addressOf(id) })));
    void transport.start(member);
    return Object.assign(member, { process, transport });
  };
  const a = start(1);
  const b = start(2);
  const probe = async () => {
    const answer = new Promise<Answer>(resolve => a.transport.ask(addressOf(2), resolve));
    await pass();
    return answer;
  };
  await pass();
  return { world, network, a, b, start, pass, probe };
}

test('a dead process refuses connections, and its successor takes the address', async () => {
  const { a, b, start, pass, probe } = await pair();
  b.process.die();
  expect(await probe()).toMatchObject({ isRefused: true, isThere: false });
  start(2);
  await pass();
  expect(a.news).toEqual(['connected 2', 'unreachable 2', 'connected 2']);
});

test('a paused process accepts connections and is silent', async () => {
  const { world, a, b, pass, probe } = await pair();
  world.pause(b.process, world.now + 11e6);
  expect(await probe()).toEqual({ problem: expect.stringContaining('in time'), isThere: true });
  await pass();
  expect(a.transport.isUp(2)).toBe(true);
});

test('a partition hides even a refusal, until it heals', async () => {
  const { network, b, probe } = await pair();
  network.cut(2, 1);
  b.process.die();
  expect(await probe()).toEqual({ problem: expect.stringContaining('in time'), isThere: false });
  network.healAll();
  expect(await probe()).toMatchObject({ isRefused: true });
});

test.each([
  ['one', 'two'],
  ['one', null],
  [null, 'one'],
])('the secrets %s and %s give no link', async (...secrets) => {
  const { a, probe } = await pair(secrets);
  expect(await probe()).toMatchObject({
    problem: expect.stringContaining('secret'),
    isThere: true,
  });
  expect(a.news).toEqual([]);
});

test('lost packets only delay messages, and a reset drops them', async () => {
  const { network, a, b, pass } = await pair(undefined, { ...PLAN, lossRate: 0.3 });
  const sent = Array.from({ length: 50 }, (_, round) => heartbeat(1, 2, round));
  for (const message of sent) a.send(message);
  await pass();
  a.send(heartbeat(1, 2, 99));
  network.reset(1, 2);
  await pass();
  expect(b.received).toEqual(sent);
  expect(a.said('connected 2')).toBe(2);
});
