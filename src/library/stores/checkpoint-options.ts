// The public types of checkpoints, and the validation of the `checkpoint` option. A checkpoint is a backup that
// instances save and load by themselves, with a condition on each save.

import { checkNames, checkNumber, invalid, wrongValue } from '../../core/base/check-options.ts';
import type { LogIndex } from '../../core/engine/raft/types.ts';
import type { Backup, BackupSaveOptions, BackupStore } from '../node/backups/options.ts';
import { builtInLoadOf } from './store-identity.ts';

/** The version of a checkpoint. Checkpoints are ordered by generation, then by index. Each bootstrap begins a higher generation. */
export interface CheckpointVersion {
  readonly generation: number;
  readonly index: LogIndex;
}

/** The state of a cluster of instances. Iterate over it, once, to get its bytes. */
export interface InstanceCheckpoint extends Backup, CheckpointVersion {}

export interface CheckpointSaveOptions extends BackupSaveOptions {
  /** The newest version that may be replaced. Compare the generations, and the indexes if those are equal. */
  readonly replacesUpTo: CheckpointVersion;
}

/** The lease record beside the checkpoint. A store keeps both fields as they are. */
export interface StoredLease {
  /** 1 for the first record, and one more for each later one. */
  readonly revision: number;
  /** A line of JSON, usually a few hundred characters long. */
  readonly value: string;
}

/** A record of the journal beside the checkpoint. A store keeps both fields as they are. */
export interface JournalRecord {
  /** 1 for the first record, and one more for each later one. */
  readonly sequence: number;
  /** Usually a few hundred bytes, and at most 18 MiB. */
  readonly data: Uint8Array;
}

export interface StoreCallOptions {
  /** Aborted when the call has timed out or the instance has stopped. Start no write from then on, and free the connection. */
  readonly signal: AbortSignal;
}

/**
 * A place for checkpoints that all instances can reach, such as a database table. One service per store. Generations and
 * indexes need 64 bits.
 *
 * Each write of the cluster waits for an append, and the lease takes a few calls a second. So every call other than save()
 * and load() must finish within a quarter of `leaseMs`, and must not wait for a save() in progress.
 */
export interface CheckpointStore extends Pick<BackupStore, 'load'> {
  /**
   * Compare-and-set, in one atomic step: if the store is empty or its newest checkpoint is at most `replacesUpTo`, it
   * stores this one with its `generation` and `index`, and returns true. Otherwise it returns false.
   */
  save(checkpoint: InstanceCheckpoint, options: CheckpointSaveOptions): Promise<boolean>;
  /** The newest lease record, or null if there is certainly none. */
  loadLease(options: StoreCallOptions): Promise<StoredLease | null>;
  /**
   * Compare-and-set, in one atomic step: if the stored revision is `lease.revision - 1`, where an empty store has 0, it
   * stores this record and returns true. Otherwise it returns false.
   */
  saveLease(lease: StoredLease, options: StoreCallOptions): Promise<boolean>;
  /** Keeps the last state of a cluster that was replaced, for an operator. load() never returns it. */
  saveAside?(checkpoint: InstanceCheckpoint, options: StoreCallOptions): Promise<void>;
  /**
   * The records above this sequence number in order, or only the first few of them; with `'last'`, the last record.
   * Null if the store can't keep a journal; it is then asked again every few seconds. After any other result, null counts
   * as a failure.
   */
  loadJournal(
    after: number | 'last',
    options: StoreCallOptions,
  ): Promise<readonly JournalRecord[] | null>;
  /**
   * Compare-and-set, in one atomic step: if the last sequence number is `record.sequence - 1`, where an empty journal has
   * 0, it stores this record durably and returns true. Otherwise it returns false.
   */
  appendJournal(record: JournalRecord, options: StoreCallOptions): Promise<boolean>;
  /** Deletes the records below this sequence number, but never the last record. */
  pruneJournal(before: number, options: StoreCallOptions): Promise<void>;
  /** Whether load() would return anything. The leader asks every few seconds, and saves a missing checkpoint again. */
  hasCheckpoint?(options: StoreCallOptions): Promise<boolean>;
  /**
   * Adds a message to the mailbox with this name, for the calls of standbys. Messages need not be durable. Delete one that
   * nobody takes for ten minutes. A store has both message methods or neither.
   */
  sendMessage?(mailbox: string, data: Uint8Array, options: StoreCallOptions): Promise<void>;
  /** Removes and returns the messages of a mailbox, those of one sender in order. No message is ever returned twice. */
  takeMessages?(mailbox: string, options: StoreCallOptions): Promise<readonly Uint8Array[]>;
}

