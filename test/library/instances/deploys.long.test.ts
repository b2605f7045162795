// Instances whose program changes, in virtual time.

import { describe, expect, test, vi } from 'vitest';
import { objectMachine } from '../../../src/library/entry/index.ts';
import { BackupReader, writeBackup } from '../../../src/library/node/backups/format.ts';
import { JournaledService, type Replica } from './leased-service.ts';
import { Sum } from './virtual-service.ts';

function release(change: (amount: number) => number, more = {}) {
  const machine = Object.assign(new Sum(), more);
  machine.apply = amount => (machine.value += change(amount));
  return { machine };
}

function refuse(kind: ErrorConstructor): never {
  throw new kind('no');
}

function withLimitReworded(): Sum {
  const machine = new Sum();
  machine.apply = amount => {
    if (amount > 1) throw new Error('too much');
    return (machine.value += amount);
  };
  return machine;
}

const withFee = (more = {}) => release(amount => amount + 100, more);
const withBug = () => release(amount => (amount === 2 ? refuse(TypeError) : amount));
const withLimit = () => release(amount => (amount === 2 ? refuse(Error) : amount));
const problemsOf = (node: Replica) => node.health().problems.map(({ name }) => name);

async function serving(more = {}, pauseMs = 12_000) {
  const service = new JournaledService();
  const [old] = await service.cluster(1, more);
  for (const amount of [1, 2]) {
    await service.done(old.propose(amount).catch(() => {}));
    await service.clock.advance(pauseMs);
  }
  return { service, old };
}

describe.each([
  ['a fee', withFee],
  ['a bug', withBug],
])('an orderly deploy with %s keeps what callers were told', (_, next) => {
  test.each(['a peer', 'a standby'])('on %s', async kind => {
    const { service, old } = await serving();
    const [node] = await service.cluster(1, next(), kind === 'a peer' ? old.list : []);
    expect(await service.sumOn(node)).toBe(3);
    const lock = await service.done(node.lock('a'));
    await service.done(old.close());
    await service.clock.advance(15_000);
    expect([await service.sumOn(node), problemsOf(node)]).toEqual([3, []]);
    expect(lock.signal.aborted).toBe(false);
  });
});

test('a standby that has applied commands with other code takes over from the last checkpoint', async () => {
  const { service, old } = await serving();
  const [node] = await service.cluster(1, withFee());
  await service.done(old.propose(4));
  service.store.delay = () => service.pause(20);
  await service.clock.advance(20_000);
  await service.done(old.close());
  await service.clock.advance(15_000);
  expect([await service.sumOn(node), problemsOf(node)]).toEqual([7, []]);
});

test('a new peer has the changes as callers got them, and its early stream survives', async () => {
  const { service, old } = await serving();
  const [node] = await service.group(1, {}, old.list);
  const early = node.changes();
  await service.done(node.read(() => null));
  await service.done(node.propose(4));
  expect((await early.next()).value?.result).toBe(7);
  const all = node.changes({ after: 0 });
  for (const result of [1, 3, 7]) expect((await all.next()).value?.result).toBe(result);
});

test('a new shape of the state can be rolled back after several replicas have joined', async () => {
  let { service, old } = await serving();
  for (const commandVersion of [2, 2, 1]) {
    await service.done(old.session().propose(1));
    const [node] = await service.cluster(
      1,
      release(n => n, { commandVersion, versionOf: () => 1 }),
      old.list,
    );
    await service.done(old.close());
    old = node;
  }
  expect(await service.sumOn(old)).toBe(6);
});

describe('after a crash', () => {
  test.each([
    [
      'other results are reported',
      () => ({}),
      withFee,
      12_000,
      ['ANSWERS_DIFFERED', 'REPLAY_DIFFERS'],
    ],
    ['an unchanged bug is not', withBug, withBug, 12_000, []],
  ])('%s', async (_, first, next, pauseMs, problems) => {
    const { service, old } = await serving(first(), pauseMs);
    await service.done(old.kill());
    expect(problemsOf((await service.cluster(1, next()))[0])).toEqual(problems);
  });

  test('an unchanged program starts, although it has a bug and random results', async () => {
    let calls = 0;
    const program = () => release(amount => (amount === 2 ? refuse(TypeError) : ++calls));
    const { service, old } = await serving(program());
    await service.done(Promise.allSettled([old.propose(1), old.propose(2)]));
    await service.clock.advance(12_000);
    await service.done(old.kill());
    const [node] = await service.cluster(1, program());
    expect(problemsOf(node)).toEqual(['ANSWERS_DIFFERED', 'REPLAY_DIFFERS']);
    await service.done(node.repair({ keep: node.id }));
    await service.clock.advance(2000);
    expect(problemsOf(node)).toEqual([]);
  });

  test('skipCommands gives up the commands that a release refuses', async () => {
    const { service, old } = await serving();
    await service.done(old.kill());
    const message = await service.cluster(1, withBug()).then(String, String);
    const skipCommands = JSON.parse(/\[.*\]/.exec(message)![0]);
    expect(await service.sumOn((await service.cluster(1, { ...withBug(), skipCommands }))[0])).toBe(
      1,
    );
  });

  test.each([
    ['crashes on', withBug],
    ['refuses', () => release(() => refuse(Error), { commandVersion: 2 })],
  ])('a release that %s acknowledged commands leaves them to the rollback', async (_, next) => {
    const { service, old } = await serving();
    await service.done(old.kill());
    await expect(service.cluster(1, next())).rejects.toThrow('The journal is intact');
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });
});

