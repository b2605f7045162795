// What habits of JavaScript in a user's state machine do, and don't do, to a cluster.

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { memoryStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport } from '../../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import { createNode } from '../../entry/create-node.ts';
import { type DevCluster, devCluster } from '../dev/dev-cluster.ts';
import { RefusedError } from '../formats/reply.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';

type Command = { readonly op: string; readonly amount: number };

class InsufficientFunds extends Error {
  override name = 'InsufficientFunds';
  code = 'E_FUNDS';
  missing: number;

  constructor(missing: number) {
    super('insufficient funds');
    this.missing = missing;
  }
}

class Account {
  held = { balance: 0 };

  apply({ op, amount }: Command): unknown {
    if (op === 'pay' && amount > this.held.balance) {
      throw new InsufficientFunds(amount - this.held.balance);
    }
    if (op === 'typo') {
      this.held.balance += amount;
      return (this as unknown as { hold: { balance: 0 } }).hold.balance;
    }
    if (op === 'later') return Promise.resolve(amount);
    if (op === 'handler') return () => amount;
    this.held.balance += op === 'pay' ? -amount : amount;
    return op === 'times' ? new Map([['at', new Date(0)]]) : this.held;
  }

  snapshot(): { balance: number } {
    return this.held;
  }

  restore(held: { balance: number }): void {
    this.held = held;
  }
}

const accounts = { machine: () => new Account(), requestTimeoutMs: 3000 };
const balances = (cluster: DevCluster<Account>) =>
  Promise.all(cluster.nodes.map(node => node.read(({ held }) => held.balance)));

test('a logger that throws ends no node', async () => {
  const fail = () => {
    throw new Error('the logger is closed');
  };
  const logger = { info: fail, warn: fail, error: fail };
  await using cluster = await devCluster(3, { ...accounts, logger });
  await cluster.kill(await cluster.leader());
  expect(await cluster.propose({ op: 'add', amount: 5 })).toEqual({ balance: 5 });
});

test('a process without a logger hears what onError of a schedule throws, and what it was told', async () => {
  await using cluster = await devCluster(1);
  const warned = once(process, 'warning');
  const onError = () => {
    throw new Error('no way to the mail server');
  };
  cluster.node(1).schedule('job', { cron: '* * * * * *', onError }, () => {
    throw new Error('the database is down');
  });
  const [{ message }] = await warned;
  expect(message).toContain('no way to the mail server');
  expect(message).toContain('the database is down');
});

