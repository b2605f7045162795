import { stat } from 'node:fs/promises';
import { expect, test } from 'vitest';
import {
  DeclaredShape,
  Ledger,
  NewShape,
  OtherAnswer,
  SameShape,
} from '../../../test/support/ledgers.ts';
import { checkMachine } from './machine-check.ts';
import { checkUpgrade } from './upgrade-check.ts';

const command = (random: () => number) => Math.floor(random() * 40);
const upgradeTo = (Machine: typeof Ledger) =>
  checkUpgrade({ from: () => new Ledger(), to: () => new Machine(), command }, { seeds: 5 });

test('an unchanged shape can be rolled back, and a declared new one cannot', async () => {
  expect(await upgradeTo(SameShape)).toEqual({ canRollBack: true });
  expect(await upgradeTo(DeclaredShape)).toEqual({ canRollBack: false });
});

class ReadsNoOldSnapshot extends DeclaredShape {
  override restore(state: unknown): void {
    this.cents = (state as { cents: number }).cents;
  }
}

class WrongDeclaration extends NewShape {
  readonly snapshotReadableFrom = 1;
}

test.each([
  [NewShape, /old node with a snapshot of the new version has the state .*snapshotReadableFrom/s],
  [WrongDeclaration, /old node with a snapshot of the new version/],
  [ReadsNoOldSnapshot, /an upgraded node has the state .*must read old snapshots/s],
  [OtherAnswer, /the new version answers \d+ with "PAID", but the old version with "paid"/],
])('%o fails, with the command that repeats the seed', async (Machine, message) => {
  const error = await upgradeTo(Machine).catch(failure => failure);
  expect(error.message).toMatch(message);
  expect(error.message).toContain('KONTIKI_SEED=1 ');
});

test('a command of the new version is applied only once the upgrade is over', async () => {
  let refunds = 0;
  class Refunds extends SameShape {
    versionOf = (cents: number) => (cents < 0 ? 2 : 1);
    override apply(cents: number): string {
      if (cents >= 0) return super.apply(cents);
      refunds += 1;
      return 'refunded';
    }
  }
  const from = () => new Ledger();
  const to = () => new Refunds();
  await checkUpgrade({ from, to, command: random => command(random) - 20 }, { seeds: 2 });
  expect(refunds).toBeGreaterThan(0);
});

test('a machine whose restoreParts() awaits a file is checked by checkUpgrade(), and named by checkMachine()', {
  timeout: 60_000,
}, async () => {
  const create = () => ({
    value: 0,
    apply(step: number) {
      return (this.value += step);
    },
    *snapshotParts() {
      yield this.value;
    },
    async restoreParts(parts: AsyncIterable<number>) {
      for await (const part of parts) this.value = part;
      await stat('.');
    },
  });
  await checkUpgrade({ from: create, to: create, command }, { seeds: 1 });
  const plan = { nodes: 3, durationMs: 3000, snapshotCount: 10, classes: ['crash' as const] };
  await expect(checkMachine({ create, command }, { seeds: 2, plan })).rejects.toThrow(
    'restoreParts() waits for real I/O',
  );
});

test('swapped versions and missing functions are refused', async () => {
  const from = () => new SameShape();
  const to = () => new Ledger();
  await expect(checkUpgrade({ from, to, command })).rejects.toThrow('lower commandVersion');
  await expect(checkUpgrade({ from, to } as never)).rejects.toThrow('command must be a function');
});
