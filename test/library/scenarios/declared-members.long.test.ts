// Nodes with the settings of joinCluster({ dataDir }), whose members follow a list of names, in virtual time.

import { describe, expect, test } from 'vitest';
import { declaredMembers, idOfName } from '../../../src/library/entry/join/disk-members.ts';
import { memberOptionsOf, namedMembersOf } from '../../../src/library/entry/join/disk-settings.ts';
import type { OpenOptions } from '../../../src/library/node/open/open-node.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { type Counter, NodeCluster } from '../../support/node-cluster.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const TIMING = { heartbeatMs: 200, electionMs: 1000 };

/** A member's name is one letter, so a list is a string such as 'abc'. */
class Service extends NodeCluster {
  options: Partial<OpenOptions<Counter>> = {};

  constructor() {
    super({ clock: new VirtualClock(1_800_000_000_000) });
  }

  async up(names: string, list: string): Promise<void> {
    for (const name of names) {
      const members = declaredMembers({ peers: [...list] }, name);
      const { id } = members.self;
      const addressOf = (peer: number) =>
        this.nodes
          .get(id)
          ?.members.list()
          .find(one => one.id === peer)?.address;
      this.surroundings = { named: namedMembersOf(members, addressOf) };
      const options = { ...TIMING, ...this.options, ...memberOptionsOf('orders', members) };
      await this.start(id, { options });
    }
  }

  at(name: string) {
    return this.node(idOfName(name));
  }

  async ready(names: string): Promise<void> {
    await this.clock.until(() => [...names].every(name => this.at(name).health().isReady), 60_000);
  }

  async rollOut(names: string, list: string): Promise<void> {
    for (const name of names) {
      await this.stop(idOfName(name));
      await this.up(name, list);
      await this.ready(name);
    }
  }

  async loseVolume(name: string): Promise<void> {
    await this.run(this.at(name).kill());
    this.nodes.delete(idOfName(name));
    this.wipe(idOfName(name));
  }

  voters(at: string): string {
    const voters = this.at(at)
      .members.list()
      .filter(({ votes }) => votes);
    return voters
      .map(({ address }) => address[0])
      .sort()
      .join('');
  }

  async values(names: string): Promise<number[]> {
    await this.ready(names);
    return this.run(Promise.all([...names].map(name => this.at(name).read(({ value }) => value))));
  }
}

async function started(list: string, options: Service['options'] = {}): Promise<Service> {
  const service = new Service();
  service.options = options;
  await service.up(list, list);
  await service.ready(list);
  await service.run(service.at('a').propose(7));
  return service;
}

test('one node grows to three, and a lost volume rejoins', async () => {
  const service = await started('a');
  await service.up('bc', 'cba');
  await service.ready('bc');
  await service.rollOut('a', 'abc');
  await service.loseVolume('a');
  await service.up('a', 'abc');
  expect(await service.values('abc')).toEqual([7, 7, 7]);
  expect(service.voters('a')).toBe('abc');
  expect(service.log.join('\n')).not.toMatch(/--initial-cluster|--auto-members/);
  await service.close();
});

