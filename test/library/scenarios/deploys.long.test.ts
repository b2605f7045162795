// An application that changes or has a bug, on nodes with disks in virtual time.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { droppedMachine, noMachine } from '../../../src/library/node/interfaces/no-machine.ts';
import { objectMachine } from '../../../src/library/node/machine/object-machine.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import { NodeCluster } from '../../support/node-cluster.ts';

const ALL = [1, 2, 3];

interface Release {
  readonly fee?: number;
  readonly refusal?: string;
  readonly isBroken?: boolean;
  readonly isFixed?: boolean;
  readonly more?: object;
  readonly commandVersion?: number;
  readonly migrates?: boolean;
  readonly hasGifts?: boolean;
  /** Takes the place of the shop. */
  readonly machine?: () => object;
}

const shop = ({
  fee = 1,
  refusal = 'no',
  isBroken,
  isFixed,
  more,
  commandVersion = 1,
  migrates,
  hasGifts,
}: Release) =>
  objectMachine({
    commandVersion,
    ...(migrates && { migrate: saved => saved }),
    versionOf: ({ type }) => (type === 'newer' ? 2 : 1),
    state: { total: 0, items: {} as Record<string, unknown>, ...more },
    commands: {
      quiet: state => void (state.total += fee),
      loud: state => (state.total += fee),
      fee: () => fee,
      newer() {},
      ...(hasGifts && {
        gift: (state: { total: number; items: Record<string, unknown> }) => (state.total += 5),
      }),
      receipt: () => (isFixed ? { b: new Set([2, 1]), a: 1 } : { a: 1, b: new Set([1, 2]) }),
      freeze: ({ items }) => void (items['a'] = items['b'] = Object.freeze({})),
      rare(state) {
        state.total += 10;
        return isBroken ? Promise.resolve() : undefined;
      },
      refuse() {
        throw new Error(refusal);
      },
      crash(state) {
        if (!isFixed) throw new TypeError('a bug');
        state.total += 100;
      },
      put: (state, { name, body }: { name: string; body: unknown }) =>
        void (state.items[name] = body),
      link: state => void (state.items['url'] = isFixed ? 'file:///a' : new URL('file:///a')),
      share: ({ items }) => void (items['a'] = items['b'] = {}),
    },
  });
type Node = KontikiNode<ReturnType<typeof shop>>;

class Shop extends NodeCluster {
  options = { compareMs: 1000, snapshotCount: 10_000 };
  ids = ALL;

  at(id: number): Node {
    return this.node(id) as never;
  }

  async deploy(release: Release, ...ids: number[]): Promise<this> {
    for (const id of ids) {
      if (this.nodes.has(id)) await this.stop(id);
      const options = { ...this.options, machine: (release.machine?.() ?? shop(release)) as never };
      await this.start(id, { with: this.ids, rejoin: true, options });
      await this.clock.advance(700);
    }
    return this;
  }

  send(id: number, type: string, more = {}): Promise<unknown> {
    return this.run(this.at(id).propose({ type, ...more } as never));
  }

  /** The total of each node, or the code of its error. */
  totals(): Promise<unknown[]> {
    const read = (id: number) =>
      this.at(id)
        .read(({ state }) => state.total)
        .catch(({ code }) => code);
    return this.run(Promise.all(this.ids.map(read)));
  }

  async problems(id = 1): Promise<string[]> {
    await this.clock.advance(12_000);
    return this.at(id)
      .health()
      .problems.map(({ name, subject }) => `${name} ${subject}`)
      .filter(text => !/FLAPPING/.test(text));
  }

  edit(id: number): void {
    this.at(id).localRead(({ state }) => (state.total += 1000));
  }
}

async function start(options = {}, release: Release = {}, ids = ALL): Promise<Shop> {
  const cluster = Object.assign(new Shop(), { ids });
  Object.assign(cluster.options, options);
  onTestFinished(() => cluster.close());
  return cluster.deploy(release, ...ids);
}

