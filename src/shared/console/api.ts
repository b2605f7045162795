// The console's JSON API, shared by the page, the command line, the server and the library's handler.
//
// A request goes to `<mount path>/_api/<name>`. Reads are GET requests with their arguments in the query string.
// Actions are POST requests with a JSON body and the header `X-Kontiki-Console: 1`. A signed-in user of the server sends
// `Authorization: Bearer <token>`. Times are milliseconds since 1970, and member ids are strings.

import type { ClusterReport, Problem } from '../health/report.ts';

export type * from '../health/application.ts';
export type * from '../health/report.ts';

/** Standard base64 of a key or value, which need not be text. */
export type Base64 = string;

export interface Reads {
  /** Needs no sign-in and no quorum. */
  session: { args: object; answer: Session };
  /** Needs no quorum, and answers at once with what this member knows. */
  cluster: { args: object; answer: ClusterReport };
  /** Lists a page of the schedules by name. `search` is a part of the name or handler, and `filter` a key of `counts`. */
  jobs: { args: { search?: string; filter?: string; after?: string }; answer: JobPage };
  /**
   * Lists the schedule `name` with its history. Without a name, and in 0.4, lists up to 1,000 schedules, those with a
   * problem first. That can take megabytes, so poll `jobs` instead.
   */
  schedules: { args: { name?: string }; answer: Listing<ScheduleRow> };
  locks: { args: object; answer: Listing<LockRow> };
  maps: { args: object; answer: Listing<MapRow> };
  /** Lists the keys and folders directly below `prefix`, or with `flat` all keys that start with it. */
  keys: {
    args: { map?: string; prefix: Base64; after?: Base64; flat?: boolean };
    answer: KeyPage;
  };
  key: { args: { map?: string; key: Base64 }; answer: KeyDetail };
  /** Lists a key's earlier versions, newest first, below the revision `before`. */
  'key-history': { args: { key: Base64; before?: number }; answer: KeyHistory };
  /** Lists the changes below `prefix` since `cursor`. Without a cursor, returns only the current one. */
  changes: { args: { map?: string; prefix: Base64; cursor?: number }; answer: ChangePage };
  leases: { args: object; answer: Listing<LeaseRow> };
}

export interface Actions {
  /** Allowed in read-only mode. */
  'sign-in': { args: { name: string; password: string }; answer: { token: string } };
  run: { args: { name: string }; answer: { key: string } };
  pause: { args: { name: string }; answer: object };
  resume: { args: { name: string }; answer: object };
  /** The answer's `key` is null if that run had ended already. */
  cancel: { args: { name: string; key?: string }; answer: { key: string | null } };
  /** Fails with CONFLICT unless the key still has the `tag` that was read; null expects that it does not exist. */
  put: { args: { map?: string; key: Base64; value: Base64; tag: string | null }; answer: object };
  delete: { args: { map?: string; key: Base64; tag: string }; answer: object };
}

/**
 * The operator's commands for a service. They are sent like actions, but need the permission `admin` instead of
 * `actions`. A member is given by its name or its id.
 */
export interface AdminCalls {
  'member-remove': { args: { member: string; force?: boolean }; answer: MemberName };
  /** `keep` has the names of the members that stay, with commas between. */
  'scale-down': { args: { keep: string }; answer: { removed: readonly string[] } };
  backup: { args: object; answer: { cluster: string; index: number; createdAt: number } };
  repair: { args: { keep: string }; answer: MemberName };
  /** One statement that only reads, on a SQLite state machine. */
  sql: { args: { sql: string }; answer: SqlRows };
  /** Only under `kontiki run`, and only with its token. `file` is a path on the node, and so is `previous`. */
  replace: { args: { file: string; force?: boolean }; answer: { previous: string | null } };
  /** Only under `kontiki run`. It answers once the application serves on that member. */
  'transfer-leader': { args: { member: string }; answer: MemberName & { hasMoved: boolean } };
}

/** An SQL value in JSON. An integer beyond 2^53 is given in decimal, and a BLOB in hexadecimal. */
export type SqlCell =
  null | number | string | { readonly integer: string } | { readonly hex: string };

export interface SqlRows {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly SqlCell[])[];
  /** Rows were left out, because there are more than 1,000, or more than 4 Mi characters. */
  readonly isCutOff: boolean;
}

export interface MemberName {
  readonly id: string;
  readonly name: string;
}

export const ERROR_STATUS = {
  BAD_REQUEST: 400,
  SIGN_IN_REQUIRED: 401,
  /** An admin port wants the proof of a secret, or the token of `kontiki console`. */
  SECRET_REQUIRED: 401,
  FORBIDDEN: 403,
  READ_ONLY: 403,
  /** The call needs the permission `admin`. */
  NOT_ADMIN: 403,
  NOT_FOUND: 404,
  CONFLICT: 409,
  TOO_LARGE: 413,
  BUSY: 429,
  INTERNAL: 500,
  /** No quorum; an action has not taken effect. */
  UNAVAILABLE: 503,
  /** An action timed out, and may still take effect. */
  OUTCOME_UNKNOWN: 504,
} as const;

export type ApiErrorCode = keyof typeof ERROR_STATUS;

/** The body of every failed request. */
export interface ApiFailure {
  readonly error: { readonly code: ApiErrorCode; readonly message: string };
}

