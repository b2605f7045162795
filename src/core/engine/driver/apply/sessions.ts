// Client sessions (dissertation §6.3): a command that is repeated because its answer got lost is
// applied once, and the repeat gets the first reply.
//
// The table is replicated state. It changes by log entries alone, one at a time, so every node has
// the same table at the same index however the log was cut into batches: which session is evicted
// depends on log indexes only, never on time, on bytes in memory or on who leads. It is kept among
// the machine's bookkeeping, atomic with the commands it speaks of.

import { KontikiError } from '../../../base/errors.ts';
import { newerFormat } from '../../../base/newer-data.ts';
import { Slab } from '../../../base/slab.ts';
import { assert } from '../../raft/assert.ts';
import { type Entry, type LogIndex, NO_DATA, type SessionId } from '../../raft/types.ts';
import { ByteReader, ByteWriter, WireError } from '../../wire/bytes.ts';
import type { Machine } from '../machine.ts';

/**
 * A session may have this many commands in flight: the numbers after the highest one minus this
 * are remembered, older ones refused. Part of the replicated state: changing it needs a new format.
 */
export const SESSION_WINDOW = 8;

export const SESSION_PREFIX = 'sessions/';
const FORMAT = 2;
const SLOT_BYTES_MIN = 3;
/** A scratch buffer, reused to encode each session record. */
const writer = new ByteWriter(256);
/** Small, because the record of each idle session may keep one slab alive. */
const slab = new Slab(4096);

/** One command of a session. */
export interface Slot {
  readonly sequence: number;
  /** The entry that was applied; an entry at another index is a repeat. */
  readonly index: LogIndex;
  /** The encoded result; null until the end of the batch that applies the command. */
  reply: Uint8Array | null;
}

interface Session {
  readonly id: SessionId;
  /** The name of its record. */
  readonly name: string;
  lastUse: LogIndex;
  highest: number;
  /** At most SESSION_WINDOW, all above highest - SESSION_WINDOW. */
  readonly slots: Slot[];
}

/**
 * The reason why a session's command is refused.
 * - `expired`: closed, evicted or never opened. Nothing of this entry is applied.
 * - `tooOld`: below the window, so it can't be told whether it was applied before; it isn't now.
 */
export type Refusal = 'expired' | 'tooOld';

/** The replicated table of client sessions, which makes a repeated command apply only once (§6.3). */
export class SessionTable {
  readonly #max: number;
  /** In the order of last use, least recent first: re-inserted at each use. */
  readonly #sessions = new Map<SessionId, Session>();
  /** Ids that changed since the last takeChanges(). */
  readonly #changed = new Set<SessionId>();
  /** The last session used since takeChanges(). It is already in `#changed` and at the end of `#sessions`. */
  #lastUsed: Session | null = null;

