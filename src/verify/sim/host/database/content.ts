// The content of a simulated `data.mdb`, and the effects of a volume's faults on it.

import { compareBytes } from '../../../../etcd/kv/bytes.ts';
import { encodePosition, POSITION_KEY, positionIn } from '../../../../etcd/kv/lmdb/layer-writer.ts';
import { FORMAT_KEY } from '../../../../etcd/kv/lmdb/layout.ts';
import type { Prng } from '../../time/prng.ts';
import { type Structure, withFlippedBit } from '../files/nodes.ts';
import type { State, StoredRecord } from './state.ts';

export class DatabaseContent implements Structure {
  newest: State = [];
  /** Older than `newest` after transactions without a sync. */
  durable: State = this.newest;
  /** Whether a power loss has kept only some pages of such transactions. */
  isTorn = false;

  powerLoss(random: Prng): void {
    if (this.newest === this.durable) return;
    this.isTorn ||= random.chance(1 / 3);
    this.newest = random.pick([this.newest, this.durable]);
    this.durable = this.newest;
  }

  /** Each table is as likely as any other, so that the position and the journal are hit too. */
  rot(random: Prng): string | null {
    const tables = this.newest.filter(({ records }) => records.some(mayRot));
    if (tables.length === 0) return null;
    const position = tables
      .flatMap(({ records }) => records)
      .find(({ key }) => compareBytes(key, POSITION_KEY) === 0);
    if (position !== undefined && random.chance(0.25)) {
      // Few bits of this record change it to a value that looks valid.
      const { term, index } = positionIn(position.value);
      position.value = encodePosition({ term, index: index ^ (1 << random.below(5)) });
      return 'the applied index in header';
    }
    const { name, records } = random.pick(tables);
    const record = random.pick(records.filter(mayRot));
    const part = record.value.length === 0 || random.chance(0.3) ? 'key' : 'value';
    record[part] = withFlippedBit(record[part], random);
    return `the ${part} of record ${records.indexOf(record)} in ${name}`;
  }

  clone(): DatabaseContent {
    const copy = new DatabaseContent();
    copy.newest = copyOfState(this.newest);
    copy.durable = this.durable === this.newest ? copy.newest : copyOfState(this.durable);
    copy.isTorn = this.isTorn;
    return copy;
  }
}

/** A higher format number is refused as a newer release's data, which no repair may touch. */
function mayRot({ key }: StoredRecord): boolean {
  return compareBytes(key, FORMAT_KEY) !== 0;
}

function copyOfState(state: State): State {
  return state.map(table => ({ ...table, records: table.records.map(record => ({ ...record })) }));
}
