// Rule `ready-copy`: a plain copy of the cluster's data, which a standby keeps up to date, so that a succession only renames it. It is
// never synced. A launcher compares it whole before it relies on it.

import * as fs from 'node:fs';
import type { Log } from '../../../core/base/log.ts';
import type { Entry, FileEntry, Path } from '../../run-format/folder-entries.ts';
import { LAST_NUMBER, ROWS_MAX, type RowKey } from '../../run-format/page-tables.ts';
import type { StoredPages } from '../launcher/site.ts';
import { checkCopy } from './check-copy.ts';
import { removeAt, statAt, unlessGone } from './disk.ts';
import { everyTenSeconds, inSlices, type Steps } from './steps.ts';
import { Tree } from './tree.ts';
import { type News, updateCopy } from './update-copy.ts';

const QUICK_STAMPS_MS = 200;
/** Any write by the application changes this time of a single file. */
const WRITTEN_AT_MS = Date.parse('2001-01-01T00:00:00Z');

/** The batch whose entries a tree has. */
export type Mark = Pick<StoredPages, 'batch' | 'generation'>;

export class ReadyCopy {
  readonly root: string;
  onStray = (path: Path): Steps => removeAt(this.root, path);
  tree = new Tree();
  readonly #log: Log;
  #mark: Mark | null = null;
  /** How long the next update compares the files' stamps. Null if it checks nothing. */
  #stampsMs: number | null = null;
  /** The root's time of change after the last update. */
  #leftChangedNs: bigint | undefined;

  constructor(root: string, log: Log) {
    this.root = root;
    this.#log = log;
  }

  /** The next update builds a new one. */
  async remove(): Promise<void> {
    this.#forget();
    await inSlices(removeAt(this.root));
  }

  /** The next update builds a new one. */
  setAside(target: string): void {
    this.#forget();
    unlessGone(() => fs.renameSync(this.root, target));
  }

  /** Something else may have changed the copy. @param mark That of the tree, if it has changed. Null if there is none. */
  distrust(mark = this.#mark): void {
    this.#mark = mark;
    this.#stampsMs = Infinity;
  }

  /** The next update finds any path that someone has added or removed, and changed files as far as a succession can wait. */
  checkQuickly(): void {
    this.#stampsMs ??= QUICK_STAMPS_MS;
  }

  /** Afterwards the copy is exact if `current` still has the same batch. Throws NoRoom. */
  async catchUp(current: () => StoredPages): Promise<void> {
    const known = this.#mark;
    // Someone may have removed the copy or its contents, as to make room.
    if (this.#rootChangedNs() !== this.#leftChangedNs) this.checkQuickly();
    this.#mark = null;
    this.#mark = await inSlices(this.#steps(current, known));
    this.#stampsMs = null;
    this.#leftChangedNs = this.#rootChangedNs();
  }

  *#steps(current: () => StoredPages, known: Mark | null): Steps<Mark> {
    const start = current();
    const { generation } = start;
    const continues = generation === known?.generation;
    let from = continues && start.batch >= known.batch ? known.batch : null;
    if (from === null) {
      const [news, stored] = yield* newsAfter(0, current);
      // The memory of the previous tree is free before the next one grows.
      this.tree = new Tree();
      this.tree = yield* treeWith(news);
      yield* removeAt(`${this.root}-moving`);
      yield* checkCopy(this, stored, Infinity, this.#progress());
      from = stored.batch;
    } else if (this.#stampsMs !== null)
      yield* checkCopy(this, start, this.#stampsMs, this.#progress());
    if (from === current().batch) return { batch: from, generation };
    const [news, stored] = yield* newsAfter(from, current);
    yield* updateCopy(this, from, news, stored);
    return { batch: stored.batch, generation };
  }

  #rootChangedNs(): bigint | undefined {
    return statAt(this.root, '')?.ctimeNs;
  }

  #forget(): void {
    this.distrust(null);
    this.tree = new Tree();
  }

  #progress(): (share: number) => void {
    return everyTenSeconds(share =>
      this.#log('info', `this node's copy of the data is ${Math.floor(100 * share)} % ready`),
    );
  }
}

/** The cluster's entries, which no file on the disk is known to have. */
export function* treeOf(stored: StoredPages): Steps<Tree> {
  if (stored.batch === 0) return new Tree();
  const [news] = yield* newsAfter(0, () => stored);
  return yield* treeWith(news);
}

function* treeWith(news: News): Steps<Tree> {
  const tree = new Tree();
  for (const [id, entry] of news) {
    tree.set(id, entry);
    yield;
  }
  return tree;
}

/**
 * Returns the entries that have changed from the batch `from` to the last one. A row that is overwritten meanwhile moves to
 * a later batch, so they are those of one moment.
 */
export function* newsAfter(from: number, current: () => StoredPages): Steps<[News, StoredPages]> {
  const news = new Map<number, Entry | null>();
  for (let key: RowKey = { batch: from, number: LAST_NUMBER }; ; yield) {
    const stored = current();
    if (!stored.isFolder) return [news.set(0, entryOfFile(stored)), stored];
    const rows = stored.entriesAfter(key);
    for (const { id, entry } of rows) news.set(id, entry);
    if (rows.length < ROWS_MAX.entries) return [news, stored];
    key = rows.at(-1)!;
  }
}

/** The file gets its owner and mode when it leaves the launcher's folder. */
function entryOfFile({ pageSize, pageCount }: StoredPages): FileEntry {
  const sizes = { size: pageSize * pageCount, block: pageSize };
  return {
    kind: 'file',
    paths: [''],
    ...sizes,
    mode: 0o600,
    uid: -1,
    gid: -1,
    mtimeMs: WRITTEN_AT_MS,
  };
}
