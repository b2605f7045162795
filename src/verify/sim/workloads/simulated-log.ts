// The parts of a log that a node supplies, for tests that feed a state machine without one.

import { CONFIG_DATA } from '../../../core/engine/driver/apply/apply-batch.ts';
import type { BookkeepingChanges } from '../../../core/engine/driver/machine.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import { encodeAddressBook } from '../../../core/members/address-book.ts';
import { newStamp, type Stamp } from '../../../library/node/formats/stamp.ts';

/** The start of 2026. */
const START_MS = 1_767_225_600_000;

/** The first configuration of a cluster in the newest format. */
export function simulatedBookkeeping(): BookkeepingChanges {
  const book = encodeAddressBook({ cluster: 1, members: new Map(), formats: WIRE_VERSION });
  return new Map([[CONFIG_DATA, book]]);
}

/** The stamp of a simulated command. Commands are a second apart. */
export function simulatedStamp(number: number, random: () => number): Stamp {
  return newStamp(START_MS + 1000 * number, random, WIRE_VERSION);
}
