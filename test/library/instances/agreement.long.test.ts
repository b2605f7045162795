// Instances whose programs differ, in virtual time. The plan `careless-instances` of the simulator adds load and overlap.

import { describe, expect, test, vi } from 'vitest';
import { droppedMachine, objectMachine } from '../../../src/library/entry/index.ts';
import { InstanceCore } from '../../../src/library/instances/core/core.ts';
import { BackupReader, verifyBackup } from '../../../src/library/node/backups/format.ts';
import { noMachine } from '../../../src/library/node/interfaces/no-machine.ts';
import { JournaledService, type Replica } from './leased-service.ts';
import { Sum } from './virtual-service.ts';

const REPLAYED = ['ANSWERS_DIFFERED', 'REPLAY_DIFFERS'];

interface Release {
  readonly fee?: number;
  readonly type?: string;
  readonly commandVersion?: number;
  readonly more?: object;
  readonly migrate?: (saved: { total: number }) => { total: number };
}

function shop({ fee = 1, type = 'pay', more, ...options }: Release = {}) {
  const commands = { [type]: (state: { total: number }) => (state.total += fee) };
  return {
    machine: objectMachine({ ...options, state: { total: 0, ...more }, commands }) as never,
  };
}

/** A shop whose command does not show the fee in its result. */
function quietShop(fee: number) {
  const commands = { pay: (state: { total: number }) => void (state.total += fee) };
  return { machine: objectMachine({ state: { total: 0 }, commands }) as never, compareMs: 60_000 };
}

function inParts(restored: () => Promise<void>) {
  const restoreParts = async (parts: AsyncIterable<unknown>) => {
    for await (const _ of parts);
    await restored();
  };
  return { machine: { apply: () => 1, snapshotParts: () => [0], restoreParts } as never };
}

class Shops extends JournaledService {
  readonly list: string[] = [];

  async add(options: object = shop(), kind = 'peer'): Promise<Replica> {
    return (await this.cluster(1, options, kind === 'peer' ? this.list : []))[0];
  }

  pay(node: Replica, type = 'pay', key?: string): Promise<unknown> {
    return this.done(node.propose({ type } as never, { key }));
  }

  /** Ends a replica once the journal has the outcomes of its commands. */
  async crash(node: Replica): Promise<void> {
    await this.clock.advance(200);
    await this.done(node.kill());
  }

  /** Returns what a separate instance of the first release finds in the last state that was set aside. */
  async seenAside(): Promise<unknown[]> {
    const other = new Shops();
    other.store.newest = this.store.lastAside;
    return other.seenOn(await other.add());
  }

  /** Returns the total in the node's state, and the names of the node's problems. */
  async seenOn(node: Replica, afterMs = 12_000): Promise<unknown[]> {
    await this.clock.advance(afterMs);
    const { total } = (await this.done(node.read(machine => machine.snapshot()))) as never;
    const names = new Set(node.health().problems.map(({ name }) => name));
    return [total, ...[...names].filter(name => !/FLAPPING|TOLERANCE/.test(name))];
  }
}

async function pair(next: object, kind = 'peer', first: object = shop()) {
  const s = new Shops();
  const old = await s.add(first);
  const node = await s.add(next, kind);
  await s.clock.advance(3000);
  return { s, old, node };
}

