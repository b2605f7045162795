// One LMDB environment on disk: opening, writing one atomic group, closing when the last reader has
// gone. Which directory holds the newest environment is decided here, too:
//
//     <dir>/state-3/       in use; the highest number wins
//     <dir>/state-2/       left behind by a crash right after state-3 took its place
//     <dir>/building/      a replacement that never got finished
//
// A replacement is built in `building`, synced, and renamed to the next number: one rename is the
// whole switch, so a crash leaves the old state or the new one.

import { textOf } from '../../../core/base/bytes.ts';
import type { Files } from '../../../core/base/files.ts';
import { dirname, join } from '../../../core/base/path.ts';
import {
  BackendError,
  type BackendSize,
  type Position,
  ZERO_POSITION,
} from '../backend/backend.ts';
import type { Overlay } from '../backend/overlay.ts';
import { type Changes, type PhysicalChange, readBlob } from './blobs.ts';
import { openFailure } from './failures.ts';
import type { DatabaseHost, PlainTable, Root } from './host.ts';
import { checkBlob, checkPosition, isBlobKey, POSITION_CHECKSUM_KEY } from './journal.ts';
import { LayerWriter, POSITION_KEY, positionIn, VOID_KEY } from './layer-writer.ts';
import { DATA_TABLES, JOURNAL_TABLE, openHeader } from './layout.ts';
import { LmdbView, type Tables } from './view.ts';

const BUILDING = 'building';
const DAMAGED = 'damaged';
const STATE = /^state-(\d{1,15})$/;
/** The journal blobs undone per transaction: some ten thousand changes. */
const UNDONE_BLOBS = 16;

export interface EnvironmentOptions {
  readonly host: DatabaseHost;
  /** The address space reserved for the file. A larger file has to be remapped as it grows. */
  readonly mapBytes: number;
  /** Views that can be open at the same time: LMDB has a table of them, of a fixed size. */
  readonly viewsMax: number;
  /** This process has just written the file: its pages need no check. */
  readonly isOurs?: boolean;
  /** Called during the first read that finds corruption. */
  readonly onDamage?: (error: BackendError) => void;
}

export class LmdbEnvironment {
  readonly host: DatabaseHost;
  readonly path: string;
  /** The first corruption that a reader found. Once it is set, no further commit is allowed. */
  damage: BackendError | null = null;
  readonly #root: Root;
  readonly #header: PlainTable;
  readonly #journal: PlainTable;
  readonly #tables: Tables;
  readonly #writer: LayerWriter;
  readonly #onDamage: EnvironmentOptions['onDamage'];
  #users = 1;
  #views = 0;
  #closed: Promise<void> | null = null;

  /** With `isDurable` false, nothing is durable before sync(). That is for building a replacement. */
  constructor(path: string, options: EnvironmentOptions, isDurable = true) {
    const { host, mapBytes, viewsMax, isOurs = false } = options;
    this.host = host;
    this.path = path;
    this.#onDamage = options.onDamage;
    host.files.mkdirSync(path);
    this.#root = host.lmdb.open(path, { mapBytes, viewsMax, isOurs, isDurable });
    try {
      this.#header = openHeader(this.#root, path);
      this.#journal = this.#root.openPlainTable(JOURNAL_TABLE);
      this.#tables = DATA_TABLES.map(name => this.#root.openDataTable(name));
      checkPosition(this.#header.get(POSITION_KEY), this.#journal.get(POSITION_CHECKSUM_KEY));
      this.#undoParts();
    } catch (error) {
      void this.#root.close();
      throw error;
    }
    const parts = { header: this.#header, journal: this.#journal, tables: this.#tables };
    this.#writer = new LayerWriter(host.clock, this.#root, parts, () => this.view());
  }

  view(): LmdbView {
    const view = new LmdbView(this.#root, this.#tables, {
      released: () => this.#views--,
      damaged: error => {
        if (this.damage !== null) return;
        markDamaged(this.host.files, this.path, error);
        this.damage = error;
        this.#onDamage?.(error);
      },
    });
    this.#views++;
    return view;
  }

  /** Views that are open. */
  get views(): number {
    return this.#views;
  }

  /** The position of the state that is on disk. */
  position(): Position {
    const bytes = this.#header.get(POSITION_KEY);
    return bytes === undefined ? ZERO_POSITION : positionIn(bytes);
  }

  /**
   * Writes a layer of changes and its position, all or nothing, on LMDB's own thread. Resolves when it
   * is durable. A synchronous transaction must never run on the same environment: it would wait for
   * this one, and the event loop with it.
   *
   * Views that are opened before it resolves may see a part of it.
   */
  write(changes: Overlay, at: Position): Promise<void> {
    return this.#using(this.#writer.write(changes, at));
  }

  /**
   * Writes changes of a group whose end write() will write. Until then a restart finds the state
   * before the group. `before` is a view of the newest state.
   */
  writePart(changes: Overlay, before: LmdbView): Promise<void> {
    before.use();
    const written = this.#writer.writePart(changes, before).finally(() => before.release());
    return this.#using(written);
  }

  /** Starts encoding the layer that will be written next, so that LMDB need not wait for it. Idempotent. */
  prepare(changes: Overlay, at: Position): void {
    this.#writer.prepare(changes, at);
  }

  /** Writes changes into an environment that nobody uses yet: a crash may leave a part of them. */
  fill(changes: Changes, at: Position): Promise<void> {
    return this.#using(this.#writer.fill(changes, at));
  }

  /** Copies a change for the next writeStaged(). Like fill(), only for an environment that nobody uses yet. */
  stage(change: PhysicalChange): void {
    this.#writer.stage(change);
  }

  writeStaged(at: Position): Promise<void> {
    return this.#using(this.#writer.writeStaged(at));
  }

  /** Makes the whole content durable, and the names of its files. */
  async sync(): Promise<void> {
    await this.#root.sync();
    await this.host.files.syncDirectory(this.path);
  }

  checkPlace(): void {
    this.#root.checkPlace?.();
  }

  sizes(): BackendSize {
    return this.#root.sizes();
  }

  use(): void {
    this.#users++;
  }

  /** The last user's release closes the environment: closing it under a reader would crash. */
  release(): Promise<void> {
    this.#users--;
    if (this.#users === 0) this.#closed = this.#root.close();
    return this.#closed ?? Promise.resolve();
  }

  /** Keeps the environment open until the write finishes, even if it is replaced meanwhile. */
  async #using(write: Promise<void>): Promise<void> {
    this.use();
    try {
      await write;
    } finally {
      // A failure to close a replaced environment is harmless.
      this.release().catch(() => {});
    }
  }

  /** Rolls back a partly written group of changes after a crash. Runs in reverse order, and each step is idempotent. */
  #undoParts(): void {
    const isVoid = this.#header.get(VOID_KEY) !== undefined;
    for (;;) {
      const records = [...this.#journal.getRange({ reverse: true, limit: UNDONE_BLOBS })];
      const blobs = records.filter(({ key }) => isBlobKey(key));
      if (blobs.length === 0) break;
      for (const { key, value } of blobs) checkBlob(key, value);
      // Before any asynchronous write, a synchronous one is safe.
      this.#root.transactionSync(() => {
        for (const { key, value } of blobs) {
          if (!isVoid) readBlob(value, change => this.#applyNow(change));
          this.#journal.remove(key);
        }
      });
    }
    if (isVoid) this.#root.transactionSync(() => this.#header.remove(VOID_KEY));
  }

