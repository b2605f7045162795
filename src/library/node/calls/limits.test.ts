import { expect, test, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { jsonCodec, packedJsonOf } from '../../../core/base/json-codec.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { SessionClient } from './session-client.ts';
import { encodeCommand, proposerFor, TypedDriver } from './typed-driver.ts';

const MIB = 2 ** 20;
const TOO_LARGE = { code: 'TOO_LARGE', outcome: 'not-applied' };
const OVERLOADED = { code: 'OVERLOADED', outcome: 'not-applied' };

/** A node whose commands get no answer. */
function silentNode() {
  const clock = new VirtualClock();
  const sinks: ProposalSink[] = [];
  const driver = {
    propose: (_: Uint8Array, sink: ProposalSink) => void sinks.push(sink),
    proposeInSession() {},
    openSession() {},
    closeSession() {},
  };
  const commands = new TypedDriver(driver, jsonCodec, clock);
  const session = () =>
    new SessionClient(commands, clock, (data: Uint8Array) => data, {}, commands.pending);
  return { clock, commands, session, sinks };
}

test.each([
  ['bytes', () => ({ upload: Buffer.alloc(13 * MIB) })],
  ['a string', () => 'x'.repeat(17 * MIB)],
  ['a key', () => ({ ['x'.repeat(17 * MIB)]: 1 })],
  ['a sparse array', () => new Array(2 ** 31)],
  ['shared parts', () => Array(1000).fill(Array(1000).fill('x'.repeat(1000)))],
])('a command that is too large by %s is refused before JSON is built', (_, make) => {
  const command = make();
  const stringify = vi.spyOn(JSON, 'stringify');
  expect(() => encodeCommand(command, jsonCodec)).toThrow(expect.objectContaining(TOO_LARGE));
  expect(stringify.mock.calls.length).toBe(0);
});

test('a value that just fits is never refused', () => {
  const values = [
    ...[0, -0, 1.5e-7, Number.NaN, 7n, '', 'é', true, null, [], {}, [undefined], { a: 1, b: [] }],
    ...[new Map([[1, 2]]), new Map(), new Set([1]), new Date(Number.NaN), Object.create(null)],
    ...[new Uint8Array(0), new Uint8Array(3), Buffer.alloc(4), { $set: 1 }],
  ];
  for (const value of [...values, values]) {
    const bytes = jsonCodec.encode(value);
    expect([...packedJsonOf(value, bytes.length)]).toEqual([...bytes]);
  }
});

test("an oversized result of a user's codec is not decoded", () => {
  const codec = { encode: () => new Uint8Array(17 * MIB), decode: vi.fn() };
  expect(() => encodeCommand(1, codec)).toThrow(expect.objectContaining(TOO_LARGE));
  expect(codec.decode).not.toHaveBeenCalled();
});

test('an oversized internal command is refused before it is proposed', async () => {
  const { commands, sinks } = silentNode();
  const order = { kind: 'map', order: { key: 'x'.repeat(17 * MIB) } } as never;
  await expect(proposerFor(commands, sink => sink)(order, {})).rejects.toMatchObject(TOO_LARGE);
  expect(sinks).toEqual([]);
});

test('all sessions and direct proposals of a node share 128 MiB', async () => {
  const { clock, commands, session, sinks } = silentNode();
  const data = new Uint8Array(15.5 * MIB);
  const failed = vi.fn();
  const first = session();
  const second = session();
  commands.propose(data, { applied() {}, failed });
  const queued = Array.from({ length: 7 }, () => first.propose(data).catch(error => error.code));
  await expect(second.propose(data)).rejects.toMatchObject(OVERLOADED);
  commands.propose(data, { applied() {}, failed });
  await clock.advance(1);
  expect(failed.mock.calls).toMatchObject([[OVERLOADED]]);

  await first.close();
  expect(await Promise.all(queued)).toEqual(Array(7).fill('STOPPED'));
  sinks[0]!.failed(failed.mock.calls[0]![0]);
  expect(commands.pending).toMatchObject({ inSessions: 0, direct: 0 });
});
