// A backup location in memory, and the clusters that fill it. Each history remembers what really happened, and when.

import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import type { Entry } from '../../../src/core/engine/raft/types.ts';
import type { Lineage, LineageRecord } from '../../../src/core/members/lineage.ts';
import type { BackupStore } from '../../../src/library/entry/index.ts';
import { CATALOGS, type CatalogBackup } from '../../../src/library/node/backups/catalog.ts';
import {
  chainName,
  type LogPoint,
  segmentName,
} from '../../../src/library/node/backups/log/chain.ts';
import { lastTimeIn } from '../../../src/library/node/backups/log/logged-transactions.ts';
import { StoredLog } from '../../../src/library/node/backups/log/stored-log.ts';
import { NO_LIMIT_MS, TimeLimit } from '../../../src/library/node/backups/time-limit.ts';
import { transactionData } from '../../../src/library/node/formats/envelope.ts';
import type { Replayable } from '../../../src/library/node/interfaces/replayable.ts';
import { stormClock } from '../../support/storm-seeds.ts';

export const REPLAYABLE = { engine: 'model', unpack: writes => writes } as Replayable;
export const KEEP_MS = 3_600_000;

export class Location {
  readonly clock = stormClock();
  readonly store = { load: async () => null } as unknown as BackupStore;
  readonly log: StoredLog;
  /** In the order in which they were made. */
  backups: CatalogBackup[] = [];
  records: LineageRecord[] = [];
  /** The segments, by `chain/name`. */
  readonly files = new Map<string, Uint8Array>();
  /** The writes in each backup. */
  readonly contents = new Map<string, readonly Write[]>();
  /** How far the clocks of all nodes are ahead. */
  clockErrorMs = 0;
  #lastId = 0;

  constructor() {
    this.clock.skip(Date.UTC(2030, 0));
    const paths = () =>
      [...this.files.keys()].sort().map(path => path.split('/') as [string, string]);
    const location = this;
    CATALOGS.set(this.store.load, {
      list: async () => [...this.backups],
      async *newestFirst() {
        yield* location.backups.toReversed();
      },
      only: () => this.store,
      readRecords: async () => [...this.records],
      writeRecord: async record => {
        this.records = [...this.records.filter(one => one.cluster !== record.cluster), record];
      },
      removeRecord: async cluster => {
        this.records = this.records.filter(one => one.cluster !== cluster);
      },
      segments: () => ({
        folders: async () => [...new Set(paths().map(([chain]) => chain))],
        async *list(chain, after) {
          yield paths().flatMap(([folder, name]) => (folder === chain && name > after ? name : []));
        },
        read: async (chain, name) => this.files.get(`${chain}/${name}`)!,
        write: async (chain, name, bytes) => void this.files.set(`${chain}/${name}`, bytes),
        remove: async (chain, name) => void this.files.delete(`${chain}/${name}`),
        removeFolder: async () => {},
      }),
    });
    this.log = new StoredLog(
      this.store,
      new TimeLimit(this.clock, NO_LIMIT_MS, new AbortController().signal),
    );
  }

  newId(): number {
    return ++this.#lastId;
  }

  /** Lets a millisecond pass, and returns the date that the nodes' clocks show. */
  date(): number {
    this.clock.skip(1);
    return this.clock.now() + this.clockErrorMs;
  }
}

/** A transaction. `time` is its date in the log. */
export interface Write {
  readonly trueTime: number;
  readonly time: number;
}

interface Logged extends LogPoint {
  readonly writes: readonly Write[];
}

/** The log of a cluster, or of one side of its fork. */
export class History {
  readonly lineage: Lineage;
  history: number | undefined;
  /** The first one stands for the state with which the cluster began. */
  entries: Logged[];
  chain = '';
  /** The last index of each backup and segment that this history has stored, unless a fault has removed it. */
  readonly stored = new Map<string, number>();
  readonly #location: Location;
  #uploaded = 0;
  #mark = '1.0';

  constructor(location: Location, lineage: Lineage, writes: readonly Write[]) {
    this.#location = location;
    this.lineage = lineage;
    this.entries = [{ index: lineage.index, mark: this.#mark, writes }];
  }

  get cluster(): number {
    return this.lineage.cluster;
  }

  get last(): Logged {
    return this.entries.at(-1)!;
  }

  get storedWrites(): Write[] {
    return this.writesUpTo(Math.max(...this.stored.values()));
  }

  writesUpTo(index: number): Write[] {
    return this.entries.filter(one => one.index <= index).flatMap(({ writes }) => writes);
  }

  /** An entry of `count` transactions. */
  append(count: number): void {
    const location = this.#location;
    const writes = Array.from({ length: count }, () => ({
      time: location.date(),
      trueTime: location.clock.now(),
    }));
    this.entries.push({ index: this.last.index + 1, mark: this.#mark, writes });
  }

  elect(): void {
    this.#mark = `2.${this.#location.newId()}`;
    this.append(0);
  }

  /** A copy of the disks. It continues the same chain until it notices the fork. */
  clone(): History {
    const clone = new History(this.#location, this.lineage, []);
    Object.assign(clone, { entries: [...this.entries], chain: this.chain, history: this.history });
    clone.#uploaded = this.#uploaded;
    clone.elect();
    return clone;
  }

  /** Begins a chain with a full backup. What was not uploaded stays out of the stored log. */
  beginChain(): void {
    this.chain = chainName(this.cluster, this.last.index, this.#location.newId(), this.history);
    this.#uploaded = this.last.index;
    this.backUp();
  }

  backUp(): void {
    const { cluster, history, chain } = this;
    const location = this.#location;
    const { index: position, mark } = this.last;
    const changed = this.entries.findLast(({ writes }, i) => writes.length > 0 || i === 0)!.index;
    const id = `backup-${location.newId()}`;
    const lineage = { ...this.lineage, index: position };
    const time = location.date();
    const log = { chain, mark, changed };
    location.backups.push({
      id,
      cluster,
      history,
      position,
      time,
      lineage,
      log,
      keepMs: KEEP_MS,
      isTimed: true,
    });
    location.contents.set(id, this.writesUpTo(position));
    this.stored.set(id, position);
  }

  /** Stores one segment for each leadership. `repeated` entries are stored again, as by a new leader. */
  async upload(repeated = 0): Promise<void> {
    const location = this.#location;
    let at = Math.max(0, this.#uploaded - repeated - this.lineage.index);
    while (at + 1 < this.entries.length) {
      const own = this.entries
        .slice(at + 1)
        .filter(({ mark }) => mark === this.entries[at + 1]!.mark);
      const entries = own.map(entryOf);
      const storedAt = location.date();
      const segment = {
        after: this.entries[at]!,
        last: own.at(-1)!,
        time: lastTimeIn(entries, REPLAYABLE) ?? storedAt,
      };
      await location.log.write(this.chain, segment, {
        engine: REPLAYABLE.engine,
        storedAt,
        entries,
      });
      this.stored.set(`${this.chain}/${segmentName(segment)}`, segment.last.index);
      at += own.length;
    }
    this.#uploaded = this.last.index;
  }
}

function entryOf({ index, writes }: Logged): Entry {
  const data = transactionData(jsonCodec.encode({ do: 'commit', writes }), false);
  const plain = { index, term: 1, session: 0, sequence: 0, config: null };
  return writes.length === 0
    ? { ...plain, kind: 'noop', data: new Uint8Array() }
    : { ...plain, kind: 'command', data };
}