describe('the journal has the outcomes of commands', () => {
  const rolledBack = async (service: JournaledService, next: object, first = {}) => {
    await expect(service.cluster(1, next)).rejects.toThrow('The journal is intact');
    return (await service.cluster(1, first))[0];
  };

  describe.each([
    ['refuses', withLimit],
    ['crashes on', withBug],
  ])('so a release that %s an acknowledged write does not start', (_, next) => {
    const same = () => release(amount => amount);

    test('if it is the last before a crash', async () => {
      const { service, old } = await serving(same(), 100);
      await service.done(old.kill());
      expect(await service.sumOn(await rolledBack(service, next(), same()))).toBe(3);
    });

    test('if it is the first after a checkpoint', async () => {
      const { service, old } = await serving(same());
      await service.done(old.propose(1));
      await service.clock.advance(10_000);
      await service.done(old.propose(1));
      // The leader saves a checkpoint for a new standby.
      const [standby] = await service.cluster(1, same());
      await service.done(standby.close());
      await service.done(old.propose(2));
      await service.clock.advance(25_000);
      await service.done(old.kill());
      expect(await service.sumOn(await rolledBack(service, next(), same()))).toBe(7);
    });

    test('if its leader has crashed before it could store the outcome', async () => {
      const service = new JournaledService();
      const [leader] = await service.cluster(1, same());
      const join = async () => (await service.cluster(1, same(), leader.list))[0];
      const others = [await join(), await join()];
      await service.clock.advance(10_000);
      // The next leader would save a checkpoint that includes the write.
      for (const { store } of others) store.save = () => new Promise(() => {});
      await service.done(leader.propose(2).then(() => leader.kill()));
      await service.clock.advance(4000);
      await service.done(Promise.all(others.map(node => node.kill())));
      expect(await service.sumOn(await rolledBack(service, next(), same()))).toBe(2);
    });
  });

  test('so a release starts if it refuses what was refused at first', async () => {
    const { service, old } = await serving(withLimit(), 100);
    await service.done(old.kill());
    const [node] = await service.cluster(1, { machine: withLimitReworded() });
    expect([await service.sumOn(node), problemsOf(node), service.warnings.join()]).toEqual([
      1,
      [],
      expect.not.stringContaining('refuses'),
    ]);
  });

  describe('except for the last moment before a crash, in which', () => {
    async function crashedAfter(command: unknown, program: object) {
      const service = new JournaledService();
      const [old] = await service.cluster(1, program);
      await service.done(
        old
          .propose(command as number)
          .catch(() => {})
          .then(() => old.kill()),
      );
      return service;
    }

    test.each([
      ['a refusal', withLimit, []],
      ['a bug', withBug, ['REPLAY_DIFFERS']],
    ])('%s of the same program is logged', async (_, program, problems) => {
      const service = await crashedAfter(2, program());
      expect(problemsOf((await service.cluster(1, program()))[0])).toEqual(problems);
      expect(service.warnings.join()).toMatch(/apply\(\) refuses the commands at .*\[\d+\]/);
    });

    test('another apply() must not refuse', async () => {
      const service = await crashedAfter(2, {});
      expect(await service.sumOn(await rolledBack(service, withLimit()))).toBe(2);
    });

    test('another command of an objectMachine() must not refuse', async () => {
      const program = (add: (state: { value: number }) => unknown) => ({
        machine: objectMachine({ state: { value: 0 }, commands: { add } }),
      });
      const first = () => program(state => (state.value += 2));
      const service = await crashedAfter({ type: 'add' }, first());
      const next = program(() => refuse(Error));
      const node = await rolledBack(service, next, first());
      expect(await service.done(node.read(machine => machine.snapshot()))).toEqual({ value: 2 });
    });
  });
});

test('a corrected release starts with the writes of a state that could not be saved', async () => {
  const machine = new Sum();
  machine.snapshot = () => (machine.value === 0 ? 0 : (new URL('file:///a') as never));
  const { service, old } = await serving({ machine });
  const [peer] = await service.cluster(1, {}, old.list);
  expect(await service.sumOn(peer)).toBe(3);
  await service.done(Promise.all([old.kill(), peer.kill()]));
  expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
});

describe('the journal continues a checkpoint', () => {
  test('that a lagging instance has saved between two clusters', async () => {
    const service = new JournaledService();
    const [leader, other, lagging] = await service.cluster(3, { handOverMs: 50 });
    await service.done(lagging.propose(1));
    service.network.isolate(lagging.id);
    await service.done(leader.propose(2));
    await service.done(Promise.all([leader.kill(), other.kill()]));
    await service.clock.until(() => lagging.cluster === 0, 60_000);
    await service.done(lagging.close());
    expect((await new BackupReader(service.store.newest!.bytes).header()).cluster).toBe(
      leader.cluster,
    );
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('that 0.6 has saved then, without the id of its cluster', async () => {
    const { service, old } = await serving();
    await service.done(old.kill());
    const reader = new BackupReader(service.store.newest!.bytes);
    const header = { ...(await reader.header()), cluster: 0 };
    vi.spyOn(service.store, 'load').mockResolvedValueOnce(
      writeBackup(header, reader.image()) as never,
    );
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });
});