describe('the first volume is lost while the cluster grows', () => {
  test('its node still lists only itself, and rejoins those that have joined', async () => {
    const service = await started('a');
    await service.up('bc', 'abc');
    await service.ready('bc');
    await service.loseVolume('a');
    await service.up('a', 'a');
    expect(await service.values('abc')).toEqual([7, 7, 7]);
    await service.close();
  });

  test('with refuseEmptyCluster it waits, however long it is cut off from them', async () => {
    const service = await started('a');
    await service.up('bc', 'abc');
    await service.ready('bc');
    await service.loseVolume('a');
    for (const name of 'bc') {
      service.network.cut(idOfName(name), idOfName('a'));
      service.network.cut(idOfName('a'), idOfName(name));
    }
    service.options = { refuseEmptyCluster: true };
    await service.up('a', 'a');
    await service.clock.advance(30_000);
    expect(service.at('a').cluster).toBe(0);
    expect(service.at('a').health().problem).toContain('KONTIKI_REFUSE_EMPTY_CLUSTER');
    service.network.healAll();
    expect(await service.values('abc')).toEqual([7, 7, 7]);
    await service.close();
  });

  test('with one other voter, no empty cluster starts beside that copy', async () => {
    const service = await started('a');
    await service.up('b', 'abc');
    await service.ready('b');
    await service.loseVolume('a');
    await service.up('a', 'a');
    await service.up('c', 'abc');
    await service.clock.advance(30_000);
    expect([service.at('a').cluster, service.at('c').cluster]).toEqual([0, 0]);
    expect(service.at('b').health().problem).toContain('kontiki recover');
    expect(service.at('b').localRead(({ value }) => value)).toBe(7);
    await service.close();
  });

  test.each(['a', 'abc'])(
    'before any other has joined, the backup is restored (list of the first: %s)',
    async list => {
      const store = new MemoryBackups();
      const service = await started('a', { backups: { store } });
      await service.run(service.at('a').inspector.saveBackup(new AbortController().signal));
      await service.loseVolume('a');
      await service.up('bc', 'abc');
      await service.up('a', list);
      expect(await service.values('abc')).toEqual([7, 7, 7]);
      await service.close();
    },
  );

  test.each(['a', 'abc'])(
    'without a backup, refuseEmptyCluster keeps all waiting (list of the first: %s)',
    async list => {
      const service = await started('a');
      await service.loseVolume('a');
      service.options = { refuseEmptyCluster: true };
      await service.up('bc', 'abc');
      await service.up('a', list);
      await service.clock.advance(30_000);
      expect([...'abc'].map(name => service.at(name).cluster)).toEqual([0, 0, 0]);
      await service.close();
    },
  );
});

test('a damaged node is repaired without an operator', async () => {
  const service = await started('abc');
  await service.stop(idOfName('b'));
  service.disk(idOfName('b')).poke('identity', 30, new Uint8Array([0xa5]));
  await service.up('b', 'abc');
  expect(await service.values('abc')).toEqual([7, 7, 7]);
  await service.close();
});

test('a rollout from five to three keeps the quorum, because each node waits for the removals', async () => {
  const service = await started('abcde');
  await service.stop(idOfName('d'), idOfName('e'));
  await service.rollOut('c', 'abc');
  expect(service.voters('c')).toBe('abc');
  await service.rollOut('ba', 'abc');
  expect(await service.values('abc')).toEqual([7, 7, 7]);
  await service.close();
});

test('a declared member that is down is only unreachable, and a mismatch after two minutes', async () => {
  const service = await started('abc');
  await service.stop(idOfName('c'));
  await service.clock.advance(110_000);
  expect(service.at('a').health().problems).toMatchObject([{ name: 'MEMBER_UNREACHABLE' }]);
  await service.clock.advance(15_000);
  const problems = service
    .at('a')
    .health()
    .problems.map(({ name, subject }) => `${name} ${subject}`);
  expect(service.log.join('\n')).not.toMatch(/instance|fixed id|empty volume/i);
  expect(problems.sort()).toEqual(['MEMBER_UNREACHABLE c', 'SIZE_MISMATCH ']);
  await service.close();
});

test.each(['leader', 'follower'])(
  'a scale-down to the %s removes the others, and they return with a later list',
  async role => {
    const service = await started('abc');
    const kept = [...'abc'].find(name => service.at(name).isLeader === (role === 'leader'))!;
    const others = 'abc'.replace(kept, '');
    const scaleDown = (...keep: string[]) =>
      service.run(service.at(kept).inspector.scaleDown(keep));
    await expect(scaleDown(kept, 'x')).rejects.toThrow('has no member x. Its members are ');
    await expect(scaleDown(others[0]!)).rejects.toThrow('Use the console of a kept member');
    expect((await scaleDown(kept)).sort()).toEqual([...others]);
    expect(await scaleDown(kept)).toEqual([]);
    for (const name of others)
      await expect(service.run(service.at(name).closed)).rejects.toMatchObject({ code: 'REMOVED' });
    await service.rollOut(kept, kept);
    await service.run(service.at(kept).propose(1));
    await service.rollOut(kept, 'abc');
    await service.up(others, 'abc');
    expect(await service.values('abc')).toEqual([8, 8, 8]);
    await service.close();
  },
);