export interface CheckpointSettings {
  /** postgresStore(pool), backupDirectory(path), or your own. */
  readonly store: CheckpointStore;
  /** Has no effect, because the lease and the journal are always required. False is refused. */
  readonly requireLease?: boolean;
  /** The duration of the lease, from 1000 to 600,000. Each lease call of the store must finish within a quarter of it. Default 10,000. */
  readonly leaseMs?: number;
  /** The interval at which the leader saves a changed state, at least 1000. Default: whenever the journal has grown by the size of the state, or after an hour. */
  readonly everyMs?: number;
  /** The time limit for saving or loading one checkpoint. Default 60,000. */
  readonly timeoutMs?: number;
}

export const CHECKPOINT_DEFAULTS = { everyMs: 10_000, timeoutMs: 60_000, leaseMs: 10_000 } as const;
const EVERY_MS_MIN = 1000;
const REQUIRED_METHODS = [
  'loadLease',
  'saveLease',
  'loadJournal',
  'appendJournal',
  'pruneJournal',
] as const;

export function leaseMsOf({ leaseMs = CHECKPOINT_DEFAULTS.leaseMs }: CheckpointSettings): number {
  return Math.ceil(leaseMs);
}

export function isNewer(a: CheckpointVersion, b: CheckpointVersion): boolean {
  return (a.generation - b.generation || a.index - b.index) > 0;
}

/** Throws unless a stored checkpoint belongs to this service. A backup names none, and may serve any. */
export function checkService(stored: string | undefined, own: string | undefined): void {
  if (stored === undefined || stored === own) return;
  throw new Error(
    `the store holds a checkpoint of the service ${JSON.stringify(stored)}, and this is ${JSON.stringify(own)}. Give each service its own store`,
  );
}

/** Throws INVALID_OPTION for invalid checkpoint settings. */
export function checkCheckpointSettings(settings: CheckpointSettings): void {
  if (typeof settings !== 'object' || settings === null)
    throw wrongValue('checkpoint', settings, 'an object: { store: backupDirectory(path) }');
  if ('save' in settings)
    throw invalid('checkpoint is a store. Pass it as `checkpoint: { store }`.');
  checkNames(settings, ['store', 'requireLease', 'leaseMs', 'everyMs', 'timeoutMs']);
  checkRequireLease(settings.requireLease);
  const { store, everyMs = EVERY_MS_MIN, timeoutMs = 1, leaseMs = 1000 } = settings;
  if (typeof store?.save !== 'function' || typeof store.load !== 'function')
    throw wrongValue(
      'checkpoint.store',
      store,
      'postgresStore(pool), backupDirectory(path), or a CheckpointStore',
    );
  const isInterval = everyMs >= EVERY_MS_MIN && Number.isFinite(everyMs);
  checkNumber('checkpoint.everyMs', everyMs, isInterval, `at least ${EVERY_MS_MIN}, and finite`);
  const isTimeout = timeoutMs > 0 && timeoutMs < 2 ** 31;
  checkNumber('checkpoint.timeoutMs', timeoutMs, isTimeout, 'positive, and less than 2^31');
  const isDuration = leaseMs >= 1000 && leaseMs <= 600_000;
  checkNumber('checkpoint.leaseMs', leaseMs, isDuration, 'from 1000 to 600,000');
  checkMethods(store);
}

function checkRequireLease(value: unknown = true): void {
  if (value === false)
    throw invalid(
      'checkpoint.requireLease: false is no longer supported, because it can lose acknowledged writes. Remove the option. For a rolling upgrade, deploy Kontiki 0.13 without the option first, and then this release: docs/operate/upgrade.md',
    );
  if (value !== true) throw wrongValue('checkpoint.requireLease', value, 'true');
}

/** Throws INVALID_OPTION for a store that can't keep the lease and the journal, or that has half of a mailbox. */
export function checkMethods(store: CheckpointStore): void {
  const missing = REQUIRED_METHODS.filter(name => typeof store[name] !== 'function');
  if (missing.length > 0)
    throw invalid(
      `checkpoint.store lacks ${missing.join('(), ')}(). Without the lease and the journal, two clusters could run at once, and a crash would lose acknowledged writes. Add the methods: docs/guide/stores.md#a-store-of-your-own`,
    );
  if ((builtInLoadOf(store.loadJournal) ?? store.load) !== store.load)
    throw invalid(
      'checkpoint.store replaces the load() of a built-in store, for example to decrypt, and the journal would bypass that. Give it its own loadJournal(), appendJournal() and pruneJournal(): docs/guide/stores.md#a-store-of-your-own',
    );
  const messages = [store.sendMessage, store.takeMessages];
  if (messages.some(Boolean) && messages.some(method => typeof method !== 'function'))
    throw invalid('checkpoint.store must have both sendMessage() and takeMessages(), or neither.');
}
