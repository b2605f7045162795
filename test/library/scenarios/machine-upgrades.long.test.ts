// Rolling upgrades and rollbacks of a user's state machine, in virtual time.

import { describe, expect, test } from 'vitest';
import type { OpenOptions } from '../../../src/library/node/open/open-node.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import { STATE_VERSION } from '../../../src/library/node/tables/state-version.ts';
import {
  DeclaredSameShape,
  DeclaredShape,
  Ledger,
  NewShape,
  OtherAnswer,
  SameShape,
} from '../../support/ledgers.ts';
import { bytesOf, MemoryBackups } from '../../support/memory-backups.ts';
import { type Counter, NodeCluster } from '../../support/node-cluster.ts';
import { Store } from '../instances/memory-store.ts';
import { Service, type Sum } from '../instances/virtual-service.ts';

const ALL = [1, 2, 3];
const AHEAD = { code: 'VERSION_AHEAD', message: expect.stringContaining('from version 2 on') };
const DAY_MS = 24 * 3_600_000;

class Bank extends NodeCluster {
  options: Partial<OpenOptions<Counter>> = { heartbeatMs: 200, electionMs: 600, compareMs: 1000 };

  static async begin(Machine = Ledger, options: Bank['options'] = {}): Promise<Bank> {
    const bank = new Bank();
    Object.assign(bank.options, options);
    await bank.deploy(Machine, ...ALL);
    await bank.pay(1);
    return bank;
  }

  async deploy(Machine: typeof Ledger, ...ids: number[]): Promise<void> {
    for (const id of ids) {
      if (this.nodes.has(id)) await this.stop(id);
      const machine = new Machine() as unknown as Counter;
      await this.start(id, { with: ALL, options: { ...this.options, machine } });
    }
  }

  /** Thirty payments make every running node write a snapshot. */
  async pay(count = 30): Promise<void> {
    const session = (await this.leader()).session();
    await this.run(Promise.all(Array.from({ length: count }, () => session.propose(1))));
    await this.clock.advance(2000);
  }

  cents(id: number): Promise<number> {
    return this.run((this.node(id) as unknown as KontikiNode<Ledger>).read(({ cents }) => cents));
  }

  async problems(id: number): Promise<string[]> {
    await this.clock.advance(11_000);
    return this.node(id)
      .health()
      .problems.map(({ name }) => name);
  }
}

describe('a version that declares a new shape', () => {
  test('stops an old node that catches up, which continues once it is upgraded', async () => {
    const bank = await Bank.begin(Ledger, { autoRepair: true });
    await bank.deploy(DeclaredShape, 1, 2);
    await bank.stop(3);
    await bank.clock.advance(3000);
    await bank.pay();
    await bank.deploy(Ledger, 3);
    await expect(bank.run(bank.node(3).closed)).rejects.toMatchObject(AHEAD);
    await bank.deploy(DeclaredShape, 3);
    expect(await bank.cents(3)).toBe(969);
  });

  test('refuses a rollback, and keeps the data', async () => {
    const bank = await Bank.begin(Ledger, { autoRepair: true });
    await bank.deploy(DeclaredShape, 3);
    await bank.pay();
    await expect(bank.deploy(Ledger, 3)).rejects.toMatchObject(AHEAD);
    await bank.deploy(DeclaredShape, 3);
    expect(await bank.cents(3)).toBe(969);
    expect(await bank.problems(3)).toEqual([]);
  });

  test('keeps an old version from serving its backup', async () => {
    const store = new MemoryBackups();
    const bank = await Bank.begin(DeclaredShape, { backups: { store } });
    await bank.run(bank.run(bank.node(1).backup()).then(backup => store.save(backup)));
    await bank.stop(...ALL);
    bank.wipe(...ALL);
    await bank.deploy(Ledger, ...ALL);
    await expect(bank.run(bank.node(1).closed, 60_000)).rejects.toMatchObject(AHEAD);
    await bank.deploy(DeclaredShape, ...ALL);
    await bank.run(bank.node(3).ready, 60_000);
    expect(await bank.cents(3)).toBe(999);
  });

  test('keeps an old version from serving its checkpoint', async () => {
    const service = new Service();
    const store = new Store().connect();
    const optionsOf = (machine: Ledger) => ({
      anyReplicaCount: true,
      checkpoint: { store },
      machine: machine as unknown as Sum,
    });
    const [first] = await service.start(1, optionsOf(new DeclaredShape()));
    await service.done(first.propose(5));
    await service.done(first.close());
    const old = await service.done(service.open(optionsOf(new Ledger())));
    await expect(service.done(old.ready)).rejects.toThrow('from version 2 on');
    const ledger = new DeclaredShape();
    const [next] = await service.start(1, optionsOf(ledger));
    expect(await service.done(next.read(() => ledger.cents))).toBe(995);
  });
});

