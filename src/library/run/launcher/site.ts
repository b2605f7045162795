// The launcher's access to its machine: the application's processes and its data. application.ts and the folders `file` and
// `folder` implement these interfaces, and the tests in virtual time have a model of them.

import type { PathCost } from '../../../core/base/launcher-status.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import type {
  Blocks,
  EntryRow,
  FileSize,
  PageRow,
  RowKey,
  StoredBlocks,
} from '../../run-format/page-tables.ts';
import type { Found, Position } from '../decisions/found-file.ts';
import type { FileAccess } from '../decisions/roster.ts';
import type { Batch } from '../state/page-writer.ts';
import type { OpenRequest } from './open-requests.ts';

export type { PathCost };

/** The file as the cluster has it. */
export interface StoredFile extends FileSize {
  /** Returns one chunk, from the page `first` on. */
  chunk(first: number): Uint8Array;
}

/** The cluster's data as of one batch. A row that a later batch overwrites is missing from its reads. */
export interface StoredPages extends StoredFile, StoredBlocks {
  readonly batch: number;
  /** Otherwise it is a single file, which chunk() reads. */
  readonly isFolder: boolean;
  /** That of a single file. */
  readonly access: FileAccess | undefined;
  /** While it stays the same, rowsAfter() has every change. */
  readonly generation: number;
  /** Throws if there is a later batch. */
  checkIsCurrent(): void;
  /** These are readRows() and readEntries(). */
  rowsAfter(key: RowKey): PageRow[];
  entriesAfter(key: RowKey): EntryRow[];
  /** Like blocks(), with all later rows. An epoch compares its files with these. */
  stagedBlocks(file: Blocks, first: number): Uint8Array;
  /** Whether the cluster's format allows a block of zeros without its bytes. */
  mayOmitZeros(): boolean;
}

export interface Site {
  readonly file: ApplicationData;
  /** Starts the command on the file that is at the path, or on none. */
  start(): Promise<Application>;
}

/** A single file, or a folder. Its calls come one at a time, and except for access(), costliestPaths(), reached() and markAhead() never while an application runs. */
export interface ApplicationData {
  readonly path: string;
  /** The folder with the launcher's records and the files that it has moved. */
  readonly folder: string;
  readonly isFolder: boolean;
  /** The first --file. */
  readonly database: string | undefined;
  /** Those that the running epoch has found in a folder. */
  readonly problems?: { readonly all: readonly LocalProblem[] };
  /** Those that outlast an epoch. */
  readonly lastingProblems?: { readonly all: readonly LocalProblem[] };
  find(): Found | Promise<Found>;
  /** Rule `compare-first`: whether data that find() calls foreign is still the launcher's own, with other times. */
  hasOnlyOwn?(stored: StoredPages): Promise<boolean>;
  /** Rule `compare-first`: whether the data at the path has all the bytes of `stored`. */
  hasAllOf(stored: StoredPages): Promise<boolean>;
  /** Undefined if no single file is at the path. */
  access(): FileAccess | undefined;
  /** Identifies the contents of the file that was found. */
  hash(): Promise<string>;
  /** The paths of the files that were set aside, and are still there. */
  foundFiles(): string[];
  /** At most five files, other than databases, that were in the most batches of the last minute or so, the most first. Empty on a standby. */
  costliestPaths(): PathCost[];
  /** Moves the file into the launcher's folder, and returns its new path. `ready` makes it the start of the next copy, unless it is still in use. */
  move(as: 'ready' | 'original' | 'found'): string | Promise<string>;
  /** Rules `placeholder` and `folder-limits`: puts a placeholder at the path. `cluster` is 0 while the cluster has no data. */
  block(cluster: number): void | Promise<void>;
  unblock(): void;
  /** Rule `outside-links`: rejects if a link leads out of the folder at `source`. */
  checkLinks?(source: string): Promise<void>;
  /** Returns the changes from `stored` to the file at `source`, which stays as it is. */
  read(source: string, stored: StoredPages): Batch;
  /** Writes a copy of `stored` into the launcher's folder, and returns its path. */
  keep(stored: StoredPages): Promise<string>;
  /** Rule `ready-copy`: updates the copy that write() will need. */
  follow(current: () => StoredPages): Promise<void>;
  /** Why write() would fail for lack of room, as of the last follow(); otherwise null. */
  readonly lacksRoom: string | null;
  /** Makes the path the launcher's own, and writes `stored` there unless it is empty. */
  write(stored: StoredPages, cluster: number): Promise<void>;
  /** Records that the launcher's own file has this batch. Never throws. */
  reached(batch: number): void;
  /** Rule `last-batch`: records that it has writes which are in no batch. Never throws. */
  markAhead(): void;
  /** Rule `single-node`: hands the launcher's own file over to the user. Returns false if it is not complete. */
  leave(position: Position): Promise<boolean>;
}