describe.each(['peer', 'standby'])('a new %s', kind => {
  test.each([1, 2])(
    'a new instance of version %d takes over the state that has answered callers',
    async commandVersion => {
      const { s, old, node } = await pair(shop({ fee: 10, commandVersion }), kind);
      await s.pay(old);
      expect((await s.seenOn(node))[0]).toBe(1);
      await s.pay(old);
      await s.done(old.close());
      expect([await s.seenOn(node), s.store.aside]).toEqual([[2], []]);
    },
  );

  test('a deploy that renames a command makes both names wait, and uses up no idempotency key', async () => {
    const { s, old, node } = await pair(shop({ type: 'charge' }), kind);
    const refusal = { code: 'VERSION_AHEAD', outcome: 'not-applied' };
    await expect(s.pay(old)).rejects.toMatchObject(refusal);
    await expect(s.pay(node, 'charge', 'k')).rejects.toMatchObject(refusal);
    await expect(s.pay(node, 'unknown')).rejects.toThrow('there is no command');
    await s.done(old.close());
    expect([await s.pay(node, 'charge', 'k'), await s.seenOn(node)]).toEqual([1, [1]]);
  });

  test('if the old replica crashes before any round, the new instance keeps a copy of the state that has answered callers', async () => {
    const { s, old, node } = await pair(shop({ fee: 10 }), kind, { ...shop(), compareMs: 60_000 });
    await s.pay(old);
    await s.clock.advance(8000);
    await s.pay(old);
    await s.crash(old);
    expect([await s.seenOn(node, 30_000), await s.seenAside()]).toEqual([[11, ...REPLAYED], [2]]);
  });

  test('a new instance without the state machine is refused, even as the only process', async () => {
    const s = new Shops();
    const old = await s.add();
    await s.pay(old);
    const worker = () => s.add({ machine: noMachine() }, kind).then(node => s.done(node.closed));
    await expect(worker()).rejects.toThrow("role: 'client'");
    await s.done(old.close());
    await expect(worker()).rejects.toThrow("role: 'client'");
    expect(await s.seenOn(await s.add())).toEqual([1]);
  });

  test('a new instance whose state has an additional field is not reported as different', async () => {
    const { s, old, node } = await pair(shop({ more: { added: 1 } }), kind);
    await Promise.all([s.pay(old), s.pay(node)]);
    expect([await s.seenOn(node), s.warnings.join()]).toEqual([
      [2],
      expect.not.stringContaining('differ'),
    ]);
  });
});

describe.each(['peer', 'standby'])('a state of a %s that callers have seen', kind => {
  const looks: Record<string, (node: Replica) => unknown> = {
    read: node => node.read(() => null),
    localRead: node => node.localRead(() => null),
    changes: node => node.changes({ after: 0 }).next(),
  };

  test.each(Object.keys(looks))(
    'an outvoted state that callers have seen through %s() is set aside and reported',
    async name => {
      const { s, old, node } = await pair(shop({ fee: 10 }), kind);
      await s.done(old.repair({ keep: old.id }));
      await s.pay(old);
      await s.clock.advance(600);
      await s.done(Promise.resolve(looks[name]!(node)));
      expect([await s.seenOn(old, 20_000), (await s.seenAside())[0]]).toEqual([
        [1, 'ANSWERS_DIFFERED'],
        10,
      ]);
    },
  );

  test.each(['old', 'new'])(
    'a state that callers have seen is not lost when the %s replica stops before a round',
    async who => {
      const { s, old, node } = await pair(quietShop(10), kind, quietShop(1));
      await s.done(old.repair({ keep: old.id }));
      await s.pay(node);
      await s.pay(old);
      const [leaving, staying] = who === 'old' ? [old, node] : [node, old];
      await s.done(leaving.close());
      const [kept, aside] = who === 'old' && kind === 'peer' ? [20, 2] : [2, 20];
      expect([await s.seenOn(staying), (await s.seenAside())[0]]).toEqual([
        [kept, 'ANSWERS_DIFFERED'],
        aside,
      ]);
    },
  );

  test('a read of a shared map does not count as a read of the state', async () => {
    const { s, old, node } = await pair(shop({ fee: 10 }), kind);
    await s.pay(old);
    await s.done(node.map('settings').get('theme'));
    expect([await s.seenOn(old, 20_000), s.store.aside]).toEqual([[1], []]);
  });
});