describe('a voter that cannot apply a command', () => {
  test('stops if a majority serves without it', async () => {
    const c = await (await start()).deploy({ isBroken: true }, 3);
    await c.send(1, 'rare');
    await expect(c.run(c.at(3).closed)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
    await c.deploy({}, 3);
    expect(await c.totals()).toEqual([10, 10, 10]);
  });

  test('stops too if it misses a status or two of that majority', async () => {
    const c = await (await start()).deploy({ isBroken: true }, 3);
    const follower = c.at(1).isLeader ? 2 : 1;
    expect(c.at(3).isLeader).toBe(false);
    c.network.cut(follower, 3);
    await c.send(3 - follower, 'rare');
    await c.clock.advance(700);
    c.network.healAll();
    await expect(c.run(c.at(3).closed)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
  });

  test('gives up its locks, keeps the quorum, and resumes from a copy', async () => {
    const c = await (await start()).deploy({ isBroken: true }, 2, 3);
    const lock = await c.run(c.at(2).lock('a'));
    await c.send(1, 'rare');
    await c.clock.advance(300);
    expect([lock.signal.aborted, c.at(2).health()]).toMatchObject([
      true,
      { isLive: true, isReady: false },
    ]);
    await expect(c.send(2, 'quiet')).rejects.toMatchObject({ outcome: 'not-applied' });
    await expect(c.at(2).backup({ allowStale: true })).rejects.toThrow('stalled');
    expect(() => c.at(2).localRead(() => {})).toThrow('stalled');
    const session = c.at(1).session();
    for (let i = 0; i < 50; i++)
      await c.run(session.propose({ type: 'quiet' })).then(() => c.clock.advance(50));
    expect(await c.problems()).toEqual([]);
    expect(await c.totals()).toEqual([60, 60, 60]);
  });

  test('stops if no node can apply it', async () => {
    const c = await start({}, { isBroken: true });
    await expect(c.send(1, 'rare')).rejects.toThrow('skipCommands');
    for (const id of ALL) await expect(c.run(c.at(id).closed)).rejects.toThrow('skipCommands');
  });

  test("keeps voting after a restart, and takes no newer program's state", async () => {
    const c = await start({}, { commandVersion: 2 });
    await c.send(1, 'newer');
    await c.clock.advance(3000);
    for (const id of [2, 3]) await c.run(c.at(id).kill());
    await c.deploy({}, 2, 3, 2);
    expect(await c.problems()).toEqual(['MACHINE_STALLED node 2', 'MACHINE_STALLED node 3']);
    expect(await c.send(1, 'loud')).toBe(1);
    await c.deploy({ commandVersion: 2 }, 2, 3);
    expect(await c.totals()).toEqual([1, 1, 1]);
  });
});

describe('results', () => {
  test('the wording of a refusal is not compared', async () => {
    const c = await start();
    for (const id of ALL) {
      await c.deploy({ refusal: 'No, sorry.' }, id);
      for (const _ of [1, 2])
        await expect(c.run(c.at(id).propose({ type: 'refuse' }, { key: `${id}` }))).rejects.toThrow(
          'sorry',
        );
    }
    expect(await c.problems()).toEqual([]);
  });

  test('the order of fields and sets is not compared', async () => {
    const c = await (await start()).deploy({ isFixed: true }, 3);
    await c.send(3, 'receipt');
    expect(await c.problems()).toEqual([]);
    await c.run(c.at(1).kill());
    expect(await (await c.deploy({ isFixed: true }, 1)).problems()).toEqual([]);
  });

  test('a fast rollout of changed results takes one node out, and a repair ends the difference', async () => {
    const c = await start({ compareMs: 10_000 });
    for (const id of ALL)
      await (await c.deploy({ fee: 2 }, id)).send(id, 'fee').then(() => c.send(id, 'quiet'));
    await c.clock.advance(30_000);
    expect((await c.totals()).filter(total => typeof total === 'number').length).toBeGreaterThan(1);
    await c.run(c.at(2).repair({ keep: 2 }));
    for (const id of ALL.filter(id => !c.at(id).health().isLive)) await c.deploy({ fee: 2 }, id);
    await c.clock.advance(10_000);
    expect(await c.problems()).toEqual([]);
    expect(await c.totals()).toEqual([5, 5, 5]);
  });

  test('an outvoted node votes while it is needed, also after a restart', async () => {
    const c = await (await start()).deploy({ fee: 2 }, 3);
    await c.send(1, 'loud');
    await c.clock.until(() => !c.at(3).health().isReady);
    await c.run(c.at(2).kill());
    await c.deploy({ fee: 2 }, 3);
    expect(await c.problems()).toContain('STATE_DIFFERS node 3');
    expect(await c.totals()).toEqual([1, 'STOPPED', 'NO_LEADER']);
    await c.deploy({}, 2);
    await expect(c.run(c.at(3).closed)).rejects.toMatchObject({ code: 'NON_DETERMINISTIC_APPLY' });
    await expect(c.deploy({}, 3)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
    await c.stop(2);
    await c.deploy({}, 3);
    expect(await c.send(1, 'loud')).toBe(2);
  });

  test.each([
    [10_000, 1],
    [10, 2],
  ])('an outvoted node may be the right one (snapshotCount %d)', async (snapshotCount, total) => {
    const c = await (await start({ snapshotCount })).deploy({ fee: 2 }, 1, 2);
    const setAside = vi.fn(async () => 'file');
    c.surroundings = { sideFiles: () => ({ setAside }) };
    await (await c.deploy({}, 3)).send(3, 'loud');
    await expect(c.run(c.at(3).closed)).rejects.toThrow('repair(');
    expect(setAside).toHaveBeenCalledOnce();
    for (let i = 0; i < (snapshotCount === 10 ? 40 : 0); i++) await c.send(1, 'fee');
    const repaired = c
      .at(1)
      .repair({ keep: 3 })
      .then(() => 'done', String);
    await c.clock.advance(1500);
    await c.deploy({}, 3);
    expect(await c.run(repaired)).toContain(total === 1 ? 'done' : 'replaced/');
    expect([await c.problems(), await c.totals()]).toEqual([[], [total, total, total]]);
  });
});

describe('states', () => {
  test('a difference is named and takes no node out, and the outvoted leader gives no copy', async () => {
    const c = await start();
    const { id } = await c.leader();
    c.edit(id);
    await c.send(1, 'quiet');
    expect(await c.problems()).toEqual([`STATE_DIFFERS node ${id}`]);
    expect(c.at(id).health()).toMatchObject({
      isReady: true,
      alarms: [expect.stringContaining('state.total')],
    });
    expect(c.at(id).isLeader).toBe(false);
    await expect(c.at(id).backup()).rejects.toThrow('no backup');
    await c.run(c.at(id).repair({ keep: id }));
    expect(await c.totals()).toEqual([1001, 1001, 1001]);
    expect(await c.problems()).toEqual([]);
  });

  test('an outvoted state stays in quarantine when its witnesses get new disks', async () => {
    const c = await start({ snapshotCount: 10 });
    c.edit(3);
    for (let i = 0; i < 40; i++) await c.send(1, 'quiet');
    await c.problems();
    for (const id of [2, 1]) {
      await c.stop(id);
      c.wipe(id);
      await c.run((await c.deploy({}, id)).at(id).ready);
      expect(await c.problems()).toEqual(['STATE_DIFFERS node 3']);
      await expect(c.run((await c.leader()).transferLeadership(3))).rejects.toThrow();
      await expect(c.at(3).backup()).rejects.toThrow('no backup');
    }
    expect(await c.totals()).toEqual([40, 40, 1040]);
    c.at(3).localRead(({ state }) => (state.total = 40));
    await c.send(1, 'quiet');
    expect(await c.problems()).toEqual([]);
  });

  test('a field that a rollback leaves behind is no difference', async () => {
    const c = await start();
    for (const release of [{ more: { added: 7 } }, {}, {}]) {
      await (await c.deploy(release, 3)).send(3, 'quiet');
      expect(await c.problems()).toEqual([]);
    }
  });

  test('a copy is no second witness for its source', async () => {
    const c = await start({ snapshotCount: 10 });
    await c.clock.advance(3000);
    await c.stop(2);
    if (!c.at(1).isLeader) await c.run((await c.leader()).transferLeadership(1));
    c.edit(1);
    for (let i = 0; i < 40; i++) await c.send(1, 'quiet');
    c.wipe(2);
    await c.deploy({}, 2);
    await c.run(c.at(2).ready);
    await c.send(1, 'loud');
    expect(await c.problems()).toEqual(ALL.map(id => `STATE_DIFFERS node ${id}`));
    expect(await c.totals()).toEqual([1041, 1041, 41]);
  });

  test('a repair replaces no state that could not be set aside, and reaches a node that was down', async () => {
    const c = await start();
    let hasRoom = false;
    c.surroundings = {
      sideFiles: () => ({
        setAside: async () => (hasRoom ? 'file' : Promise.reject(new Error('full'))),
      }),
    };
    await c.deploy({}, 2);
    await c.stop(3);
    c.edit(1);
    await expect(c.run(c.at(1).repair({ keep: 3 }))).rejects.toThrow('node 3 is down');
    await expect(c.run(c.at(1).repair({ keep: 1, timeoutMs: 5000 }))).rejects.toThrow(
      'node 2 has not',
    );
    expect(await c.problems()).toContain('STATE_UNSAVABLE node 2');
    hasRoom = true;
    await c.deploy({}, 3);
    await c.clock.advance(20_000);
    expect(await c.problems()).toEqual([]);
    expect(await c.totals()).toEqual([1000, 1000, 1000]);
  });

  test('an idle cluster writes nothing for minutes', async () => {
    const c = await start();
    await c.problems();
    const { commitIndex, statePassSeconds } = c.at(1).metrics();
    expect(statePassSeconds).toBeGreaterThan(0);
    await c.clock.advance(120_000);
    expect(c.at(1).metrics().commitIndex).toBe(commitIndex);
  });
});

describe('a deploy', () => {
  test('keeps refusals and the history of changes, and adds new fields', async () => {
    const c = await start();
    await c.send(1, 'loud');
    await expect(c.send(1, 'crash')).rejects.toThrow('a bug');
    for (const id of ALL) {
      await c.deploy({ isFixed: true, more: { added: 7 } }, id);
      expect(await c.problems()).toEqual([]);
    }
    expect(c.at(3).localRead(({ state }) => state)).toEqual({ total: 1, items: {}, added: 7 });
    const { value } = await c.at(3).changes({ after: 0 }).next();
    expect(value).toMatchObject({ command: { type: 'loud' }, result: 1 });
  });

  test.each([1000, 60_000])(
    'after a crash reports a changed replay (compareMs %d)',
    async compareMs => {
      const c = await start({ compareMs }, {}, [1]);
      await c.send(1, 'quiet');
      await expect(c.send(1, 'crash')).rejects.toThrow('a bug');
      for (const isFixed of [false, true]) {
        expect(await c.problems()).toEqual([]);
        await c.run(c.at(1).kill());
        await c.deploy({ isFixed }, 1);
      }
      expect(await c.problems()).toEqual(['REPLAY_DIFFERS node 1']);
      await c.deploy({ isFixed: true }, 1);
      expect(await c.problems()).toEqual([]);
    },
  );

  test.each([false, true])(
    'of new versions replays no old command, and can be rolled back (migrate: %s)',
    async migrates => {
      const c = await start({}, {}, [1]);
      for (const version of [2, 3, 2]) {
        await c.send(1, 'quiet');
        await c.deploy({ commandVersion: version, fee: version, migrates }, 1);
      }
      // A rollback from a new shape replays the commands of that version, and only those.
      expect([await c.problems(), await c.totals()]).toEqual([[], [migrates ? 5 : 6]]);
    },
  );

  test('reports a rollback that replays a newer version with other results', async () => {
    const c = await start({}, {}, [1]);
    await (await c.deploy({ commandVersion: 2, fee: 2, migrates: true }, 1)).send(1, 'loud');
    expect(await (await c.deploy({}, 1)).problems()).toEqual(['REPLAY_DIFFERS node 1']);
  });

  test('refuses a new type until all nodes have it, and never drops an accepted one', async () => {
    const c = await (await start()).deploy({ hasGifts: true }, 1, 2);
    for (const id of [1, 3])
      await expect(c.send(id, 'gift')).rejects.toThrow('node 3 has no command');
    await (await c.deploy({ hasGifts: true }, 3)).stop(3);
    expect(await c.send(1, 'gift')).toBe(5);
    await expect(c.deploy({}, 3).then(() => c.run(c.at(3).closed))).rejects.toThrow(
      'lacks its type',
    );
    await c.deploy({ hasGifts: true }, 3);
    expect([await c.problems(), await c.totals()]).toEqual([[], [5, 5, 5]]);
  });

  test.each(['close', 'kill'] as const)(
    'without the state machine is refused after %s()',
    async end => {
      const c = await start({}, {}, [1]);
      await c.send(1, 'quiet');
      await c.run(c.at(1)[end]());
      const started = c.start(1, { with: [1], options: { machine: noMachine() as never } });
      await expect(started.then(() => c.run(c.at(1).closed))).rejects.toThrow('without `machine`');
      expect(await (await c.deploy({}, 1)).totals()).toEqual([1]);
    },
  );

  test('hands over a state that shares a frozen object', async () => {
    const c = await start({}, {}, [1]);
    for (const type of ['freeze', 'quiet']) await c.send(1, type);
    expect(await (await c.deploy({ fee: 2 }, 1)).totals()).toEqual([1]);
  });

  test('keeps one object in two places', async () => {
    const c = await start({}, {}, [1]);
    await c.send(1, 'share');
    await c.deploy({}, 1);
    expect(c.at(1).localRead(({ state }) => state.items['a'] === state.items['b'])).toBe(true);
    expect(c.log.join()).toContain('one object in two places');
  });

  test.each([
    ['deep', Array.from({ length: 499 }).reduce(inner => new Map([[1, inner]]), 1)],
    ['__proto__', { constructor: 1, $map: 2 }],
    ['__proto__', [1]],
  ])('keeps what a caller has stored as %s', async (name, body) => {
    const c = await start();
    await c.send(1, 'put', { name, body });
    await c.deploy({}, 1);
    expect(await c.problems()).toEqual([]);
    expect(c.at(1).localRead(({ state }) => state.items[name])).toEqual(body);
  });

  test('corrects a state that could not be saved', async () => {
    const c = await start({}, {}, [1]);
    for (const type of ['quiet', 'quiet', 'link']) await c.send(1, type);
    expect(await c.problems()).toEqual(['STATE_UNSAVABLE node 1']);
    expect(c.at(1).health().alarms?.[0]).toContain('.items.url');
    await c.deploy({ isFixed: true }, 1);
    expect([await c.problems(), await c.totals()]).toEqual([[], [2]]);
  });
});

describe.each([5, 10_000])('with a snapshot every %d entries, a rolling update', snapshotCount => {
  const WITHOUT = { machine: noMachine };

  async function fillMap(c: Shop): Promise<void> {
    await c.clock.advance(3000);
    for (let i = 1; i <= 12; i++) await c.run(c.at(1).map('settings').set('size', i));
  }

  test('adds the first state machine, and can return until the last node has it', async () => {
    const c = await start({ snapshotCount }, WITHOUT);
    await fillMap(c);
    await c.deploy({}, 1);
    await expect(c.send(1, 'loud')).rejects.toMatchObject({ code: 'VERSION_AHEAD' });
    await fillMap(c);
    await c.deploy(WITHOUT, 1);
    expect(await c.problems()).toEqual([]);
    await c.deploy({}, 2, 3);
    await expect(c.send(2, 'loud')).rejects.toThrow('node 1 has no command');
    await (await c.deploy({}, 1)).send(1, 'loud');
    expect([await c.problems(), await c.totals()]).toEqual([[], [1, 1, 1]]);
  });

  test.each(['close', 'kill'] as const)('drops a state machine after %s()', async end => {
    const c = await start({ snapshotCount }, { commandVersion: 2, migrates: true });
    await fillMap(c);
    for (const type of ['loud', 'newer']) await c.send(1, type);
    await c.run(c.at(1)[end]());
    await c.deploy({ machine: droppedMachine }, 1);
    await expect(c.send(2, 'loud')).rejects.toMatchObject({ code: 'VERSION_AHEAD' });
    expect((await c.problems()).join()).not.toMatch(/DIFFER|STALLED/);
    await (await c.deploy({ machine: droppedMachine }, 2, 3)).deploy(WITHOUT, ...ALL);
    const size = await c.run(c.at(3).map('settings').get('size'));
    expect([await c.problems(), size]).toEqual([[], 12]);
  });
});

test('a node that was not given the state machine holds up no command', async () => {
  const c = await (await start()).deploy({ machine: noMachine }, 3);
  await c.clock.advance(3000);
  expect(await c.send(1, 'loud')).toBe(1);
  await expect(c.run(c.at(3).closed)).rejects.toThrow('droppedMachine()');
});