  constructor(sessionsMax: number) {
    this.#max = sessionsMax;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Replaces the whole table by what the machine's bookkeeping holds. */
  load(records: Iterable<[name: string, value: Uint8Array]>): void {
    const sessions: Session[] = [];
    for (const [name, value] of records) sessions.push(decodeSession(name, value));
    sessions.sort((a, b) => a.lastUse - b.lastUse);
    this.#sessions.clear();
    this.#changed.clear();
    this.#lastUsed = null;
    for (const session of sessions) this.#sessions.set(session.id, session);
  }

  open(index: LogIndex, id: SessionId = index): void {
    this.#use({ id, name: sessionName(id), lastUse: index, highest: 0, slots: [] }, index);
    while (this.#sessions.size > this.#max) {
      const [leastRecent] = this.#sessions.keys();
      this.#remove(leastRecent!);
    }
  }

  /** Closing a session twice is not an error: the second request may be a retry. */
  close(id: SessionId): void {
    if (this.#sessions.has(id)) this.#remove(id);
  }

  /**
   * Admits a session's command. If the slot's index equals the entry's, the command is to be applied, and settle() must
   * follow in the same batch. Otherwise it is a duplicate of the command at the slot's index.
   */
  admit(entry: Entry): Slot | Refusal {
    const session = this.#sessions.get(entry.session);
    if (session === undefined) return 'expired';
    this.#use(session, entry.index);
    const known = session.slots.find(slot => slot.sequence === entry.sequence);
    if (known !== undefined) return known;
    if (entry.sequence <= session.highest - SESSION_WINDOW || entry.sequence < 1) return 'tooOld';
    const slot: Slot = { sequence: entry.sequence, index: entry.index, reply: null };
    session.highest = Math.max(session.highest, entry.sequence);
    addSlot(session, slot);
    return slot;
  }

  /**
   * Adds the changed session records to `puts`, to be committed with this batch. Null values are removals. A machine
   * that has setLazily() gets the records that way instead.
   */
  takeChanges(puts: Map<string, Uint8Array | null>, machine?: Pick<Machine, 'setLazily'>): void {
    for (const id of this.#changed) {
      const session = this.#sessions.get(id);
      if (session === undefined) puts.set(sessionName(id), null);
      else if (machine?.setLazily) machine.setLazily(session.name, lazyRecord(session));
      else puts.set(session.name, encodeSession(session));
    }
    this.#changed.clear();
    this.#lastUsed = null;
  }

  #use(session: Session, index: LogIndex): void {
    assert(session.lastUse <= index, 'a session is used in the order of the log');
    session.lastUse = index;
    if (session === this.#lastUsed) return;
    this.#lastUsed = session;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    this.#changed.add(session.id);
  }

  #remove(id: SessionId): void {
    this.#sessions.delete(id);
    this.#changed.add(id);
  }
}

/** Appends a slot, and drops those that have left the window. */
function addSlot({ slots, highest }: Session, slot: Slot): void {
  let count = 0;
  for (const known of slots) if (known.sequence > highest - SESSION_WINDOW) slots[count++] = known;
  slots[count++] = slot;
  if (count < slots.length) slots.length = count;
}

/** The id of the session that an `openSession` entry opens. */
export function openedSession({ index, session: offset }: Entry): SessionId {
  return index + offset;
}

/** Padded, so that names sort as the numbers do. */
function sessionName(id: SessionId): string {
  return SESSION_PREFIX + String(id).padStart(16, '0');
}

/** Copies the session as it is now, because a later batch changes it before that batch is committed. */
function lazyRecord({ lastUse, highest, slots }: Session): () => Uint8Array {
  const copy = slots.slice();
  return () => encodeSession({ lastUse, highest, slots: copy });
}

/** Numbers are stored as distances from the newest, which keeps them short. */
function encodeSession(session: Omit<Session, 'id' | 'name'>): Uint8Array {
  const { lastUse, highest, slots } = session;
  writer.reset();
  writer.u8(FORMAT);
  writer.varint(lastUse);
  writer.varint(highest);
  writer.varint(slots.length);
  for (let i = 0; i < slots.length; i++) {
    const { sequence, index, reply } = slots[i]!;
    writer.varint(highest - sequence);
    writer.varint(lastUse - index);
    writer.bytes(reply ?? NO_DATA);
  }
  return slab.copyOf(writer.view());
}

/** Throws a WireError for bytes that encodeSession() did not make. */
function decodeSession(name: string, bytes: Uint8Array): Session {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found > FORMAT) {
    const text = newerFormat('a client session', { found, known: FORMAT }, bytes.subarray(1));
    throw new KontikiError('STORAGE_VERSION', 'unknown', text);
  }
  if (found < FORMAT) throw new WireError(`${name}: unknown session format`);
  const lastUse = reader.varint();
  const highest = reader.varint();
  const slots: Slot[] = [];
  const count = reader.count(SLOT_BYTES_MIN, SESSION_WINDOW);
  for (let i = 0; i < count; i++) {
    const sequence = highest - reader.varint();
    const index = lastUse - reader.varint();
    slots.push({ sequence, index, reply: reader.bytes().slice() });
  }
  reader.finish();
  return { id: Number(name.slice(SESSION_PREFIX.length)), name, lastUse, highest, slots };
}