test('a standby reports the loss of a state that was read, even if another standby takes over', async () => {
  const { s, old, node } = await pair(quietShop(10), 'standby', quietShop(1));
  const next = await s.add(quietShop(1), 'standby');
  await s.done(old.repair({ keep: old.id }));
  await s.pay(node);
  node.store.fault = 'down';
  await s.done(old.close());
  await s.pay(next);
  await s.clock.advance(1000);
  node.store.fault = null;
  expect([await s.seenOn(next), (await s.seenAside())[0]]).toEqual([[2, 'ANSWERS_DIFFERED'], 10]);
});

test('a standby reports the loss of a state that was read when it joins the cluster', async () => {
  const { s, old, node } = await pair(quietShop(10), 'standby', quietShop(1));
  await s.clock.advance(40_000);
  await s.done(old.repair({ keep: old.id }));
  await s.pay(node);
  node.list.push(old.address);
  s.list.push(node.address);
  expect([await s.seenOn(old), (await s.seenAside())[0]]).toEqual([[1, 'ANSWERS_DIFFERED'], 10]);
});

test('a standby reports the loss of a state that was read, even if it has missed two checkpoints', async () => {
  const s = new Shops({ everyMs: 300 });
  const old = await s.add(quietShop(1));
  const node = await s.add(quietShop(10), 'standby');
  await s.clock.advance(40_000);
  await s.done(old.repair({ keep: old.id }));
  await s.pay(node);
  node.store.fault = 'down';
  const { checkpoints } = old.metrics();
  for (let i = 0; i < 5; i++) {
    await s.pay(old);
    await s.clock.advance(250);
  }
  expect(old.metrics().checkpoints).toBeGreaterThan(checkpoints + 2);
  node.store.fault = null;
  expect(await s.seenOn(old, 70_000)).toEqual([6, 'ANSWERS_DIFFERED']);
  expect((await s.seenAside())[0]).toBe(60);
});

test('a state that gets its first read after it was outvoted is set aside', async () => {
  const { s, old, node } = await pair(shop({ fee: 10 }));
  await s.pay(old);
  s.delayMs = 20;
  await s.clock.until(() => s.warnings.join().includes('differs from the others'));
  expect(node.localRead(machine => machine.snapshot())).toEqual({ total: 10 });
  expect([await s.seenOn(old), (await s.seenAside())[0]]).toEqual([[1, 'ANSWERS_DIFFERED'], 10]);
});

describe.each([
  ['peer', 1],
  ['peer', 3],
  ['standby', 1],
  ['standby', 2],
])('a rolling update with a new %s, on %d replicas,', (kind, size) => {
  const without = () => ({ machine: noMachine() });

  async function service(first: () => object) {
    const s = new Shops();
    const nodes = [] as Replica[];
    for (let i = 0; i < size; i++) nodes.push(await s.add(first(), kind));
    await s.done(nodes[0]!.map('settings').set('theme', 'dark'));
    await s.clock.advance(3000);
    const roll = async (release: () => object, meanwhile = async (_: Replica) => {}) => {
      for (let i = 0; i < size; i++) {
        nodes.push(await s.add(release(), kind));
        await meanwhile(nodes.at(-1)!);
        const old = nodes.shift()!;
        await s.done(old.close().then(() => old.closed));
        await s.clock.advance(12_000);
      }
      expect(await s.done(nodes[0]!.map('settings').get('theme'))).toBe('dark');
      expect(JSON.stringify([nodes[0]!.health().problems, s.errors])).not.toMatch(/DIFFER|NEWER/);
    };
    return { s, nodes, roll };
  }

  test('a rolling update adds the first state machine, whose commands wait until the last old replica has left', async () => {
    const { s, nodes, roll } = await service(without);
    await roll(shop, node => expect(s.pay(node)).rejects.toMatchObject({ code: 'VERSION_AHEAD' }));
    expect([await s.pay(nodes[0]!), await s.seenOn(nodes.at(-1)!)]).toEqual([1, [1]]);
  });

  test('a rolling update drops a state machine, and keeps maps and jobs', async () => {
    const { s, nodes, roll } = await service(() =>
      shop({ commandVersion: 3, migrate: saved => saved }),
    );
    await s.done(nodes[0]!.schedules.upsert('yearly', { handler: 'report', cron: '0 0 1 1 *' }));
    await s.pay(nodes[0]!);
    await roll(() => ({ machine: droppedMachine() }));
    await roll(without);
    await s.done(Promise.all(nodes.map(node => node.kill())));
    const last = await s.add(without());
    expect(await s.done(last.schedules.list())).toMatchObject([{ name: 'yearly' }]);
  });
});