test('a version that declares an unchanged shape is rolled back without a warning', async () => {
  const bank = await Bank.begin(DeclaredSameShape);
  await bank.pay();
  await bank.deploy(Ledger, 3);
  expect(await bank.cents(3)).toBe(969);
  expect(await bank.problems(3)).toEqual([]);
});

describe('a version that declares nothing', () => {
  test('is rolled back with a warning, which ends a day later', async () => {
    const bank = await Bank.begin(SameShape);
    await bank.pay();
    await bank.deploy(Ledger, ...ALL);
    expect(await bank.cents(3)).toBe(969);
    expect(bank.log.join('\n')).toContain('3 warn restored a snapshot of version 2');
    expect(await bank.problems(3)).toContain('STATE_FROM_NEWER_VERSION');
    bank.clock.skip(DAY_MS);
    expect(await bank.problems(3)).not.toContain('STATE_FROM_NEWER_VERSION');
  });

  test('leaves a problem on every node, across snapshots and restarts, until the upgrade', async () => {
    const bank = await Bank.begin(SameShape);
    await bank.pay();
    await bank.deploy(Ledger, 3);
    await bank.pay();
    await bank.deploy(Ledger, 3);
    expect(await bank.problems(1)).toEqual(['STATE_FROM_NEWER_VERSION']);
    await bank.deploy(SameShape, 3);
    expect(await bank.problems(1)).toEqual([]);
  });

  test('is reported when a node that misread it pays an overdraft', async () => {
    const bank = await Bank.begin(NewShape);
    await bank.pay();
    await bank.deploy(Ledger, 3);
    await bank.clock.advance(2000);
    await expect(bank.run(bank.node(1).propose(1e6))).rejects.toThrow('insufficient');
    expect(await bank.problems(1)).toContain('VERSIONS_DISAGREE');
  });
});

test.each([
  ['in its first window', 0],
  ['later', 3],
])('a version that answers differently %s is reported, and stops no node', async (_, windows) => {
  class Late extends OtherAnswer {
    override apply(cents: number): string {
      const answer = super.apply(cents);
      return cents === 2 ? answer : 'paid';
    }
  }
  const bank = await Bank.begin();
  await bank.deploy(Late, 3);
  for (let i = 0; i < windows; i++) await bank.pay(1);
  await bank.run((await bank.leader()).propose(2));
  expect(await bank.problems(1)).toContain('VERSIONS_DISAGREE');
  expect(ALL.map(id => bank.node(id).health().isReady)).toEqual([true, true, true]);
  await bank.deploy(Late, 1, 2);
  expect(await bank.problems(3)).toEqual([]);
});

test('an image has the version', async () => {
  const bank = await Bank.begin(SameShape);
  const bytes = await bank.run(bank.node(1).backup().then(bytesOf));
  expect(Buffer.from(bytes).includes(STATE_VERSION)).toBe(true);
});

test.each([0, 3, 1.5, '2'])('snapshotReadableFrom %j is refused', async snapshotReadableFrom => {
  const machine = Object.assign(new SameShape(), { snapshotReadableFrom }) as unknown as Counter;
  await expect(new Bank().start(1, { options: { machine } })).rejects.toThrow(
    'snapshotReadableFrom',
  );
});
