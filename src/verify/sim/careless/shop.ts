// The releases of a careless service on instances: an objectMachine() that stores an amount for each order.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { decodeJournal } from '../../../library/instances/journal/record.ts';
import { entriesOf } from '../../../library/instances/journal/replay.ts';
import { streamOf } from '../../../library/instances/state/checkpoint-format.ts';
import { BackupReader } from '../../../library/node/backups/format.ts';
import { readImage, takeNames } from '../../../library/node/formats/machine-image.ts';
import type { AnyStateMachine } from '../../../library/node/interfaces/state-machine.ts';
import { objectMachine } from '../../../library/node/machine/object-machine.ts';
import { TypedMachine } from '../../../library/node/machine/typed-machine.ts';
import { Prng } from '../time/prng.ts';

export interface ShopRelease {
  readonly fee: number;
  /** It is stored with each order, and is part of no result. */
  readonly note: number;
  readonly version: number;
  /** The types under which it takes an order. */
  readonly types: readonly string[];
  /** The number of further fields in its initial state. */
  readonly fields: number;
  /** The order of a result's fields. */
  readonly isReversed: boolean;
  /** Chooses between two source texts with one meaning. */
  readonly isRewritten: boolean;
  /** It affects every third order. */
  readonly bug?: 'random' | 'throws' | 'refuses' | undefined;
}

export interface ShopState {
  readonly orders: Record<number, { readonly amount: number; readonly note: number }>;
}

export const FIRST_RELEASE: ShopRelease = {
  fee: 0,
  note: 0,
  version: 1,
  types: ['order'],
  fields: 0,
  isReversed: false,
  isRewritten: false,
};

type Change = (before: ShopRelease, number: number) => Partial<ShopRelease>;

/** The changes between releases that leave the meaning of each command as it is, and so must never cause an alarm. */
export const HARMLESS: Readonly<Record<string, Change>> = {
  rename: (_, number) => ({ types: [`order${number}`] }),
  newCommand: ({ types }, number) => ({ types: [...types, `gift${number}`] }),
  newField: ({ fields }) => ({ fields: fields + 1 }),
  fieldOrder: ({ isReversed }) => ({ isReversed: !isReversed }),
};

export const HARMFUL: Readonly<Record<string, Change>> = {
  fee: ({ fee }) => ({ fee: fee + 1 }),
  feeAndVersion: ({ fee, version }) => ({ fee: fee + 1, version: version + 1 }),
  note: ({ note }) => ({ note: note + 1 }),
  noteAndVersion: ({ note, version }) => ({ note: note + 1, version: version + 1 }),
  random: () => ({ bug: 'random' }),
  throws: () => ({ bug: 'throws' }),
  refuses: () => ({ bug: 'refuses' }),
};

export function shopOf(release: ShopRelease, chance: Prng): AnyStateMachine {
  const take = ({ orders }: ShopState, { id }: { id: number }) => {
    const bug = id % 3 === 0 ? release.bug : undefined;
    if (bug === 'throws') throw new TypeError('a typo');
    if (bug === 'refuses') throw new Error('sold out');
    const amount = release.fee + (bug === 'random' ? chance.below(1000) : 0);
    orders[id] = { amount, note: release.note };
    return release.isReversed ? { amount, id } : { id, amount };
  };
  const rewritten: typeof take = (...args) => take(...args);
  const fields = Array.from({ length: release.fields }, (_, i) => [`field${i}`, i]);
  return objectMachine({
    commandVersion: release.version,
    state: { orders: {}, ...Object.fromEntries(fields) } as ShopState,
    commands: Object.fromEntries(
      release.types.map(type => [type, release.isRewritten ? rewritten : take]),
    ),
  });
}

/** The orders that a release finds in a state that was set aside. It replays the journal, if the file has one. */
export async function ordersIn(
  chunks: readonly Uint8Array[],
  release: ShopRelease,
): Promise<ShopState['orders']> {
  const reader = new BackupReader(streamOf(chunks));
  const header = await reader.header();
  if (!reader.hasJournal) {
    const { frame } = await takeNames(readImage(reader.image()));
    return (jsonCodec.decode(frame.bytes) as ShopState).orders;
  }
  const entries = entriesOf(decodeJournal(await reader.journal()));
  const machine = new TypedMachine(shopOf(release, Prng.stream(0, 'aside')));
  await machine.restore({ term: 1, index: header.index }, reader.image());
  machine.apply(entries.filter(({ kind, index }) => kind === 'command' && index > header.index));
  return (machine.user as { snapshot(): ShopState }).snapshot().orders;
}