test.each([
  ['has it', shop, () => ({ machine: noMachine() })],
  ['lacks it', () => ({ machine: noMachine() }), shop],
])(
  'the commands of a first state machine still wait when a standby that %s takes over',
  async (_, one, other) => {
    const { s, old, node } = await pair(one(), 'standby', { machine: noMachine() });
    const slow = await s.add(other(), 'standby');
    await s.clock.advance(3000);
    slow.store.fault = 'down';
    await s.done(old.close());
    await s.clock.until(() => node.isLeader);
    await s.clock.advance(1500);
    const paid = (one === shop ? node : slow).propose({ type: 'pay' } as never);
    slow.store.fault = null;
    await expect(s.done(paid)).rejects.toMatchObject({ code: 'VERSION_AHEAD' });
    await s.done((one === shop ? slow : node).close());
    await s.clock.advance(12_000);
    expect(await s.pay(one === shop ? node : slow)).toBe(1);
  },
);

test.each([
  ['reads a field', (saved: { total: number }) => ({ total: saved.total }), 1],
  ['copies the fields', (saved: { total: number }) => ({ ...saved }), 1],
  ['expects null', (saved: { total: number }) => saved ?? { total: 5 }, 6],
])('a first state machine starts with a migrate() that %s', async (_, migrate, total) => {
  const s = new Shops();
  await s.done((await s.add({ machine: noMachine() })).close());
  expect(await s.pay(await s.add(shop({ migrate })))).toBe(total);
});

test('a state that was dropped after a crash is not taken for an initial state', async () => {
  const s = new Shops();
  const old = await s.add();
  await s.pay(old);
  await s.crash(old);
  await s.done((await s.add({ machine: droppedMachine() })).close());
  await expect(s.add()).rejects.toThrow('had a state machine before');
});

test.each([undefined, (saved: { total: number }) => saved])(
  'a third version starts from the state of the second (migrate: %s)',
  async migrate => {
    const s = new Shops();
    let old: Replica | undefined;
    for (const version of [1, 2, 3]) {
      const node = await s.add(
        shop({ fee: version, commandVersion: version, ...(migrate && { migrate }) }),
      );
      if (old) await s.done(old.close());
      await s.pay(node);
      old = node;
    }
    expect([await s.seenOn(old!), s.warnings.join()]).toEqual([
      [6],
      expect.not.stringContaining('differ'),
    ]);
  },
);

test('the old release answers commands for a new release whose source text differs', async () => {
  const machine = Object.assign(new Sum(), {
    apply: (n: number): number => (machine.value += 10 * n),
  });
  const s = new Shops();
  const old = await s.add({});
  await s.done(old.propose(1));
  const node = await s.add({ machine });
  expect(await s.done(Promise.all([2, 3, 4].map(n => node.propose(n))))).toEqual([3, 6, 10]);
  await s.done(old.close());
  expect([await s.done(node.propose(1)), s.store.aside.length]).toEqual([20, 1]);
});

test('a standby that joins while the old replica stops gets an answer to every call', async () => {
  const { s, old, node } = await pair(shop({ fee: 10 }), 'standby');
  s.store.delay = () => s.pause(60);
  const calls: Promise<unknown>[] = [];
  node.list.push(old.address);
  s.list.push(node.address);
  const closed = old.close();
  for (let i = 0; i < 40; i++) {
    calls.push(node.propose({ type: 'pay' } as never).catch(String));
    await s.clock.advance(50);
  }
  const totals = (await s.done(closed.then(() => Promise.all(calls)))) as number[];
  expect(totals.filter(total => typeof total !== 'number')).toEqual([]);
  expect(await s.seenOn(node)).toEqual([Math.max(...totals)]);
});

