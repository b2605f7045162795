import { describe, expect, test } from 'vitest';
import { bytes, entry, voters } from '../../../../test/support/core-cluster.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { CommandTag } from '../../kv/commands/command-tag.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { ACCOUNT_CHANGES } from '../access/account-changes.ts';
import { CHECK_TAG } from '../formats/check-tag.ts';
import { ServerMachine } from '../member/machine.ts';
import type { Outvoted } from './outvoted-file.ts';
import { StoreCheck } from './store-check.ts';

/** The key k, and a value of one letter. */
const put = (value: string) => Uint8Array.of(CommandTag.PUT, 10, 1, 107, 18, 1, ...bytes(value));
const compact = (revision: number) => Uint8Array.of(CommandTag.COMPACT, 8, revision);
const grant = (id: number) => Uint8Array.of(CommandTag.LEASE_GRANT, 8, 60, 16, id);
const ask = (revision?: number) =>
  Uint8Array.of(CHECK_TAG, ...bytes(JSON.stringify({ kind: 'ask', revision })));

/** Members that hear one log; the first one leads. */
class Members {
  readonly logged: string[] = [];
  readonly proposed: string[] = [];
  readonly all: { kv: KvMachine; machine: ServerMachine; check: StoreCheck }[];
  index = 0;
  readonly #clock = new VirtualClock();
  readonly quarantined = new Set<number>();
  readonly stopped = new Set<number>();
  readonly disconnected = new Set<number>();
  readonly #saved = new Map<number, Outvoted>();
  ids: number[];

  constructor(...ids: number[]) {
    this.ids = ids;
    this.all = ids.map(id => this.#start(id, new KvMachine(new MemoryBackend()), false));
  }

  restart(id: number, autoRepair = false): void {
    const { kv, check } = this.all[id - 1]!;
    check.stop();
    this.quarantined.delete(id);
    this.all[id - 1] = this.#start(id, kv, autoRepair);
  }

  replace(id: number): void {
    this.#saved.delete(id);
    this.all[id - 1]!.kv = new KvMachine(new MemoryBackend());
    this.restart(id);
  }

  #start(id: number, kv: KvMachine, autoRepair: boolean) {
    const check = new StoreCheck({
      kv,
      clock: this.#clock,
      autoRepair,
      file: {
        read: () => this.#saved.get(id) ?? new Map(),
        write: outvoted => this.#saved.set(id, outvoted).has(id),
      },
      nameOf: member => `m${member}`,
      raised: text => this.logged.push(text),
    });
    check.begin({
      id,
      isLeader: id === 1,
      report: () => ({
        state: 'running',
        raft: { last: { index: this.index }, config: voters(...this.ids) },
        links: this.ids
          .filter(peer => !this.disconnected.has(peer))
          .map(peer => ({ id: peer, state: 'connected' })),
      }),
      propose: (data: Uint8Array) => {
        this.proposed.push(new TextDecoder().decode(data.subarray(1)));
        this.#clock.after(1, () => this.write(() => data));
      },
      quarantine: (isOn: boolean) => this.quarantined[isOn ? 'add' : 'delete'](id),
      fail: () => this.stopped.add(id),
    } as unknown as Driver);
    const machine = new ServerMachine(kv, () => {});
    machine.gate.onCheck = command => check.reached(command);
    return { kv, machine, check };
  }

  /** Null: that member misses the command. */
  write(dataAt: (id: number) => Uint8Array | null): void {
    const last = entry(++this.index, 1, 'command');
    this.all.forEach(({ machine, check }, i) => {
      const data = dataAt(i + 1);
      const commands = data === null ? [] : [{ ...last, data }];
      machine.apply(commands, { has: () => false });
      machine.commit(last, new Map());
      check.applied(commands);
    });
  }

  /** Whom each member has an alarm for, by default after two rounds. */
  async alarms(afterMs = 21_000): Promise<number[][]> {
    await this.#clock.advance(afterMs);
    return this.all.map(({ check }) => [...check.alarms.keys()]);
  }
}

