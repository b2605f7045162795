// The one table of what a node does with each internal command besides applying it. The compiler demands a row for a new one.

import type { InternalCommand } from './envelope.ts';
import { LAST_BACKUP } from './last-backup.ts';

interface Traits {
  /** It changes replicated state, so a durable machine stores it in its records. */
  readonly isRecorded: boolean;
  /** Guests receive it, to update their copies of the tables. */
  readonly isForGuests: boolean;
  /** False if it only shows that its sender runs or that time passes, so a checkpoint can do without it. */
  readonly isChange: boolean;
}

const STATELESS: Traits = { isRecorded: false, isForGuests: false, isChange: false };
const ANNOUNCED: Traits = { isRecorded: true, isForGuests: false, isChange: false };
const PRIVATE: Traits = { isRecorded: true, isForGuests: false, isChange: true };
const SHARED: Traits = { isRecorded: true, isForGuests: true, isChange: true };
const KEEP_ALIVE: Traits = { ...SHARED, isChange: false };

type ByVerb<Command extends { order: { do: string } }> = Record<Command['order']['do'], Traits>;

interface Table extends Record<Exclude<InternalCommand['kind'], 'lock' | 'schedule'>, Traits> {
  readonly lock: ByVerb<Extract<InternalCommand, { kind: 'lock' }>>;
  readonly schedule: ByVerb<Extract<InternalCommand, { kind: 'schedule' }>>;
}

const TRAITS: Table = {
  version: ANNOUNCED,
  compare: ANNOUNCED,
  types: ANNOUNCED,
  agree: ANNOUNCED,
  mark: STATELESS,
  digest: STATELESS,
  answers: STATELESS,
  // Its effects are recorded instead, because a replay would run the migrations again.
  schema: { ...PRIVATE, isRecorded: false },
  map: PRIVATE,
  lock: {
    claim: SHARED,
    release: SHARED,
    lift: SHARED,
    renew: KEEP_ALIVE,
    renewMany: KEEP_ALIVE,
    pass: KEEP_ALIVE,
  },
  schedule: {
    define: SHARED,
    register: SHARED,
    unregister: SHARED,
    handle: SHARED,
    leave: SHARED,
    pause: SHARED,
    resume: SHARED,
    runNow: SHARED,
    cancel: SHARED,
    due: SHARED,
    dueMany: SHARED,
    begin: SHARED,
    unbegun: SHARED,
    take: SHARED,
    untake: SHARED,
    rollCall: KEEP_ALIVE,
    present: KEEP_ALIVE,
    end: SHARED,
    finish: SHARED,
    upsert: SHARED,
    remove: SHARED,
  },
};

const USERS_SCHEDULE_VERBS: readonly string[] = ['upsert', 'remove', 'pause', 'resume'];

export function isKnownKind(kind: string): boolean {
  return Object.hasOwn(TRAITS, kind);
}

/** The traits of an internal command. A verb of a newer release is left to its table, which refuses it. */
export function traitsOf(command: InternalCommand): Traits {
  if (command.kind === 'lock') return TRAITS.lock[command.order.do] ?? SHARED;
  if (command.kind === 'schedule') return TRAITS.schedule[command.order.do] ?? SHARED;
  return TRAITS[command.kind];
}

/**
 * Whether an internal command is a write by the application. Locks, the runs of jobs and the records of backups go on in a
 * service that gets no requests.
 */
export function isUsersWrite(command: InternalCommand): boolean {
  if (command.kind === 'map') return command.order.map !== LAST_BACKUP.map;
  return command.kind === 'schedule' && USERS_SCHEDULE_VERBS.includes(command.order.do);
}