test('the last checkpoint has every command of the journal, although calls go on during close()', async () => {
  const s = new Shops();
  const old = await s.add();
  s.store.delay = () => s.pause(30);
  const closed = old.close();
  let told: unknown = 0;
  for (let i = 0; i < 150; i++) {
    old.propose({ type: 'pay' } as never).then(
      total => (told = total),
      () => {},
    );
    await s.clock.advance(10);
  }
  await s.done(closed);
  expect(await s.seenOn(await s.add(shop({ type: 'charge' })))).toEqual([told]);
});

test('three voters take the state of a learner that has answered alone', async () => {
  const { s, old } = await pair(shop());
  await s.add();
  const node = await s.add(shop({ fee: 10 }));
  expect(node.instances.at(-1)!.votes).toBe(false);
  await s.pay(node);
  expect([await s.seenOn(old), s.store.aside]).toEqual([[10], []]);
});

describe('if both sides have answered callers', () => {
  test('if two different states have answered, one is set aside, and the loss is reported across restarts until repair()', async () => {
    const { s, old, node } = await pair(shop({ fee: 10 }));
    await Promise.all([s.pay(old), s.pay(node)]);
    expect(await s.seenOn(node)).toEqual([2, 'ANSWERS_DIFFERED']);
    expect(await s.pay(node)).toBe(3);
    await s.done(Promise.all([old.close(), node.close()]));
    const next = await s.add();
    expect([await s.seenOn(next), s.store.aside.length]).toEqual([[3, 'ANSWERS_DIFFERED'], 2]);
    await expect(s.done(next.repair({ keep: 5 }))).rejects.toThrow('keep must be');
    await s.done(next.repair({ keep: next.id }));
    expect(await s.seenOn(next)).toEqual([3]);
  });

  test('a replica that has answered nobody logs nothing about the states that others have set aside', async () => {
    const { s, old, node } = await pair(shop({ fee: 10 }));
    for (const fee of [1, 10]) await s.add(shop({ fee }));
    const { saveAside } = node.store;
    node.store.saveAside = (...args) => s.pause(2000).then(() => saveAside!(...args));
    await Promise.all([s.pay(old), s.pay(node)]);
    await s.clock.advance(15_000);
    expect(s.errors.filter(text => /^(?!problem).*(copy|aside)/.test(text))).toEqual([
      expect.stringContaining('Its own state is set aside'),
    ]);
  });

  test('a state that has answered callers is not replaced until the store has a copy of it', async () => {
    const { s, old, node } = await pair(shop({ fee: 10 }));
    const saveAside = vi.spyOn(node.store, 'saveAside').mockRejectedValue(new Error('full'));
    await Promise.all([s.pay(old), s.pay(node)]);
    await s.clock.advance(20_000);
    expect(node.localRead(machine => machine.snapshot())).toEqual({ total: 20 });
    expect(node.health().alarms?.join()).toContain('until it can set its state aside');
    await expect(s.pay(node)).rejects.toMatchObject({ outcome: 'not-applied' });
    saveAside.mockRestore();
    expect((await s.seenOn(node))[0]).toBe(2);
  });
});