export interface Exit {
  /** Null if a signal has ended the command, or it could not start. */
  readonly code: number | null;
  /** Completes the sentence "the application ...". */
  readonly text: string;
}

export interface Unready {
  /** Null if there was no answer. */
  readonly status: number | null;
  /** What is wrong, and what may help. */
  readonly text: string;
}

/** The cluster's part in the checks of a start. */
export interface StartContext {
  /** No application has served in this cluster yet. */
  readonly isFirstStart: boolean;
  /** Rule `same-path`: the paths that no replicated file may contain, for the present members. */
  privatePaths(): readonly string[];
}

/** What is known about the ports of a running application. */
export interface ApplicationPorts {
  /** Rule `open-ports`: the detail of PORT_UNGUARDED, or null. */
  readonly problem: string | null;
  /** Rule `connection-reuse`: it has answered its ready path twice on one connection. */
  readonly keepsConnections: boolean;
  /** Rule `tcp-gate`: the address of loopback at which only this instance listens on the port. Null if there is none. */
  hostOf(ownPort: number): string | null;
}

export interface Application {
  /** The address at which it has answered. */
  readonly host: string;
  readonly port: number;
  readonly ports?: ApplicationPorts;
  /** Resolves when the command's first process has ended. */
  readonly exited: Promise<Exit>;
  /** The total time for which the launcher has suspended it. */
  readonly suspendedMs: number;
  /** Whether a probe has reached it. */
  readonly hasListened: boolean;
  /** Rule `lost-locks`: it can't go on for much longer, and needs an orderly end. */
  readonly mustRestart: boolean;
  /** The last lines of its output. They may have secrets, so they are neither logged nor stored. */
  readonly output: readonly string[];
  /** Resolves to null if the ready path answers 2xx. */
  probe(): Promise<Unready | null>;
  /** Whether it has read more of one of these requests' bodies since the previous call. */
  hasReadMore(requests: Iterable<OpenRequest>): boolean;
  /** Rules `first-batch` and `file-in-use`: begins to follow the file. Rejects with the reason if that would not be safe. */
  attach(stored: StoredPages, signal: AbortSignal, context: StartContext): Promise<Changes>;
  /** Rule `orderly-stop`: signals all its processes, and kills those that are left after `graceMs`. */
  stop(graceMs: number): Promise<void>;
  /** Kills it, and releases the file. */
  close(): Promise<void>;
}

export interface Changes {
  /** Rule `open-files`: while `hasChanges` is costly, returns a promise after which one look serves all callers so far. */
  sharedLook?(): Promise<void> | undefined;
  /** Rule `audit`: the next batch also has the changes for which there was no event. */
  rescan?(): void;
  /** Whether the application has committed anything that is in no batch yet. Throws if the file can't be followed. */
  readonly hasChanges: boolean;
  /** Returns everything that was committed before the call. The first batch always has a part. */
  take(): Batch;
}
