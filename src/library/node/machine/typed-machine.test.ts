import { describe, expect, test } from 'vitest';
import { applyBatch } from '../../../../test/support/apply-batch.ts';
import { command } from '../../../../test/support/scripted-core.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { internalCommandData } from '../formats/envelope.ts';
import { readReply } from '../formats/reply.ts';
import { TypedMachine } from './typed-machine.ts';

class Ledger {
  accounts: Record<string, number> = {};

  apply({ name, amount }: { name: string; amount: number }): number | null {
    const balance = (this.accounts[name] ?? 0) + amount;
    if (balance < 0) return null;
    this.accounts[name] = balance;
    return balance;
  }

  snapshot() {
    return this.accounts;
  }

  restore(accounts: Record<string, number>) {
    this.accounts = accounts;
  }
}

function deposit(index: number, amount: number) {
  return command(index, JSON.stringify({ name: 'a', amount }));
}

function apply(
  machine: TypedMachine<Ledger>,
  index: number,
  amounts: number[],
  names: [string, Uint8Array | null][] = [],
) {
  const commands = amounts.map(amount => deposit(index, amount));
  const replies = applyBatch(machine, { term: 1, index }, commands, new Map(names));
  return replies.map(reply => readReply(reply, jsonCodec));
}

async function copy(from: TypedMachine<Ledger>): Promise<TypedMachine<Ledger>> {
  const image = from.snapshot();
  const to = new TypedMachine(new Ledger());
  await to.restore(image.last, image.content());
  return to;
}

describe('a typed machine', () => {
  test('gives one result a command, refusals too', () => {
    const machine = new TypedMachine(new Ledger());
    expect(apply(machine, 3, [5, -9, 1])).toEqual([5, null, 6]);
    expect(machine.applied).toEqual({ term: 1, index: 3 });
  });

  test("tells its own commands from the user's", () => {
    const machine = new TypedMachine(new Ledger());
    const mark = { ...deposit(1, 0), data: internalCommandData({ kind: 'mark' }) };
    expect(machine.isInternal([mark])).toBe(true);
    expect(machine.isInternal([mark, deposit(2, 5)])).toBe(false);
  });

  test('hands out a command without the network frame that it came in', () => {
    const kept: Uint8Array[] = [];
    const user = { apply: (data: Uint8Array) => kept.push(data), snapshot: () => 0, restore() {} };
    const bytes = { encode: (data: Uint8Array) => data, decode: (data: Uint8Array) => data };
    const machine = new TypedMachine(user, { command: bytes });
    const frame = new Uint8Array(100_000).fill(7);
    const entry = { ...command(1, ''), data: frame.subarray(500, 600) };
    applyBatch(machine, { term: 1, index: 1 }, [entry], new Map());
    expect(kept[0]).toEqual(new Uint8Array(100).fill(7));
    expect(kept[0]!.buffer.byteLength).toBe(100);
  });

  test('keeps bookkeeping beside the state, sorted, and forgets what is removed', () => {
    const machine = new TypedMachine(new Ledger());
    const one = Uint8Array.of(1);
    const two = Uint8Array.of(2);
    apply(
      machine,
      1,
      [],
      [
        ['s/2', two],
        ['s/1', one],
        ['t/1', one],
      ],
    );
    expect([...machine.bookkeeping('s/')]).toEqual([
      ['s/1', one],
      ['s/2', two],
    ]);
    apply(machine, 2, [], [['s/1', null]]);
    expect([...machine.bookkeeping('s/')].map(([name]) => name)).toEqual(['s/2']);
  });

  test('is restored from its image, with bookkeeping and index', async () => {
    const machine = new TypedMachine(new Ledger());
    apply(machine, 9, [5], [['s/1', Uint8Array.of(1, 2)]]);
    const restored = await copy(machine);
    expect(restored.user.accounts).toEqual({ a: 5 });
    expect(restored.applied).toEqual({ term: 1, index: 9 });
    expect([...restored.bookkeeping('')]).toEqual([['s/1', Uint8Array.of(1, 2)]]);
  });

  test('fixes an image when it is asked for, in pieces of at most 64 KiB', async () => {
    const machine = new TypedMachine(new Ledger());
    machine.user.accounts['x'.repeat(200_000)] = 1;
    const image = machine.snapshot();
    apply(machine, 1, [5]);
    const sizes: number[] = [];
    for await (const piece of image.content()) sizes.push(piece.length);
    expect(Math.max(...sizes)).toBe(65536);
    const restored = new TypedMachine(new Ledger());
    await restored.restore(image.last, image.content());
    expect(restored.user.accounts['a']).toBe(undefined);
  });

  test('refuses a foreign or cut image with a clear error', async () => {
    const machine = new TypedMachine(new Ledger());
    apply(machine, 9, [5], [['s/1', Uint8Array.of(1, 2)]]);
    const parts: Uint8Array[] = [];
    for await (const piece of machine.snapshot().content()) parts.push(piece);
    const whole = parts[0]!;
    for (const bytes of [whole.slice(0, 3), whole.slice(0, 14), new Uint8Array(20)]) {
      const content = async function* () {
        yield bytes;
      };
      const restored = machine.restore({ term: 1, index: 1 }, content());
      await expect(restored).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    }
    expect(machine.user.accounts).toEqual({ a: 5 });
  });

  test('names the index of a command that is no JSON', () => {
    const machine = new TypedMachine(new Ledger());
    expect(() => machine.apply([command(4, '{')])).toThrow(/MACHINE_FAILED.*index 4/);
  });
});
