// Two proxies in one process, a standby in front of the active one. They have the real gate, whose majority the test controls.

import { once } from 'node:events';
import * as http from 'node:http';
import { type AddressInfo, connect, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { secretSockets } from '../../../src/core/transport/tcp/secure.ts';
import { Gate } from '../../../src/library/run/launcher/gate.ts';
import { OpenRequests } from '../../../src/library/run/launcher/open-requests.ts';
import type { Route } from '../../../src/library/run/launcher/route.ts';
import { type ProxyOptions, ProxyServer } from '../../../src/library/run/proxy/proxy.ts';
import { Deposed } from '../../../src/library/run/state/page-writer.ts';
import { freePorts } from '../../support/process-ports.ts';

export const HOST = '127.0.0.1';
/** Long enough for a wrong answer to arrive. A slow machine can only make such a test pass. */
export const QUIET_MS = 150;

export const socketsWith = (secret: number) =>
  secretSockets(
    () => [{ identity: `${secret}`, key: Buffer.alloc(32, secret) }],
    () => {},
  );

export class Majority {
  /** The application has committed something that is in no batch. */
  hasChanges = false;
  /** The batches and confirmations that wait. */
  waiting = 0;
  readonly ended = new AbortController();
  readonly gate: Gate;
  #silence: PromiseWithResolvers<void> | null = null;

  constructor() {
    const round = async () => {
      this.waiting += 1;
      await this.#silence?.promise;
      this.waiting -= 1;
    };
    const majority = this;
    const changes = {
      get hasChanges() {
        return majority.hasChanges;
      },
      take: () => {
        this.hasChanges = false;
        return [] as never;
      },
    };
    const writer = { write: () => round().then(() => true), tidy: async () => {}, isTidy: true };
    this.gate = new Gate({ changes, writer, confirm: round, ended: this.ended });
  }

  /** As for a node that is cut off, and does not know yet that it has been deposed. */
  fallSilent(): void {
    this.#silence = Promise.withResolvers();
  }

  answerAgain(): void {
    this.#silence!.resolve();
    this.#silence = null;
  }

  /** Resolves once something has asked the gate for passage. */
  asked(): Promise<void> {
    const pass = this.gate.pass.bind(this.gate);
    return new Promise(resolve => {
      this.gate.pass = ticket => {
        resolve();
        return pass(ticket);
      };
    });
  }

  depose(): void {
    this.ended.abort(new Deposed());
  }
}

export interface TestOptions extends Partial<ProxyOptions> {
  /** The application's port for a --tcp at `tcpPort`. */
  readonly ownPort?: number;
}

export async function proxyFor(route: Route | null, options: TestOptions = {}) {
  const [port, tcpPort] = (await freePorts(2)) as [number, number];
  const logged: string[] = [];
  const log = (_: string, line: string) => void logged.push(line);
  const tcp = options.ownPort === undefined ? [] : [{ port: tcpPort, own: options.ownPort }];
  const defaults = { peerSockets: socketsWith(1), proxies: 'none', hasHttp: true } as const;
  const proxy = new ProxyServer({ log, tcp, ...defaults, ...options });
  const router = { route, epoch: 1, isLive: true, isReady: true, onTick() {} };
  await proxy.listen({ host: HOST, port });
  proxy.routeBy(router);
  const timer = setInterval(() => router.onTick(), 10);
  onTestFinished(() => {
    clearInterval(timer);
    return proxy.close(0);
  });
  return { proxy, router, port, tcpPort, logged };
}

export async function proxiesBefore(port: number, options: TestOptions = {}) {
  const majority = new Majority();
  const { gate } = majority;
  const local = { epoch: 1, key: 'key', host: HOST, port, gate, requests: new OpenRequests() };
  const active = await proxyFor(local, options);
  const remote = { epoch: 1, key: 'key', host: HOST, port: active.port, node: 1, peerHost: HOST };
  const standby = await proxyFor(remote, options);
  majority.ended.signal.addEventListener('abort', () => {
    active.router.route = null;
    local.requests.cut('all');
  });
  return { majority, local, remote, active, standby };
}

/** Resolves to its port. */
export async function listening(server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  server.on('connection', socket => {
    socket.on('error', () => {});
    server.once('test-end', () => socket.destroy());
  });
  server.setMaxListeners(0);
  onTestFinished(() => void server.close().emit('test-end'));
  return (server.address() as AddressInfo).port;
}

export async function setUp(
  listener: http.RequestListener = (_, response) => response.end('ok'),
  options: TestOptions = {},
) {
  const seen: http.IncomingMessage[] = [];
  const application = http.createServer((request, response) => {
    seen.push(request);
    listener(request, response);
  });
  return { application, seen, ...(await proxiesBefore(await listening(application), options)) };
}

export function open(port: number, options: http.RequestOptions = {}) {
  const request = http.request({ host: HOST, port, agent: false, ...options });
  const answered = once(request, 'response').then(([answer]) => answer as http.IncomingMessage);
  answered.catch(() => {});
  return { request, answered };
}

export async function send(
  port: number,
  options: http.RequestOptions = {},
  body?: Buffer | string,
) {
  const { request, answered } = open(port, options);
  request.end(body);
  const answer = await answered;
  return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
}

/** Its text is Latin-1. */
export function raw(port: number, bytes: string) {
  const socket = connect(port, HOST).on('error', () => {});
  const closed = new Promise(resolve => socket.on('close', resolve));
  const client = { socket, closed, received: '' };
  socket.on('data', (piece: Buffer) => (client.received += piece.toString('latin1')));
  socket.write(bytes, 'latin1');
  onTestFinished(() => void socket.destroy());
  return client;
}

export const isPending = (work: Promise<unknown>) =>
  Promise.race([work.then(() => false), pause(QUIET_MS, true)]);
