import { afterEach, expect, test, vi } from 'vitest';
import { clientOf, closeAll, errorOf, serve } from '../../../test/support/fake-servers.ts';
import { encodeSnapshotResponse } from '../api/maintenance-codec.ts';
import { methods } from '../api/methods.ts';
import { toBytes } from '../api/proto-writer.ts';
import type { StreamCall } from '../grpc/calls.ts';

afterEach(closeAll);

/** A server that sends so many parts of 32 KiB as fast as it may. */
async function sender(parts: number, end = (call: StreamCall) => call.end()) {
  const state = { sent: 0, call: null as StreamCall | null };
  const part = { header: null, blob: new Uint8Array(32_768), version: '' };
  const handle = (call: StreamCall) => {
    state.call = call;
    call.onDrain = () => handle(call);
    while (state.sent < parts) {
      const remainingBytes = parts - ++state.sent;
      if (!call.send(toBytes(encodeSnapshotResponse, { ...part, remainingBytes }))) return;
    }
    end(call);
  };
  const address = await serve({
    [methods.maintenance.snapshot.path]: { kind: 'serverStream', handle },
    [methods.maintenance.status.path]: call => call.respond(new Uint8Array(0)),
  });
  return { state, client: clientOf(address) };
}

test('a slow reader gets every part in order, and holds the server back', async () => {
  const { state, client } = await sender(200);
  let taken = 0;
  for await (const { remainingBytes } of client.snapshot()) {
    expect(remainingBytes).toBe(200 - ++taken);
    await client.status();
    expect(state.sent - taken).toBeLessThan(64);
  }
  expect(taken).toBe(200);
});

test('a snapshot that breaks off ends with an error', async () => {
  const { client } = await sender(1, call => call.end(14, 'etcdserver: server stopped'));
  const parts = client.snapshot();
  await parts.next();
  expect(await errorOf(parts.next())).toMatchObject({ code: 14, outcome: null });
});

test('leaving the loop tells the server', async () => {
  const { state, client } = await sender(200);
  for await (const _ of client.snapshot()) break;
  await vi.waitFor(() => expect(state.call?.cancelled).toBe(true), 15_000);
});

test('a signal, a deadline and a closed client end it with an error', async () => {
  const { client } = await sender(0, () => {});
  expect((await errorOf(client.snapshot({ signal: AbortSignal.abort() }).next())).code).toBe(1);
  expect((await errorOf(client.snapshot({ deadlineMs: 20 }).next())).code).toBe(4);
  await client.close();
  expect((await errorOf(client.snapshot().next())).text).toBe('the client is closed');
});
