import { expect, test } from 'vitest';
import { VirtualClock } from '../../../test/support/virtual-clock.ts';
import { AddressBook } from '../../members/address-book.ts';
import type { Introduction } from '../../wire/introduction.ts';
import { Dismissal } from './dismissal.ts';

const SELF = { id: 3, birth: 103, address: 'host-3:1' };

/** What a member says whose newest configuration is at this index. */
function heardAt(index: number, members: Introduction['members']): Introduction {
  const self = { birth: 101, run: 1, address: 'host-1:1', returns: false, isLed: true };
  const formats = { formats: 3, reads: 4 };
  return { ...self, ...formats, cluster: 7, index, members, origin: null };
}

function dismissed(hearsay: () => Introduction | null) {
  const clock = new VirtualClock();
  const by: Introduction[] = [];
  const { newest } = new AddressBook();
  const known = () => ({ newest, hearsay: hearsay() });
  const dismissal = new Dismissal({ ...SELF, clock, known, removed: one => by.push(one) });
  return { clock, dismissal, by };
}

test('a node that was removed ends a moment after it has heard so', async () => {
  const { clock, dismissal, by } = dismissed(() => null);
  const word = heardAt(20, []);
  dismissal.heard(word);
  expect(by).toEqual([]);
  await clock.advance(1000);
  expect(by).toEqual([word]);
});

test('a node that was added again since it was removed goes on', async () => {
  let hearsay: Introduction | null = null;
  const { clock, dismissal, by } = dismissed(() => hearsay);
  dismissal.heard(heardAt(20, []));
  hearsay = heardAt(30, [SELF]);
  await clock.advance(1000);
  expect(by).toEqual([]);
});

test('another node in its place, or an older list of the members, saves nobody', async () => {
  for (const later of [heardAt(30, [{ ...SELF, birth: 104 }]), heardAt(10, [SELF])]) {
    const { clock, dismissal, by } = dismissed(() => later);
    dismissal.heard(heardAt(20, []));
    await clock.advance(1000);
    expect(by).toHaveLength(1);
  }
});
