// A checkpoint store in memory, for tests in virtual time.

import type { CheckpointStore, StoredLease } from '../../../src/library/entry/index.ts';
import { isNewer } from '../../../src/library/stores/checkpoint-options.ts';
import { MemoryJournal } from '../../../src/verify/sim/instances/memory-journal.ts';

export class Store {
  newest: { generation: number; index: number; bytes: Buffer } | null = null;
  /** Awaited before a save takes effect. */
  gate: () => Promise<void> = async () => {};

  save: CheckpointStore['save'] = async (checkpoint, { replacesUpTo }) => {
    const chunks = [];
    for await (const chunk of checkpoint) chunks.push(chunk);
    await this.gate();
    if (this.newest !== null && isNewer(this.newest, replacesUpTo)) return false;
    const { generation, index } = checkpoint;
    this.newest = { generation, index, bytes: Buffer.concat(chunks) };
    return true;
  };

  load: CheckpointStore['load'] = async () => this.newest?.bytes ?? null;

  lease: StoredLease | null = null;
  /** The clusters whose state was saved aside. */
  readonly aside: number[] = [];
  lastAside: Store['newest'] = null;
  fault: Fault = null;
  /** Awaited before each call reaches the store. */
  delay: (() => Promise<void>) | null = null;
  /** Null for a store that can't create its journal. */
  journal: MemoryJournal | null = new MemoryJournal();

  get record() {
    return JSON.parse(this.lease!.value);
  }

  /** Makes the lease that of a holder without a journal, whose locks a successor does not know. */
  dropJournalFromLease(): void {
    const { journal, holders, machine, ...record } = this.record;
    this.lease = { revision: this.lease!.revision, value: JSON.stringify(record) };
  }

  /** The store as one instance reaches it. */
  connect(): Connection {
    const reach = async (writes: boolean) => {
      const fault = connection.fault ?? this.fault;
      connection.calls += 1;
      if (this.delay !== null) await this.delay();
      if (fault === 'hanging') await new Promise(() => {});
      if (fault === 'down' || (fault === 'read-only' && writes)) throw new Error(`it is ${fault}`);
    };
    const connection: Connection = {
      fault: null,
      calls: 0,
      load: options => reach(false).then(() => this.load(options)),
      save: (...args) => reach(true).then(() => this.save(...args)),
      loadLease: () => reach(false).then(() => this.lease),
      saveLease: async lease => {
        await reach(true);
        if (lease.revision !== (this.lease?.revision ?? 0) + 1) return false;
        this.lease = lease;
        return this.fault === 'slow to confirm' ? new Promise(() => {}) : true;
      },
      saveAside: async state => {
        await reach(true);
        const chunks = [];
        for await (const chunk of state) chunks.push(chunk);
        const { generation, index } = state;
        this.lastAside = { generation, index, bytes: Buffer.concat(chunks) };
        this.aside.push(state.cluster);
      },
      loadJournal: after => reach(false).then(() => this.journal?.load(after) ?? null),
      appendJournal: async record => {
        await reach(true);
        const isSaved = this.journal!.append(record);
        return this.fault === 'slow to confirm' ? new Promise(() => {}) : isSaved;
      },
      pruneJournal: before => reach(true).then(() => this.journal!.prune(before)),
      hasCheckpoint: () => reach(false).then(() => this.newest !== null),
      sendMessage: (mailbox, data) => reach(true).then(() => this.journal!.send(mailbox, data)),
      takeMessages: mailbox => reach(true).then(() => this.journal!.take(mailbox)),
    };
    return connection;
  }
}

type Fault = 'down' | 'hanging' | 'read-only' | 'slow to confirm' | null;
export type Connection = CheckpointStore & { fault: Fault; calls: number };
