// A simulated checkpoint store. A call may take effect although it fails, and even after its process has died or given
// up on it.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import {
  decodeLease,
  type LeaseRecord,
  NO_LEASE,
} from '../../../library/instances/lease/record.ts';
import {
  type CheckpointStore,
  isNewer,
  type StoredLease,
} from '../../../library/stores/checkpoint-options.ts';
import { notPerformed } from '../../../library/stores/not-performed.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import { MemoryJournal } from './memory-journal.ts';

/**
 * The faults of a checkpoint store. A `flaky` store performs every call, and reports many of them as failed. A `restarting`
 * one refuses new calls, and says that it has not performed them. So does a `forbidden` one, which also claims that it can't
 * keep a journal.
 */
export const CHECKPOINT_FAULTS = [
  'slow',
  'flaky',
  'unwritable',
  'unreadable',
  'damaged',
  'down',
  'restarting',
  'forbidden',
] as const;

type CheckpointFault = (typeof CHECKPOINT_FAULTS)[number];

interface Stored {
  readonly cluster: number;
  readonly generation: number;
  readonly index: number;
  readonly chunks: readonly Uint8Array[];
}

const DELAY_MS_MAX = { usual: 100, slow: 20_000 };
/** The share of a flaky store's calls that fail. */
const FLAKY_SHARE = 0.3;

export class SimCheckpoints {
  fault: CheckpointFault | null = null;
  /** Added to each call. */
  latencyMs = 0;
  journal: MemoryJournal = new MemoryJournal();
  newest: Stored | null = null;
  /** All states that were set aside; a real store keeps the last ten. Null for a store that keeps none. */
  aside: (readonly Uint8Array[])[] | null = null;
  /** The calls of these instances fail or hang. */
  readonly unreachableBy = new Set<NodeId>();
  lease: LeaseRecord = NO_LEASE;
  #storedLease: StoredLease | null = null;
  readonly #world: World;
  readonly #chance: Prng;

  readonly #delayMsMax: number;

  constructor(world: World, chance: Prng, delayMsMax = DELAY_MS_MAX.usual) {
    this.#delayMsMax = delayMsMax;
    this.#world = world;
    this.#chance = chance;
  }

  /** As when its tables are dropped. */
  empty(): void {
    this.newest = null;
    this.lease = NO_LEASE;
    this.#storedLease = null;
    this.journal = new MemoryJournal();
  }

  heal(): void {
    this.fault = null;
    this.latencyMs = 0;
    this.unreachableBy.clear();
  }

  /** The store as one process sees it. */
  for(process: Process): CheckpointStore {
    return {
      ...this.#leaseFor(process),
      ...this.#journalFor(process),
      ...(this.aside && {
        saveAside: (state: AsyncIterable<Uint8Array>) => this.#saveAside(process, state),
      }),
      save: async (checkpoint, { replacesUpTo }) => {
        if (this.fault === 'unwritable') throw new Error('the store is read-only');
        const chunks = await readAll(process, checkpoint);
        const { cluster, generation, index } = checkpoint;
        return this.#later(process, () => {
          if (this.newest !== null && isNewer(this.newest, replacesUpTo)) return false;
          this.newest = { cluster, generation, index, chunks };
          return true;
        });
      },
      load: async () => {
        const { fault } = this;
        if (fault === 'unreadable') throw new Error('the store is unreachable');
        const chunks = await this.#later(process, () => this.newest?.chunks ?? null);
        return fault === 'damaged' ? (chunks?.slice(0, -1) ?? null) : chunks;
      },
    };
  }

  async #saveAside(process: Process, state: AsyncIterable<Uint8Array>): Promise<void> {
    const chunks = await readAll(process, state);
    await this.#later(process, () => {
      this.aside = [...this.aside!, chunks];
    });
  }

  #leaseFor(process: Process): Pick<CheckpointStore, 'loadLease' | 'saveLease'> {
    const call = <T>(blockedBy: CheckpointFault, operate: () => T) =>
      this.fault === blockedBy
        ? Promise.reject(new Error(`the store is ${blockedBy}`))
        : this.#later(process, operate);
    return {
      loadLease: () => call('unreadable', () => this.#storedLease),
      saveLease: lease =>
        call('unwritable', () => {
          if (lease.revision !== (this.#storedLease?.revision ?? 0) + 1) return false;
          this.#storedLease = lease;
          this.lease = decodeLease(lease.value) as LeaseRecord;
          return true;
        }),
    };
  }

  #journalFor(
    process: Process,
  ): Omit<CheckpointStore, 'save' | 'load' | 'loadLease' | 'saveLease'> {
    const call = async <T>(blockedBy: CheckpointFault, operate: (journal: MemoryJournal) => T) => {
      if (this.fault === blockedBy) throw new Error(`the store is ${blockedBy}`);
      return this.#later(process, () => operate(this.journal));
    };
    return {
      loadJournal: after =>
        this.fault === 'forbidden'
          ? Promise.resolve(null)
          : call('unreadable', journal => journal.load(after)),
      appendJournal: record => call('unwritable', journal => journal.append(record)),
      pruneJournal: before => call('unwritable', journal => journal.prune(before)),
      hasCheckpoint: () => call('unreadable', () => this.newest !== null),
      sendMessage: (mailbox, data) => call('unwritable', journal => journal.send(mailbox, data)),
      takeMessages: mailbox => call('unwritable', journal => journal.take(mailbox)),
    };
  }

  #isUnreachableBy({ node }: Process): boolean {
    return this.fault === 'down' || this.unreachableBy.has(node);
  }

  /** The operation takes effect at some time before its answer arrives, but an error may arrive before that. */
  #later<T>(process: Process, operate: () => T): Promise<T> {
    if (this.fault === 'restarting' || this.fault === 'forbidden')
      return Promise.reject(notPerformed(new Error(`the store is ${this.fault}`)));
    if (this.#isUnreachableBy(process)) {
      const hangs = this.#chance.chance(0.5);
      return hangs ? new Promise(() => {}) : Promise.reject(new Error('the store is unreachable'));
    }
    const ms = this.#chance.logUniform(
      1,
      this.fault === 'slow' ? DELAY_MS_MAX.slow : this.#delayMsMax,
    );
    const us = Math.ceil((ms + this.latencyMs) * 1000);
    const thereUs = this.#chance.between(1, us);
    return new Promise((resolve, reject) => {
      const fail = () =>
        process.enter(() => reject(new Error('the connection to the store was lost')));
      if (this.fault === 'flaky' && this.#chance.chance(FLAKY_SHARE))
        this.#world.after(this.#chance.below(us), 'check', null, fail);
      this.#world.after(thereUs, 'check', null, () => {
        const result = operate();
        this.#world.after(us - thereUs, 'check', null, () => {
          if (this.#isUnreachableBy(process)) fail();
          else process.enter(() => resolve(result));
        });
      });
    });
  }
}

/** The stream is a long chain of promises. It counts as a pending call, so that no virtual time passes meanwhile. */
async function readAll(process: Process, stream: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  process.calls += 1;
  process.stir();
  try {
    for await (const chunk of stream) chunks.push(chunk);
    return chunks;
  } finally {
    process.calls -= 1;
  }
}