describe('apply()', () => {
  test('refuses by throwing: its caller alone hears of it, in its own words', async () => {
    await using cluster = await devCluster(3, accounts);
    await cluster.propose({ op: 'add', amount: 5 });
    const node = await cluster.leader();
    for (const proposer of [cluster, node, node.session()]) {
      const error = await proposer.propose({ op: 'pay', amount: 7 }).catch(e => e);
      expect(error).toBeInstanceOf(RefusedError);
      expect(error).toMatchObject({
        name: 'InsufficientFunds',
        message: 'insufficient funds',
        code: 'REFUSED',
        outcome: 'not-applied',
        details: { code: 'E_FUNDS', missing: 2 },
      });
    }
    expect(await cluster.propose({ op: 'pay', amount: 5 })).toEqual({ balance: 0 });
    expect(await balances(cluster)).toEqual([0, 0, 0]);
  });

  test('gives results that are the caller’s own', async () => {
    await using cluster = await devCluster(3, accounts);
    const leader = await cluster.leader();
    const result = (await leader.propose({ op: 'add', amount: 1 })) as { balance: number };
    result.balance = 1000;
    await leader.propose({ op: 'add', amount: 1 });
    expect(result.balance).toBe(1000);
    expect(await balances(cluster)).toEqual([2, 2, 2]);
  });

  test('gives a repeated command of a session what the first one got', async () => {
    await using cluster = await devCluster(1, accounts);
    const { commands } = await cluster.leader();
    const answer = (ask: (sink: never) => void) =>
      new Promise<unknown>((applied, failed) => ask({ applied, failed } as never));
    const session = (await answer(sink => commands.openSession(sink))) as number;
    const data = new TextEncoder().encode('{"op":"times","amount":1}');
    const propose = () => answer(sink => commands.proposeInSession(session, 1, data, sink));
    const first = await propose();
    expect(first).toEqual(new Map([['at', new Date(0)]]));
    expect(await propose()).toEqual(first);
  });

  test('may give a result that nobody can keep: the command is applied, and nothing stops', async () => {
    await using cluster = await devCluster(3, accounts);
    await expect(cluster.propose({ op: 'handler', amount: 3 })).rejects.toMatchObject({
      code: 'INVALID_RESULT',
      message: expect.stringContaining('it is a function'),
    });
    expect(await balances(cluster)).toEqual([0, 0, 0]);
  });

  test('that returns a promise is named at the first command', async () => {
    await using cluster = await devCluster(3, accounts);
    await expect(cluster.propose({ op: 'later', amount: 3 })).rejects.toMatchObject({
      code: 'MACHINE_FAILED',
      message: expect.stringContaining('apply() returned a promise'),
    });
  });

  test('that breaks half way is undone on all nodes, and refused to its caller', async () => {
    const errors: string[] = [];
    const logger = { error: (message: string) => errors.push(message) };
    await using cluster = await devCluster(3, { ...accounts, logger, snapshotCount: 20 });
    let balance = 0;
    for (let i = 0; i < 50; i++) {
      expect(await cluster.propose({ op: 'add', amount: 1 })).toEqual({ balance: ++balance });
      if (i % 20 !== 5) continue;
      const answers = await Promise.allSettled([
        cluster.propose({ op: 'add', amount: 1 }),
        cluster.propose({ op: 'typo', amount: 1000 }),
        cluster.propose({ op: 'add', amount: 1 }),
      ]);
      balance += 2;
      expect(answers.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
      expect(answers[1]).toMatchObject({ reason: { name: 'TypeError', outcome: 'not-applied' } });
      expect(await balances(cluster)).toEqual([balance, balance, balance]);
    }
    expect(errors[0]).toMatch(/crashed at index \d+ with TypeError: .*user-code.long.test.ts/);
    expect(errors[0]).toContain('The command: {"op":"typo","amount":1000}.');
    for (const id of [1, 2, 3]) {
      await cluster.kill(id);
      await cluster.restart(id);
    }
    expect(await balances(cluster)).toEqual([balance, balance, balance]);
  });

  test('may throw anything: what an error does when it is looked at is no harm', async () => {
    const thrown = [null, undefined, 'no', { code: 7 }, Object.create(null), new Error('no')];
    const trap = { enumerable: true, get: () => (null as never as Account).held };
    thrown.push(Object.defineProperties(new Error('no'), { message: trap, details: trap }));
    class Thrower extends Account {
      override apply({ amount }: Command): never {
        throw thrown[amount];
      }
    }
    await using cluster = await devCluster(1, { ...accounts, machine: () => new Thrower() });
    for (let amount = 0; amount < thrown.length; amount++) {
      const refused = cluster.propose({ op: 'add', amount });
      await expect(refused).rejects.toBeInstanceOf(RefusedError);
    }
  });

  test('that returned a promise goes on when it is mended, or without the command', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'kontiki-broken-'));
    try {
      const stored = { ...accounts, dir };
      let skipCommands: number[] = [];
      {
        await using cluster = await devCluster(3, stored);
        await cluster.propose({ op: 'add', amount: 5 });
        const error = (await cluster.propose({ op: 'later', amount: 1 }).catch(e => e)) as Error;
        skipCommands = [Number(/skipCommands: \[(\d+)\]/.exec(error.message)![1])];
      }
      // Whether they know already at the start that it was committed, or hear of it later.
      const again = devCluster(3, stored).then(async cluster => {
        await Promise.race(cluster.nodes.map(({ closed }) => closed)).finally(() =>
          cluster.close(),
        );
      });
      await expect(again).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
      {
        await using cluster = await devCluster(3, { ...stored, skipCommands });
        expect(await cluster.propose({ op: 'add', amount: 1 })).toEqual({ balance: 6 });
      }
      class Mended extends Account {
        override apply(command: Command): unknown {
          return command.op === 'later' ? command.amount : super.apply(command);
        }
      }
      await using cluster = await devCluster(3, { ...stored, machine: () => new Mended() });
      expect(await cluster.propose({ op: 'add', amount: 1 })).toEqual({ balance: 7 });
    } finally {
      await rm(dir, { recursive: true, force: true });
    }
  });
});

describe('snapshot()', () => {
  test('that gives what can not be kept stops nothing, and is named', async () => {
    class Late extends Account {
      override snapshot(): never {
        return { held: this.held, onChange: () => {} } as never;
      }
    }
    const errors: string[] = [];
    const logger = { error: (message: string) => errors.push(message) };
    const network = new MemoryNetwork({ schedule: setImmediate });
    await using node = await createNode({
      id: 1,
      peers: { 1: 'one' },
      machine: new Late(),
      storage: memoryStorage(),
      transport: memoryTransport(network),
      snapshotCount: 5,
      logger,
    });
    for (let i = 1; i <= 20; i++) await node.propose({ op: 'add', amount: 1 });
    expect(node.localRead(({ held }) => held.balance)).toBe(20);
    expect(errors).toHaveLength(2);
    for (const error of errors) {
      expect(error).toMatch(/^INVALID_STATE: snapshot\(\) returned .*\.onChange is a function/);
    }
    expect(errors[0]).toContain('The first snapshot will fail');
  });
});