test('a leader that is outvoted as it leaves does not leave its state in the store', async () => {
  const s = new Shops();
  const first = await s.add({ ...shop(), compareMs: 60_000 });
  const checkpoint = { store: s.store.connect(), everyMs: 100 };
  const leaving = await s.add({ ...shop({ fee: 10 }), checkpoint, compareMs: 60_000 });
  const third = await s.add();
  // The next leader has saved a checkpoint before, so that none is due.
  for (const [from, to] of [
    [first, third],
    [third, leaving],
  ] as const) {
    await s.clock.advance(2000);
    await s.done(from.transferLeadership(to.id));
  }
  await s.clock.advance(2000);
  // The next regular round is then far away, and the leader saves the write before it is outvoted.
  await s.clock.advance(20_000);
  await s.done(first.repair({ keep: first.id }));
  await s.pay(first);
  await s.clock.advance(1000);
  // An instance that has not learned of its removal saves once more as it stops.
  const { ready } = InstanceCore.prototype;
  const saves = vi.spyOn(InstanceCore.prototype, 'ready').mockImplementation(function (
    this: InstanceCore,
  ) {
    return ready.call(this).map(one => (one.kind === 'left' ? { ...one, isRemoved: false } : one));
  });
  await s.done(leaving.close()).finally(() => saves.mockRestore());
  await s.clock.advance(2000);
  await s.done(Promise.all([first.kill(), third.kill()]));
  expect(await s.seenOn(await s.add())).toEqual([1]);
});

test('a loss is reported if only an outvoted state is left running', async () => {
  const { s, old, node } = await pair(shop({ fee: 10 }));
  await s.pay(old);
  s.delayMs = 20;
  await s.clock.until(() => s.warnings.join().includes('differs from the others'));
  old.store.fault = 'down';
  await s.done(old.kill());
  expect(await s.seenOn(node, 30_000)).toEqual([10, ...REPLAYED]);
});

// If the failing process became the second of two voters, the cluster would lose its majority. The same holds for a
// worker without the state machine.
test('a lone replica keeps accepting writes while a new process fails to restore the state', async () => {
  const s = new Shops();
  const old = await s.add(inParts(async () => {}));
  await s.done(old.propose(1));
  const failing = inParts(() => s.pause(600).then(() => Promise.reject(new Error('a typo'))));
  const [node] = await s.group(1, failing, s.list);
  const failure = node.closed.catch(String);
  const { cluster } = old;
  const calls: Promise<unknown>[] = [];
  for (let i = 0; i < 100; i++) {
    calls.push(old.propose(1, { timeoutMs: 500 }).catch(String));
    await s.clock.advance(50);
  }
  const errors = (await s.done(Promise.all(calls))).filter(sum => typeof sum !== 'number');
  expect([await s.done(failure), errors, old.cluster]).toEqual([
    expect.stringContaining('a typo'),
    [],
    cluster,
  ]);
});

test('a replica joins although its restore takes longer than a member may be silent', async () => {
  const s = new Shops();
  const old = await s.add(inParts(async () => {}));
  const restored = vi.fn(() => s.pause(45_000));
  await s.group(1, inParts(restored), s.list);
  await s.clock.advance(60_000);
  expect([old.instances.map(({ votes }) => votes), restored.mock.calls.length]).toEqual([
    [true, true],
    1,
  ]);
});