export interface Session {
  readonly schema: 'kontiki.console/1';
  readonly kind: 'server' | 'library';
  /** Set under `kontiki run`, whose jobs, locks and maps are only Kontiki's own. */
  readonly hasApplication?: true;
  /** The name of the member that answers. */
  readonly member: string;
  /** The reads that this console has. */
  readonly reads: readonly (keyof Reads)[];
  /** Whether actions are switched on for this caller. */
  readonly canAct: boolean;
  /** Authentication is on, and the request carried no valid token or client certificate. */
  readonly needsSignIn: boolean;
  readonly user: string | null;
  /** The consoles of a server's other members, if they have `--ui` too. Missing before a sign-in. */
  readonly otherConsoles?: readonly { readonly member: string; readonly url: string }[];
}

export interface Listing<Row> {
  readonly rows: readonly Row[];
  /** More than `rows.length` if the list was cut off. */
  readonly total: number;
  /** No quorum has confirmed the answer, which is this member's last known state. */
  readonly isStale: boolean;
  /** The time on the member that answers. */
  readonly now: number;
}

// ---------------------------------------------------------------------------- jobs and locks

export interface ScheduleRow {
  readonly name: string;
  /** Present for a stored schedule. */
  readonly handler?: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly isPaused: boolean;
  readonly nextAt: number | null;
  readonly running: RunningRow | null;
  /** Runs that are due and have not started. */
  readonly waiting: number;
  readonly retryAt: number | null;
  /** Newest first; at most ten. */
  readonly history: readonly RunRow[];
  readonly problem: Problem | null;
}

export interface JobPage extends Omit<Listing<JobRow>, 'total'> {
  /** The schedules that match the search: `all`, `paused`, `running` and each problem's name. Zeros are left out. */
  readonly counts: Readonly<Record<string, number>>;
  /** The number of rows on earlier pages. */
  readonly offset: number;
  /** The `after` of the next page; null on the last one. */
  readonly next: string | null;
}

/** A schedule without the errors of its history. The detail of its problem is shortened. */
export interface JobRow extends Omit<ScheduleRow, 'history'> {
  readonly history: readonly RunSummary[];
}

export type RunSummary = Pick<RunRow, 'dueAt' | 'startedAt' | 'durationMs' | 'outcome'>;

export interface RunningRow {
  readonly key: string;
  readonly attempt: number;
  readonly host: string;
  readonly startedAt: number | null;
}

export interface RunRow {
  readonly key: string;
  readonly dueAt: number;
  readonly attempt: number;
  /** A `RunOutcome` of the library. */
  readonly outcome: string;
  readonly isManual: boolean;
  readonly startedAt: number | null;
  readonly durationMs: number | null;
  readonly host: string | null;
  readonly error: string | null;
}

export interface LockRow {
  readonly name: string;
  readonly kind: 'lock' | 'election';
  readonly holder: LockRequestRow;
  /** The first twenty of `waiting`. */
  readonly waiters: readonly LockRequestRow[];
  readonly waiting: number;
}

export interface LockRequestRow {
  /** The name of the node, or the lease on a server. */
  readonly owner: string;
  readonly token: number;
  readonly ageMs: number | null;
}

// ---------------------------------------------------------------------------- data

export interface MapRow {
  readonly name: string;
  readonly keys: number;
}

export interface KeyPage {
  /** In byte order; at most 200. */
  readonly rows: readonly KeyRow[];
  /** The `after` of the next page; null on the last one. */
  readonly next: Base64 | null;
  readonly isStale: boolean;
}

export interface KeyRow {
  /** The whole key, or the prefix of a folder, which ends with a slash. */
  readonly key: Base64;
  readonly isFolder: boolean;
  /** The size of the value; null for a folder. */
  readonly valueBytes: number | null;
}

export interface KeyVersion {
  /** The first 256 KiB. A longer value cannot be edited. */
  readonly value: Base64;
  readonly valueBytes: number;
  /** Identifies this version for `put` and `delete`. */
  readonly tag: string;
  /** Only on a server. `lease` is hexadecimal. */
  readonly revision?: number;
  readonly createRevision?: number;
  readonly version?: number;
  readonly lease?: string | null;
}

export interface KeyDetail {
  /** Null if the key does not exist. */
  readonly current: KeyVersion | null;
  readonly isStale: boolean;
}

export interface KeyHistory {
  /** At most ten. */
  readonly versions: readonly KeyVersion[];
  /** `more`: ask again with the last revision as `before`. */
  readonly end: 'more' | 'created' | 'compacted';
}

export interface ChangePage {
  /** Oldest first; at most 200. */
  readonly rows: readonly ChangeRow[];
  readonly cursor: number;
  /** Changes were left out, because there were too many or they are compacted. */
  readonly hasGap: boolean;
}

export interface ChangeRow {
  readonly key: Base64;
  /** The first 200 bytes of the new value; null for a deletion. */
  readonly value: Base64 | null;
  /** The revision on a server, and a counter in a service. */
  readonly revision: number;
}

export interface LeaseRow {
  /** Hexadecimal. */
  readonly id: string;
  readonly grantedSeconds: number;
  /** Null if this member does not know it. */
  readonly remainingSeconds: number | null;
  /** The first five of `keyCount`. */
  readonly keys: readonly Base64[];
  readonly keyCount: number;
}