  /** Called inside of a synchronous transaction. */
  #applyNow({ table, key, value }: PhysicalChange): void {
    const database = this.#tables[table]!;
    if (value === null) database.remove(key);
    else database.put(key, value);
  }
}

/** Opens the newest environment in `directory`, after removing anything that a crash left behind. */
export function openNewest(
  directory: string,
  options: EnvironmentOptions,
  acceptsDamage = false,
): LmdbEnvironment {
  const { files } = options.host;
  files.mkdirSync(directory);
  const numbers = stateNumbers(files, directory);
  // The directory's own name becomes durable before its first state exists.
  if (numbers.length === 0) files.syncDirectorySync(dirname(files.resolve(directory)));
  files.rmSync(join(directory, BUILDING));
  // The previous process may have died before it synced the name of the newest state.
  if (numbers.length > 1) files.syncDirectorySync(directory);
  for (const old of numbers.slice(0, -1)) files.rmSync(stateAt(directory, old));
  const newest = numbers.at(-1) ?? 1;
  const path = stateAt(directory, newest);
  if (!acceptsDamage) checkNotDamaged(files, path);
  let environment: LmdbEnvironment;
  try {
    environment = new LmdbEnvironment(path, options);
  } catch (error) {
    throw openFailure(path, error);
  }
  files.syncDirectorySync(environment.path);
  files.syncDirectorySync(directory);
  return environment;
}

/** Opens an empty environment for a replacement. A restart discards it. */
export function openBuilding(directory: string, options: EnvironmentOptions): LmdbEnvironment {
  const path = join(directory, BUILDING);
  options.host.files.rmSync(path);
  return new LmdbEnvironment(path, options, false);
}

/** Makes the replacement, which must be synced and closed, the newest state. Returns its path. */
export async function adoptBuilding({ files }: DatabaseHost, directory: string): Promise<string> {
  const next = (stateNumbers(files, directory).at(-1) ?? 0) + 1;
  const path = stateAt(directory, next);
  await files.rename(join(directory, BUILDING), path);
  await files.syncDirectory(directory);
  return path;
}

export function discardBuilding({ files }: DatabaseHost, directory: string): void {
  files.rmSync(join(directory, BUILDING));
}

/**
 * Writes a marker file for corruption that a read has found. Without it, the next start would not notice a single
 * corrupt record until that record is read again.
 */
function markDamaged(files: Files, path: string, error: BackendError): void {
  try {
    files.writeFileSync(join(path, DAMAGED), error.message);
  } catch {
    // The disk is unreliable anyway. Without the mark, a read of the record still reports the damage.
  }
}

function checkNotDamaged(files: Files, path: string): void {
  const mark = join(path, DAMAGED);
  if (!files.existsSync(mark)) return;
  throw new BackendError(`${path}: ${textOf(files.readFileSync(mark))}`, {
    diskProblem: 'damaged',
  });
}

function stateNumbers(files: Files, directory: string): number[] {
  const numbers: number[] = [];
  for (const name of files.readdirSync(directory)) {
    const match = STATE.exec(name);
    if (match !== null) numbers.push(Number(match[1]));
  }
  return numbers.sort((a, b) => a - b);
}

function stateAt(directory: string, number: number): string {
  return join(directory, `state-${number}`);
}
