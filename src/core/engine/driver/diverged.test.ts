// The last messages of a node whose history has diverged, and the alarms that they raise on its peers.

import { expect, test, vi } from 'vitest';
import { message, noop } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../../../test/support/scripted-driver.ts';
import { ORIGIN } from '../raft/types.ts';

const FAREWELL = {
  kind: 'appendRejected',
  term: 0,
  rejected: 0,
  hint: ORIGIN,
  round: 0,
  divergedAt: 7,
} as const;

test.each([
  [7, 'is missing acknowledged writes: entries 7 to 7'],
  [6, 'may be missing acknowledged writes: it lacks entries 7 to 9'],
])(
  'a diverged node with commit index %i tells each peer for a second, and keeps its data',
  async (commitIndex, text) => {
    const { clock, transport, store, driver, say } = await scriptedDriver();
    const keepNote = vi.fn(async () => {});
    Object.assign(store, { keepNote });
    Object.assign(transport, { links: () => [{ id: 2 }, { id: 3 }] });
    const writers = { own: { term: 2, mark: 0 }, theirs: { term: 3, mark: 255 } };
    const last = { term: 2, index: 9 };
    await say({
      halt: { kind: 'diverged', leader: 2, term: 3, index: 7, commitIndex, last, ...writers },
    });
    await clock.advance(999);
    expect(transport.sends).toEqual(
      Array(10).fill([2, 3].map(to => ({ ...FAREWELL, from: 1, to }))),
    );
    expect(transport.closed).toBe(false);
    await clock.advance(1);
    const error = (await driver.closed)!;
    expect(error).toMatchObject({
      code: 'HISTORY_DIVERGED',
      index: 7,
      text: expect.stringContaining(text),
    });
    expect(error.text).toContain(
      'node 2, have different histories: entry 7 is of term 2 here, and of term 3 (leadership ff) there',
    );
    expect([keepNote.mock.calls, store.disk.condemned]).toEqual([[['diverged', error.text]], null]);
  },
);

async function alarmed() {
  const rig = await scriptedDriver();
  const farewell = () => rig.transport.events!.receive([{ ...FAREWELL, from: 2, to: 1 }]);
  farewell();
  const alarmsAfter = async (ms: number) => {
    rig.clock.skip(ms);
    await rig.clock.advance(0);
    return rig.driver.report().alarms!.length;
  };
  return { ...rig, farewell, alarmsAfter };
}

test('an alarm is logged once, and ends with a message of its member', async () => {
  const { driver, transport, farewell, logged } = await alarmed();
  farewell();
  transport.events!.receive([{ ...message(1), from: 3 }]);
  expect(driver.report().alarms).toEqual([
    expect.stringContaining('node 2 has stopped: from entry 7'),
  ]);
  expect(logged).toEqual([expect.stringMatching(/^error HISTORY_DIVERGED/)]);
  transport.events!.receive([{ ...message(1), from: 2 }]);
  expect(driver.report().alarms).toEqual([]);
});

test('an alarm ends when a link to its member has lasted five seconds after the last farewell', async () => {
  const { transport, farewell, alarmsAfter } = await alarmed();
  transport.events!.connected!(2);
  farewell();
  transport.events!.connected!(3);
  expect(await alarmsAfter(9000)).toBe(1);
  transport.events!.connected!(2);
  expect(await alarmsAfter(4900)).toBe(1);
  Object.assign(transport, { isUp: () => false });
  expect(await alarmsAfter(100)).toBe(1);
  Object.assign(transport, { isUp: (peer: number) => peer === 2 });
  expect(await alarmsAfter(100)).toBe(0);
});

test('an alarm ends with the removal of its member', async () => {
  const { say, alarmsAfter } = await alarmed();
  await say({ entries: [{ ...noop(1), kind: 'config', config: { ...VOTERS, voters: [1, 2] } }] });
  expect(await alarmsAfter(0)).toBe(1);
  await say({ entries: [{ ...noop(2), kind: 'config', config: { ...VOTERS, voters: [1, 3] } }] });
  expect(await alarmsAfter(0)).toBe(0);
});