describe('devCluster() finds out at the first commands', () => {
  const message = (machine: () => AnyStateMachine) => {
    return devCluster(1, { machine }).then(async cluster => {
      const error: Error = await cluster.propose(1 as never).then(
        () => new Error('nothing'),
        e => e,
      );
      await cluster.close();
      return error.message;
    });
  };

  class List {
    items: unknown[] = [];
    apply(item: unknown): number {
      return this.items.push(item);
    }
    snapshot(): unknown {
      return this.items;
    }
    restore(items: unknown): void {
      this.items = items as unknown[];
    }
  }

  test('that a state can not be kept', async () => {
    class Handlers extends List {
      override snapshot = () => ({ items: this.items, onChange: () => {} });
    }
    expect(await message(() => new Handlers())).toMatch(
      /snapshot\(\) returned .*\.onChange is a function/,
    );
  });

  test('that restore() forgets a part of it', async () => {
    class Forgetful extends List {
      override restore = () => {};
    }
    expect(await message(() => new Forgetful())).toContain('It was [1], and is now []');
  });

  test('that an apply() is not deterministic', async () => {
    class Lottery extends List {
      override apply(_item: unknown): number {
        return this.items.push(Math.random());
      }
    }
    await using cluster = await devCluster(3, { machine: () => new Lottery() });
    let error: Error | null = null;
    while (error === null) {
      await cluster.propose(1).catch(reason => {
        error = reason;
      });
    }
    expect(String(error)).toContain("this node's state differs from that of other nodes");
  });

  test('that a refused command has changed the state', async () => {
    class Hasty extends List {
      override apply(item: unknown): number {
        if (this.items.push(item) > 1) throw new Error('one is enough');
        return 1;
      }
    }
    await using cluster = await devCluster(1, { machine: () => new Hasty() });
    await cluster.propose(1);
    await expect(cluster.propose(2)).rejects.toThrow('apply() changed the state and then threw');
  });
});

describe('replicas that drift apart', () => {
  class First {
    value = 0;
    readonly commandVersion: number = 1;
    apply({ op, amount }: Command): unknown {
      return op === 'add' ? (this.value += amount) : undefined;
    }
    snapshot(): number {
      return this.value;
    }
    restore(value: number): void {
      this.value = value;
    }
  }

  class Second extends First {
    override apply(command: Command): unknown {
      return command.op === 'double' ? (this.value *= 2) : super.apply(command);
    }
  }

  class Declared extends Second {
    override readonly commandVersion = 2;
    versionOf({ op }: Command): number {
      return op === 'double' ? 2 : 1;
    }
  }

  test('are noticed: the odd one stops and names the command, and is not started again', async () => {
    const network = new MemoryNetwork({ schedule: setImmediate });
    const peers = { 1: 'one', 2: 'two', 3: 'three' };
    const timing = { heartbeatMs: 30, electionMs: 150, compareMs: 20 };
    const compaction = { snapshotCount: 50, trailingEntries: 10 };
    const storages = [memoryStorage(), memoryStorage(), memoryStorage()];
    const start = (machine: First, i: number) => {
      const where = { peers, storage: storages[i]!, transport: memoryTransport(network) };
      return createNode({ id: i + 1, machine, ...where, ...timing, ...compaction });
    };
    const nodes = await Promise.all([new Second(), new First(), new First()].map(start));
    let error: unknown = null;
    nodes[0]!.closed.catch(reason => {
      error = reason;
    });
    const session = nodes[1]!.session();
    await session.propose({ op: 'add', amount: 5 });
    await session.propose({ op: 'double', amount: 0 });
    // The node stops some seconds after it has been outvoted. A busy cluster has compacted the command's entry by then.
    await expect.poll(() => nodes[0]!.health().isReady, { timeout: 30_000 }).toBe(false);
    for (let n = 0; n < 100; n++) await session.propose({ op: 'add', amount: 0 });
    await expect.poll(() => error, { timeout: 30_000 }).not.toBeNull();
    expect(error).toMatchObject({
      code: 'NON_DETERMINISTIC_APPLY',
      message: expect.stringContaining('{"op":"double","amount":0}'),
    });
    await expect(start(new First(), 0)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    expect(await nodes[2]!.read(({ value }) => value)).toBe(5);
    await Promise.all(nodes.map(node => node.close()));
  });

  test('are kept together by versions: a command waits until all members know it', async () => {
    const machines = [new Declared(), new First(), new First()];
    const machine = () => machines.shift() ?? new Declared();
    await using cluster = await devCluster(3, { machine, compareMs: 20 });
    const double = { op: 'double', amount: 0 };
    expect(await cluster.node(1).propose({ op: 'add', amount: 5 })).toBe(5);
    await expect(cluster.node(1).propose(double)).rejects.toMatchObject({
      code: 'VERSION_AHEAD',
      outcome: 'not-applied',
    });
    for (const id of [2, 3]) {
      await cluster.kill(id);
      await cluster.restart(id);
    }
    let answer: unknown = 'VERSION_AHEAD';
    while (answer === 'VERSION_AHEAD') {
      await cluster.read(() => null);
      answer = await cluster.propose(double).catch(({ code }) => code);
    }
    expect(answer).toBe(10);
  });
});