describe('a changed constant after a crash', () => {
  async function crashed(): Promise<Shops> {
    const s = new Shops();
    const old = await s.add();
    await s.pay(old);
    await s.pay(old);
    await s.crash(old);
    return s;
  }

  test('a replay with different results is reported across restarts until repair(), and the store keeps a copy', async () => {
    const s = await crashed();
    await s.crash(await s.add(shop({ fee: 10 })));
    const node = await s.add(shop({ fee: 10 }));
    expect([await s.seenOn(node), await s.seenAside()]).toEqual([[20, 'ANSWERS_DIFFERED'], [2]]);
    await s.done(node.repair({ keep: node.id }));
    expect([await s.seenOn(node), s.store.aside.length]).toEqual([[20], 1]);
  });

  test('the copy that a differing replay sets aside is never restored without its journal', async () => {
    const s = await crashed();
    await s.add(shop({ fee: 10 }));
    const { bytes } = s.store.lastAside!;
    await verifyBackup(bytes);
    const reader = new BackupReader(bytes);
    await reader.header();
    await expect(reader.image().next()).rejects.toThrow('only as the checkpoint');
  });

  // The replica must start, because an unchanged program with random results looks the same as a changed one.
  test.each([
    [2, 'are set aside'],
    [100, 'could not be set aside'],
  ])(
    'a replica whose replay differs starts even if the store refuses the copy %d times',
    async (times, text) => {
      const s = await crashed();
      const [node] = await s.group(1, shop({ fee: 10 }));
      const saveAside = vi.spyOn(node.store, 'saveAside');
      for (let i = 0; i < times; i++) saveAside.mockRejectedValueOnce(new Error('full'));
      expect(await s.seenOn(node, 30_000)).toEqual([20, ...REPLAYED]);
      expect(node.health().alarms?.join()).toContain(text);
    },
  );

  test('a differing replay is noticed on a lone replica that has finished an upgrade', async () => {
    const { s, old, node } = await pair(shop(), 'peer', { ...shop(), finishUpgrade: false });
    await s.done(old.close());
    await s.clock.advance(120_000);
    await s.pay(node);
    await s.crash(node);
    expect(await s.seenOn(await s.add(shop({ fee: 10 })))).toEqual([10, ...REPLAYED]);
  });
});

describe('after a crash', () => {
  test('after a crash, a release that lacks an accepted command leaves the journal intact for a rollback', async () => {
    const s = new Shops();
    const old = await s.add();
    await s.pay(old);
    await s.done(old.kill());
    await expect(s.add(shop({ type: 'charge' }))).rejects.toThrow('The journal is intact');
    expect(await s.seenOn(await s.add())).toEqual([1]);
  });

  test('after a crash, the results of an outvoted replica do not make a correct replay look different', async () => {
    const { s, old, node } = await pair(shop({ fee: 10, commandVersion: 2 }));
    old.store.save = () => new Promise(() => {});
    for (let i = 0; i < 30; i++) {
      await s.pay(old);
      await s.clock.advance(2000);
    }
    await s.done(Promise.all([old.kill(), node.kill()]));
    expect(await s.seenOn(await s.add())).toEqual([30]);
  });

  test('after a crash, a command without a recorded outcome is named before it is replayed', async () => {
    const s = new Shops();
    const old = await s.add();
    await s.done(old.propose({ type: 'pay' } as never).then(() => old.kill()));
    let logged = '';
    const commands = { pay: () => void (logged ||= `before: ${s.warnings}`) };
    await s.add({ machine: objectMachine({ state: {}, commands }) });
    expect(logged).toMatch(/applying the command at index \d+ of the type "pay"/);
    expect(logged).not.toContain('skipCommands');
  });
});

test.each([
  ['has not looked at its signal is done', false, 1],
  ['may have stopped at its signal is repeated', true, 2],
])('a run that returns after a long outage of the store and %s', async (_, looks, expected) => {
  const s = new Shops();
  const node = await s.add({ drainMs: 1000 });
  let runs = 0;
  node.schedules.handle('report', {}, async run => {
    if (++runs > 1) return;
    if (looks) run.signal.throwIfAborted();
    node.store.fault = 'down';
    await s.pause(40_000);
    node.store.fault = null;
  });
  await s.done(node.schedules.upsert('monthly', { handler: 'report', at: 1_800_000_020_000 }));
  await s.clock.advance(120_000);
  expect(runs).toBe(expected);
});

test('two old replicas that stop together hand their state to the one that stays, not to each other', async () => {
  const s = new Shops();
  const old = [await s.add(), await s.add()];
  const next = await s.add(shop({ fee: 10 }));
  await s.clock.advance(3000);
  await s.pay(old[0]!);
  await s.done(Promise.all(old.map(node => node.close())));
  const [total, ...problems] = await s.seenOn(next, 30_000);
  expect(total).toBe(1);
  expect(problems).not.toContain('ANSWERS_DIFFERED');
});
