import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { stormClock } from '../../../../test/support/storm-seeds.ts';
import { LockDrain } from './lock-drain.ts';

const BEGIN_AT = 40_000;

test('a drain waits for the held locks until their time is up, and names them after three seconds', async () => {
  const dice = new Dice(1);
  for (let round = 0; round < 150; round++) {
    const clock = stormClock();
    const drainMs = dice.pick([0, 2000, 9000, 25_000]);
    const isDefault = dice.chance(0.5);
    const finishAt = BEGIN_AT + dice.pick([0, 700]);
    const locks = Array.from({ length: dice.between(0, 8) }, (_, i) => ({
      id: `${i}`,
      name: `lock ${i}`,
      acquiredAt: dice.between(10_000, finishAt),
      releasedAt: finishAt + 1 + 2 * dice.between(0, 9000),
      isLate: dice.chance(0.2),
    }));
    const heldAt = (time: number) => locks.filter(({ releasedAt }) => releasedAt > time);
    const limitAt = (time: number) => {
      const limits = heldAt(time).map(({ acquiredAt, isLate }) =>
        isDefault ? Math.max(isLate ? 0 : acquiredAt + drainMs, finishAt + 5000) : Infinity,
      );
      return Math.min(BEGIN_AT + drainMs, Math.max(...limits));
    };
    const changes = [finishAt, ...locks.map(({ releasedAt }) => releasedAt)];
    const endsAt = Math.min(...changes.map(time => Math.max(time, limitAt(time))));

    const warnings: string[] = [];
    const drain = new LockDrain({
      clock,
      held: () => heldAt(clock.now()),
      warn: text => warnings.push(`${clock.now()} ${text}`),
    });
    for (const { id, isLate, releasedAt } of locks) {
      if (isLate) drain.addLate(id);
      clock.after(releasedAt, () => drain.changed());
    }
    await clock.advance(BEGIN_AT);
    expect(drain.hasBegun).toBe(false);
    drain.begin(drainMs, isDefault);
    await clock.advance(finishAt - BEGIN_AT);
    drain.begin(1, !isDefault);
    expect([drain.hasBegun, drain.electionSignal.aborted]).toEqual([true, false]);
    expect(drain.holdBackMs).toBe(isDefault ? 5000 : Infinity);
    const endedAt = drain.finish().then(() => clock.now());
    expect(drain.electionSignal.aborted).toBe(true);
    await clock.advance(60_000);
    expect(await endedAt).toBe(endsAt);

    const remindAt = finishAt + 3000;
    const names = JSON.stringify(
      heldAt(remindAt)
        .slice(0, 5)
        .map(({ name }) => name),
    );
    const seconds = Math.ceil((limitAt(remindAt) - remindAt) / 1000);
    const text = `${remindAt} the shutdown waits up to ${seconds} s more (drainMs) for the release of ${names}.`;
    expect(warnings).toEqual(endsAt > remindAt ? [expect.stringContaining(text)] : []);
  }
});

test.each([
  ['no lock', true, [], { 0: 'heldBack' }],
  ['no lock', false, [], { 3999: 'granted', 4000: 'heldBack' }],
  ['an old lock', true, [-9000], { 0: 'late', 2499: 'late', 2500: 'heldBack' }],
  ['an old and a young lock', true, [-9000, -7000], { 999: 'granted', 1000: 'late' }],
  ['a young lock', false, [-1000], { 6999: 'granted', 7000: 'heldBack' }],
])(
  'a drain of 8 s that finds %s (by default: %s, acquired at %j) treats new requests as %j',
  async (_, isDefault, times, expected) => {
    const clock = stormClock();
    await clock.advance(BEGIN_AT);
    const held = times.map(at => ({ id: `${at}`, name: 'a', acquiredAt: BEGIN_AT + at }));
    const drain = new LockDrain({ clock, held: () => held, warn: () => {} });
    drain.begin(8000, isDefault);
    expect(drain.admission).toBe('granted');
    void drain.finish();
    // A lock that is granted during the drain admits no further ones.
    held.push({ id: 'new', name: 'b', acquiredAt: BEGIN_AT });
    for (const [at, admission] of Object.entries(expected)) {
      await clock.advance(BEGIN_AT + Number(at) - clock.now());
      expect(drain.admission).toBe(admission);
    }
  },
);
