// Features that depend on the cluster format version. A member of an older release can't read what they write to the
// log or to files, so each one stays off until the cluster uses its format (docs/adr/0016).

/** The first cluster format version in which each feature may be used. */
const FIRST_FORMAT = {
  /** Leadership marks in the log and in snapshots, which reveal diverged histories (docs/adr/0023). */
  leadershipMarks: 4,
  /** The file `answers`, which keeps a node's result checksums across a restart. */
  checksumFile: 4,
  /** One command that renews several locks. */
  batchedRenewals: 4,
  /** Nodes take turns at snapshots that block their event loop. */
  staggeredSnapshots: 4,
  /** The names of nodes in lock requests and in the address book, and the age of a lock request. */
  nodeNames: 5,
  /** Server: the command that compares the members' stores. */
  storeCheck: 4,
  /** Server: users, roles, and the header that names the caller of a command. */
  accessControl: 4,
  /** Server: commands that raise and clear alarms. */
  alarms: 4,
  /** Server: the command that expires a lease as soon as it is due. */
  promptLeaseExpiry: 4,
  /** Server: 64-bit member ids in the API. */
  wideMemberIds: 4,
  /** Schedule commands for timeouts, retries, run-now, cancellation and run history. */
  jobRuns: 5,
  /** Server: the declared members in the address book, for `--auto-members`. */
  autoMembers: 5,
  /** Schedules: stored ones and their handlers, intervals, and a due time of `missed: 'skip'` that waits for the run in progress. */
  extendedSchedules: 6,
  /** Instances: every instance renews and obeys the lease in the checkpoint store. */
  storeLease: 6,
  /** Instances: voters accept links and calls from nodes with `role: 'client'`. */
  clients: 6,
  /** Server: a random offset in session ids, which keeps them unique when a restore or recovery reuses log indexes. */
  sessionOffsets: 6,
  /** Server: a request to compare the stores that names no revision, so that each member hashes all that it has. */
  wholeStoreCheck: 6,
  /** The commit index and the leadership marks in handshakes, which a node compares before it accepts its removal. */
  handshakeHistory: 6,
  /** The version of a user's state machine in its snapshots, backups and checkpoints. */
  stateVersions: 7,
  /** The time, the random seed and the idempotency key of a user's command. */
  commandStamps: 7,
  /** The index of the last change in a snapshot, from which changes() can resume. */
  lastChange: 7,
  /** Instances: the journal in the checkpoint store, and locks that outlast a takeover. */
  storeJournal: 7,
  /** Schedules: one entry for many due times, one for a run's lock and start, and one for its end and the release. */
  combinedRunCommands: 7,
  /** The binary form of lock commands, and of the messages between guests and their leader. */
  binaryCommands: 7,
  /** Schedules: the end of a run that is recorded after its lock has expired. */
  lateRunEnds: 8,
  /** The commands and the table that compare and repair states, and voters that stall instead of stopping. */
  stateComparison: 8,
  /** The snapshot of close() with the recent changes, and the fields of an objectMachine()'s initial state. */
  closingSnapshots: 8,
  /** Instances: the outcomes of the user's commands in the records of the journal. */
  journalOutcomes: 8,
  /** The write lock and the transactions of sqliteDatabase(). */
  transactions: 8,
  /** Migrations of sqliteMachine() that turn foreign keys off. */
  tableRebuilds: 8,
  /** Automatic membership remembers retired addresses, and admits their nodes as learners. */
  retiredMembers: 9,
  /** SQLite: statistics are loaded after each change of the schema, and a transaction can end a deferral of keys. */
  schemaReloads: 9,
  /** The types of commands that each node's objectMachine() knows. */
  commandTypes: 9,
  /** Checksums that ignore the order of a result's fields, and scans that ignore the fields of another release. */
  dataEquality: 9,
  /** Findings that outlast their witnesses. */
  lastingFindings: 9,
  /** The snapshot of close() beside the one for a rollback, and the versions that share a state's shape. */
  stateHandOver: 9,
  /** Instances: the rounds in which they agree on one state. */
  agreement: 9,
  /** A commit of statements that takes the free write lock, and one that keeps no idle lock. */
  unlockedCommits: 9,
  /** Instances: reads count in the choice of the state that continues. */
  readsInRounds: 10,
  /** SQLite: writes in which a column named `rollback` follows OR. */
  rollbackAsName: 10,
  /** SQLite: compressed backups, and segments of the log in the backup location. */
  logBackups: 10,
  /** The members' stops in a lineage record. An older release would start again without reopening the contest. */
  orderlyStops: 11,
  /** SQLite: the steps of a transaction that switch PRAGMA legacy_alter_table. */
  legacyAlterTable: 12,
  /** SQLite: a new database stores the format in which it began, and an unedited application then binds numbers as on a file. */
  driverNumbers: 12,
} as const;

export type Feature = keyof typeof FIRST_FORMAT;

export function firstFormat(feature: Feature): number {
  return FIRST_FORMAT[feature];
}

/** Whether a cluster that uses the format version `formats` may use the feature. */
export function supports(formats: number, feature: Feature): boolean {
  return formats >= FIRST_FORMAT[feature];
}
