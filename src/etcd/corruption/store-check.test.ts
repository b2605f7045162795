import { describe, expect, test } from 'vitest';
import { bytes, entry, voters } from '../../../test/support/core-cluster.ts';
import { VirtualClock } from '../../../test/support/virtual-clock.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { CommandTag } from '../../kv/commands/command-tag.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import { ACCOUNT_CHANGES } from '../access/account-changes.ts';
import { ServerMachine } from '../member/machine.ts';
import { StoreCheck } from './store-check.ts';

/** The key k, and a value of one letter. */
const put = (value: string) => Uint8Array.of(CommandTag.PUT, 10, 1, 107, 18, 1, ...bytes(value));
const compact = (revision: number) => Uint8Array.of(CommandTag.COMPACT, 8, revision);

/** Members that hear one log; the first one leads. */
class Members {
  readonly logged: string[] = [];
  readonly all: { machine: ServerMachine; check: StoreCheck }[];
  index = 0;
  isSupported = true;
  readonly #clock = new VirtualClock();

  constructor(...ids: number[]) {
    const clock = this.#clock;
    const report = () => ({
      state: 'running',
      raft: { last: { index: 0 }, config: voters(...ids) },
    });
    const propose = (data: Uint8Array) => clock.after(1, () => this.write(() => data));
    this.all = ids.map(id => {
      const kv = new KvMachine(new MemoryBackend());
      const words = {
        nameOf: (m: number) => `m${m}`,
        raised: (text: string) => this.logged.push(text),
      };
      const check = new StoreCheck({ kv, clock, ...words, isSupported: () => this.isSupported });
      check.begin({ id, isLeader: id === 1, report, propose } as unknown as Driver);
      const machine = new ServerMachine(kv, () => {});
      machine.gate.onCheck = command => check.reached(command);
      return { machine, check };
    });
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

  /** Whom each member has an alarm for, after two rounds. */
  async alarms(): Promise<number[][]> {
    await this.#clock.advance(21_000);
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
    ['a lease', Uint8Array.of(CommandTag.LEASE_GRANT, 8, 60, 16, 1)],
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

  test('all have the alarm where no majority decides', async () => {
    const members = new Members(1, 2);
    members.write(id => put(`${id}`));
    expect((await members.alarms())[0]).toEqual([1, 2]);
    expect(members.logged[0]).toContain('no majority agrees on either');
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

  test('write nothing before the upgrade is finished', async () => {
    const members = new Members(1, 2, 3);
    members.isSupported = false;
    await members.alarms();
    expect(members.index).toBe(0);
  });
});