describe('members that compare their stores', () => {
  test('raise no alarm for equal ones, and write nothing while they are idle', async () => {
    const members = new Members(1, 2, 3);
    members.write(() => put('a'));
    expect(await members.alarms()).toEqual([[], [], []]);
    const { index } = members;
    await members.alarms();
    expect(members.index).toBe(index);
  });

  test.each([
    ['another value', 3, put('b')],
    ['a write less', 3, null],
    ['a write less at the leader', 1, null],
  ])('name the odd one: %s', async (_, odd, data) => {
    const members = new Members(1, 2, 3);
    await members.alarms();
    members.write(id => (id === odd ? data : put('a')));
    members.write(() => put('c'));
    expect(await members.alarms()).toEqual([[odd], [odd], [odd]]);
    expect(members.logged).toHaveLength(3);
    expect(members.logged[0]).toMatch(`the store of m${odd} differs at revision`);
  });

  test.each([
    ['a lease', grant(1)],
    ['a user', Uint8Array.of(ACCOUNT_CHANGES.userAdd.tag, 10, 1, 107)],
    ['a role', Uint8Array.of(ACCOUNT_CHANGES.roleAdd.tag, 10, 1, 107)],
  ])('name the one that lacks %s', async (_, data) => {
    const members = new Members(1, 2, 3);
    await members.alarms();
    members.write(id => (id === 3 ? null : data));
    expect(await members.alarms()).toEqual([[3], [3], [3]]);
  });

  test('name a follower that has a write more, although nobody writes', async () => {
    const members = new Members(1, 2, 3);
    await members.alarms();
    members.write(id => (id === 3 ? put('a') : null));
    expect(await members.alarms()).toEqual([[3], [3], [3]]);
  });

  test('name a follower that has a write more, while only leases change', async () => {
    const members = new Members(1, 2, 3);
    await members.alarms();
    members.write(id => (id === 3 ? put('a') : null));
    for (let lease = 1; lease <= 20; lease++) {
      members.write(() => grant(lease));
      const alarms = await members.alarms(3000);
      if (lease > 5) expect(alarms).toEqual([[3], [3], [3]]);
    }
  });

  test('name the one that refused a compaction because it lacks the revision', async () => {
    const members = new Members(1, 2, 3);
    members.write(id => (id === 3 ? null : put('a')));
    members.write(() => compact(2));
    expect(await members.alarms()).toEqual([[3], [3], [3]]);
  });

  test('do not compare hashes with different compaction revisions', async () => {
    const members = new Members(1, 2, 3, 4, 5);
    members.write(() => put('a'));
    members.write(() => put('b'));
    members.write(id => (id === 5 ? put('c') : id === 4 ? compact(3) : null));
    expect(await members.alarms()).toEqual([[5], [5], [5], [5], [5]]);
  });

  test('all have the alarm where no majority decides', async () => {
    const members = new Members(1, 2);
    members.write(id => put(`${id}`));
    expect((await members.alarms())[0]).toEqual([1, 2]);
    expect(members.logged[0]).toContain('no majority agrees on either');
  });

  test('clear the intact one once a majority runs', async () => {
    const members = new Members(1, 2, 3);
    members.all[2]!.check.stop();
    members.write(id => (id === 1 ? put('a') : null));
    expect((await members.alarms(60_000))[1]!.toSorted()).toEqual([1, 2]);
    members.restart(3);
    expect(await members.alarms(60_000)).toEqual([[1], [1], [1]]);
  });

  test('end the alarm when the member is removed, or the stores agree again', async () => {
    const members = new Members(1, 2, 3);
    members.write(id => put(id === 3 ? 'b' : 'a'));
    await members.alarms();
    members.all[0]!.check.changed(voters(1, 2));
    expect(members.all.map(({ check }) => check.alarms.size)).toEqual([0, 1, 1]);
    members.write(() => put('c'));
    members.write(() => compact(3));
    expect(await members.alarms()).toEqual([[], [], []]);
  });

  test.each([2, undefined])('ignore the rest of a batch after a request for %s', async at => {
    const members = new Members(1, 2, 3);
    const log = [ask(at), put('a')].map(data => ({
      ...entry(++members.index, 1, 'command'),
      data,
    }));
    members.all.forEach(({ machine, check }, i) => {
      for (const batch of i === 0 ? [log] : log.map(one => [one])) {
        machine.apply(batch, { has: () => false });
        machine.commit(batch.at(-1)!, new Map());
        check.applied(batch);
      }
    });
    await members.alarms();
    expect(members.logged).toEqual([]);
  });
});