/** Runs `kontiki member scale-down` on a, and waits until the others have stopped. */
async function scaleDown(service: Service, kept: string, others: string): Promise<void> {
  await service.run(service.at('a').inspector.scaleDown([...kept]));
  for (const name of others) {
    await service.run(service.at(name).closed.catch(() => {}));
    service.nodes.delete(idOfName(name));
  }
}

test('no member of three says "healthy" until the one that has lost its volume votes again', async () => {
  const service = await started('abc');
  await service.loseVolume('b');
  await service.clock.until(() => service.at('a').health().verdict !== 'healthy');
  await service.up('b', 'abc');
  const early = new Set<string>();
  await service.clock.until(() => {
    for (const name of 'abc')
      if (service.at(name).health().verdict === 'healthy' && service.voters(name) !== 'abc')
        early.add(name);
    return service.at('b').health().isReady;
  }, 60_000);
  expect([...early]).toEqual([]);
  await service.clock.until(() => service.at('a').health().verdict === 'healthy', 20_000);
  await service.close();
});

test('a removed node that restarts before the rollout stays out', async () => {
  const service = await started('abc');
  await scaleDown(service, 'a', 'bc');
  service.wipe(idOfName('c'));
  await service.up('c', 'abc');
  await service.clock.advance(40_000);
  expect(service.at('a').members.list()).toHaveLength(1);
  await service.close();
});

describe.each(['kept', 'empty'])('retired machines whose disks are %s', disks => {
  async function retire(service: Service, kept: string, others: string): Promise<void> {
    await scaleDown(service, kept, others);
    await service.rollOut(kept, kept);
    if (disks === 'empty') for (const name of others) service.wipe(idOfName(name));
  }

  test.each([
    ['a', 'bc', 'c'],
    ['a', 'bc', 'bc'],
    ['ab', 'c', 'c'],
    ['abc', 'd', 'd'],
  ])('get no vote (%s stay, %s are retired, %s boot)', async (kept, others, booting) => {
    const service = await started(kept + others);
    await retire(service, kept, others);
    await service.up(booting, kept + others);
    await service.clock.advance(40_000);
    expect(service.voters('a')).toBe(kept);
    expect(service.at('a').health().problems).toMatchObject([{ name: 'SIZE_MISMATCH' }]);
    await service.stop(...[...booting].map(idOfName));
    expect(await service.run(service.at('a').propose(1))).toBe(8);
    await service.clock.until(() => service.at('a').members.list().length === kept.length);
    await service.close();
  });

  test('do not remove the member that has replaced them', async () => {
    const service = await started('abc');
    await service.up('d', 'abd');
    await service.ready('d');
    await retire(service, 'abd', 'c');
    await service.stop(idOfName('d'));
    await service.up('c', 'abc');
    await service.clock.advance(40_000);
    expect(service.voters('a')).toBe('abd');
    await service.close();
  });

  test.each(['abc', 'abcde'])(
    'vote before the only member restarts, if scale-down has named them (%s)',
    async list => {
      const service = await started('abc');
      await retire(service, 'a', 'bc');
      await service.run(service.at('a').inspector.scaleDown([...list]));
      await service.up(list.slice(1), list);
      await service.ready(list);
      // A node is ready with its own promotion, before that is committed.
      await service.clock.until(() => service.voters('a') === list, 1000);
      await service.stop(idOfName('a'));
      expect(await service.run(service.at('b').propose(1))).toBe(8);
      await service.close();
    },
  );

  test('are ready before a member has their list, and vote after that: 1, 3, 1, 3', async () => {
    const service = await started('a');
    for (const before of ['abc', 'a']) {
      await service.up('bc', 'abc');
      expect(await service.values('bc')).toEqual([7, 7]);
      expect(service.voters('a')).toBe(before);
      await service.rollOut('a', 'abc');
      await service.clock.until(() => service.voters('a') === 'abc');
      await service.ready('abc');
      await retire(service, 'a', 'bc');
    }
    await service.close();
  });
});
