// The behaviour of calls that the services rely on, with the real gRPC server and with the simulator's.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ClientStream, StreamCall, UnaryCall } from '../../../src/etcd/grpc/calls.ts';
import { type CallError, Status } from '../../../src/etcd/grpc/status.ts';
import {
  type SimCallOptions,
  SimConnection,
} from '../../../src/verify/sim/host/calls/connection.ts';
import { Process } from '../../../src/verify/sim/time/process.ts';
import { World } from '../../../src/verify/sim/time/world.ts';
import { startServer, testHandlers, until } from '../../support/grpc-support.ts';

type Stream = Pick<
  ClientStream,
  'onMessage' | 'onEnd' | 'halfClose' | 'pause' | 'resume' | 'cancel'
> & { send(message: Uint8Array): unknown };

interface Server {
  readonly held: UnaryCall[];
  readonly streams: StreamCall[];
  readonly cancelled: string[];
  readonly client: { stream(path: string, options: SimCallOptions): Stream };
  until(condition: () => boolean): Promise<void>;
  crash(): void;
  stop(): unknown;
}

async function real(): Promise<Server> {
  const server = await startServer();
  return { ...server, client: server.channel(), until, crash: () => server.grpc.close() };
}

async function simulated(): Promise<Server> {
  const world = new World();
  const process = new Process(world, 1, 10);
  const seen = { held: [], streams: [], cancelled: [] };
  return {
    ...seen,
    client: new SimConnection({ process, handlers: testHandlers(seen), isOpen: true }),
    async until(condition) {
      if (!condition()) await world.runUntil(world.now + 60e6, condition);
      expect(condition()).toBe(true);
    },
    crash: () => process.die(),
    stop: () => process.die(),
  };
}

describe.each([
  ['real', real],
  ['simulated', simulated],
])('%s calls', (_, start) => {
  let server: Server;
  beforeEach(async () => {
    server = await start();
  });
  afterEach(() => server.stop());

  function open(method: string, options: SimCallOptions = {}) {
    const stream = server.client.stream(`/t.T/${method}`, options);
    const messages: string[] = [];
    let error: CallError | null | undefined;
    stream.onMessage = message => messages.push(Buffer.from(message).toString());
    stream.onEnd = status => {
      error = status;
    };
    const ended = () =>
      server
        .until(() => error !== undefined)
        .then(() => ({ code: error?.code ?? Status.OK, messages, error }));
    return { stream, ended };
  }

  function call(method: string, requests: string[], options?: SimCallOptions) {
    const opened = open(method, options);
    for (const request of requests) opened.stream.send(Buffer.from(request));
    opened.stream.halfClose();
    return opened;
  }

  async function hold(options?: SimCallOptions) {
    const opened = call('Hold', [''], options);
    await server.until(() => server.held.length > 0);
    return { ...opened, held: server.held.pop()! };
  }

  test.each([
    ['Echo', ['a'], Status.OK, ['a']],
    ['Echo', [''], Status.OK, ['']],
    ['Echo', [], Status.INTERNAL, []],
    ['Echo', ['a', 'b'], Status.INTERNAL, []],
    ['Count', ['\x02'], Status.OK, ['\x00', '\x01']],
    ['Sum', ['ab', 'c'], Status.OK, ['3']],
    ['Bidi', ['a', 'b', 'c'], Status.OK, ['a', 'b', 'c']],
    ['Fail', [''], Status.NOT_FOUND, []],
    ['Missing', [''], Status.UNIMPLEMENTED, []],
  ])('%s with %j ends with code %i', async (method, requests, code, messages) => {
    expect(await call(method, requests).ended()).toMatchObject({ code, messages });
  });

  test('a handler sees the metadata, and only its first answer counts', async () => {
    const { held, ended } = await hold({ metadata: { token: 't' } });
    expect([held.metadata.get('token'), held.deadlineMs, held.state]).toEqual([
      't',
      Infinity,
      null,
    ]);
    const pieces = [Buffer.from('a'), Buffer.from('b')];
    held.respondInPieces(pieces, () => pieces[0]!.fill(0));
    held.fail(Status.ABORTED, 'late');
    expect(await ended()).toMatchObject({ code: Status.OK, messages: ['ab'] });
    expect([held.ended, held.cancelled, server.cancelled]).toEqual([true, false, []]);
  });

  test('a cancellation reaches the handler once', async () => {
    const { held, stream, ended } = await hold();
    stream.cancel();
    stream.cancel();
    expect((await ended()).code).toBe(Status.CANCELLED);
    await server.until(() => held.ended);
    expect([held.cancelled, server.cancelled]).toEqual([true, ['/t.T/Hold']]);
  });

  test('a deadline ends the call on both sides', async () => {
    await call('Echo', ['']).ended();
    expect((await call('Hold', [''], { deadlineMs: 50 }).ended()).code).toBe(
      Status.DEADLINE_EXCEEDED,
    );
    await server.until(() => server.held.every(held => held.cancelled));
  });

  test('a crash leaves the outcome unknown', async () => {
    const { ended } = await hold();
    server.crash();
    expect((await ended()).error).toMatchObject({ code: Status.UNAVAILABLE, sent: true });
  });

  test('a slow reader blocks the sender, and then gets everything before the status', async () => {
    const { stream, ended } = open('Bidi');
    stream.pause();
    await server.until(() => server.streams.length > 0);
    const sender = server.streams[0]!;
    let sent = 1;
    while (sender.send(new Uint8Array(60_000))) sent++;
    sender.onDrain = () => sender.end(Status.ABORTED, 'drained');
    stream.resume();
    const { error, messages } = await ended();
    expect([error?.message, messages.length]).toEqual(['drained', sent]);
  });

  test('a paused handler gets no message until it resumes', async () => {
    const { stream, ended } = open('Bidi');
    await server.until(() => server.streams.length > 0);
    const receiver = server.streams[0]!;
    receiver.pause();
    stream.send(Buffer.from('second'));
    stream.halfClose();
    await call('Echo', ['']).ended();
    receiver.send(Buffer.from('first'));
    receiver.resume();
    expect((await ended()).messages).toEqual(['first', 'second']);
  });
});