describe('an outvoted member', () => {
  const DIFFERENCES = [
    ['another value', put('b')],
    ['a write less', null],
  ] as const;

  async function withThirdOutvoted(wrong: Uint8Array | null = put('b')): Promise<Members> {
    const members = new Members(1, 2, 3);
    members.write(id => (id === 3 ? wrong : put('a')));
    await members.alarms();
    return members;
  }

  test('is quarantined, also after a restart, until its store agrees again', async () => {
    const members = await withThirdOutvoted();
    expect([...members.quarantined]).toEqual([3]);
    members.restart(3);
    expect([...members.quarantined]).toEqual([3]);
    members.write(() => put('c'));
    members.write(() => compact(3));
    await members.alarms();
    expect([...members.quarantined]).toEqual([]);
    members.restart(3);
    expect([...members.quarantined, ...members.stopped]).toEqual([]);
  });

  test.each(DIFFERENCES)('stays so after a round at an earlier revision: %s', async (_, wrong) => {
    const members = await withThirdOutvoted(wrong);
    members.write(() => ask(1));
    expect(await members.alarms(1000)).toEqual([[3], [3], [3]]);
    expect([...members.quarantined]).toEqual([3]);
  });

  test('stays so after a round at a revision that all members lack', async () => {
    const members = await withThirdOutvoted();
    members.write(() => ask(9));
    expect(await members.alarms(1000)).toEqual([[3], [3], [3]]);
  });

  test('with a write more ends its quarantine once it has an intact store', async () => {
    const members = new Members(1, 2, 3);
    members.write(id => (id === 3 ? put('a') : null));
    expect(await members.alarms()).toEqual([[3], [3], [3]]);
    members.all[2]!.kv = new KvMachine(new MemoryBackend());
    members.restart(3);
    expect(await members.alarms()).toEqual([[], [], []]);
  });

  test('with a write less is repaired', async () => {
    const members = await withThirdOutvoted(null);
    members.restart(3, true);
    await members.alarms(60_000);
    expect([[...members.quarantined], [...members.stopped]]).toEqual([[3], [3]]);
  });

  test('with a write more leaves no alarm at members that missed its replacement', async () => {
    const members = new Members(1, 2, 3);
    await members.alarms();
    members.write(id => (id === 3 ? put('a') : null));
    expect(await members.alarms()).toEqual([[3], [3], [3]]);
    members.replace(3);
    expect(await members.alarms()).toEqual([[], [], []]);
  });

  test('stops for a repair only while the majority is connected', async () => {
    const members = await withThirdOutvoted();
    members.disconnected.add(2);
    for (const id of [2, 3]) members.restart(id, true);
    await members.alarms();
    expect([...members.stopped]).toEqual([]);
    members.disconnected.clear();
    await members.alarms();
    expect([...members.stopped]).toEqual([3]);
  });

  test('and a copy of its store do not outvote the last intact member', async () => {
    const members = await withThirdOutvoted();
    members.restart(2, true);
    members.write(id => put(id === 2 ? 'a' : 'b'));
    members.write(() => compact(3));
    await members.alarms();
    expect(members.logged.join('\n')).not.toMatch(/m2 differs.*most members/);
    expect([[...members.quarantined], [...members.stopped]]).toEqual([[3], []]);
  });

  test('raises no alarm for the only other member that runs', async () => {
    const members = await withThirdOutvoted();
    members.all[1]!.check.stop();
    members.write(id => (id === 2 ? null : put('c')));
    expect((await members.alarms())[0]).toEqual([3]);
  });

  test.each(DIFFERENCES)('ends its quarantine as the only voter: %s', async (_, wrong) => {
    const members = await withThirdOutvoted(wrong);
    for (const { check } of members.all) check.stop();
    members.ids = [3];
    members.restart(3, true);
    await members.alarms();
    expect(members.quarantined.has(3) || members.stopped.has(3)).toBe(false);
  });
});
