// Rules `outside-links`, `same-path`, `empty-folder` and `outside-files`.
// Looks for signs that the application keeps data outside its folder. They fail a cluster's first start. Later
// they are only problems in the verdict, so that they never block a successor.

import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../core/base/errors.ts';
import { hasCode } from '../../../core/base/files.ts';
import type { ProblemName } from '../../../shared/health/report.ts';
import type { Path } from '../../run-format/folder-entries.ts';
import { inSlices, type Steps, TimeSlices } from '../copy/steps.ts';
import type { Tree } from '../copy/tree.ts';
import type { Changes, StartContext, StoredPages } from '../launcher/site.ts';
import type { Attachment, Running } from '../wal/follow-database.ts';
import type { LocalFolder } from './local-folder.ts';
import { systemMounts } from './mounts.ts';
import { findOutsideFiles } from './outside-files.ts';
import { linksText, OutsideLinks, refuseOutsideLinks } from './outside-links.ts';
import { findInCluster, findOnDisk } from './stored-path.ts';

const CHECK_EVERY_MS = 2000;
/** The pause after each slice of a check, which leaves nine tenths of the time to the requests. */
const REST_MS = 45;
/** A check is repeated after this many times its duration, so it takes about a hundredth of the time. */
const REPEAT_FACTOR = 10;

/** Returns the detail of its problem, or null. */
type Check = () => Steps<string | null>;

export class CheckedAttachment implements Attachment {
  readonly #inner: Attachment;
  readonly #folder: LocalFolder;
  readonly #nodePaths: readonly string[];
  readonly #tree: Tree;
  readonly #closed = new AbortController();
  #hasHadData = false;

  /** @param nodePaths The folders of the node's data and of its backups. */
  constructor(inner: Attachment, folder: LocalFolder, nodePaths: readonly string[]) {
    this.#nodePaths = nodePaths;
    this.#inner = inner;
    this.#folder = folder;
    this.#tree = folder.written!.tree;
  }

  async attach(application: Running, stored: StoredPages, context: StartContext): Promise<Changes> {
    const { layout } = this.#folder;
    const signal = AbortSignal.any([application.signal, this.#closed.signal]);
    const paths = (): readonly string[] => (layout.allowsStoredPath ? [] : context.privatePaths());
    if (context.isFirstStart)
      await inSlices(untilAborted(this.#checkFirstStart(paths()), signal)).catch(error => {
        if (!hasCode(error, 'EACCES', 'EPERM')) throw error;
        throw new Error(
          `the launcher can't check the application's files: ${messageOf(error)}. Make that path readable for the launcher, or give it to --ignore`,
        );
      });
    const changes = await this.#inner.attach(application, stored, context);
    const servesSince = Date.now();
    void this.#repeat('FOLDER_EMPTY', () => this.#emptiness(), signal);
    void this.#repeat('LINK_LEAVES_FOLDER', () => this.#links(servesSince), signal);
    void this.#repeat('FOLDER_PATH_STORED', () => this.#storedPath(stored, paths()), signal);
    // Elsewhere, other programs write to the same volumes.
    if (process.pid === 1) void this.#repeat('FILE_OUTSIDE_FOLDER', () => this.#files(), signal);
    return changes;
  }

  close(): Promise<void> {
    this.#closed.abort();
    return this.#inner.close();
  }

  *#checkFirstStart(paths: readonly string[]): Steps {
    const { layout } = this.#folder;
    yield* refuseOutsideLinks(layout, layout.path);
    const found = paths.length === 0 ? null : yield* findOnDisk(layout, paths);
    if (found !== null)
      throw new Error(
        `the application's file ${found.file} contains ${found.path}, but the nodes on this machine do not have the same path for --dir. After a failover, the application could write outside its folder. Let it store relative paths, or run each node in its own container or machine with the same path. If that file is a log for people to read, give it to --ignore, but never a store's own log or journal, such as 000004.log. If the application never uses the stored path, start all nodes with --allow-stored-path`,
      );
  }

  *#emptiness(): Steps<string | null> {
    if (this.#hasHadData) return null;
    for (const { entry } of this.#tree.items.values()) {
      this.#hasHadData = entry.kind !== 'folder';
      if (this.#hasHadData) return null;
      yield;
    }
    return `${this.#folder.path} is still empty.`;
  }

  *#links(servesSince: number): Steps<string | null> {
    const { layout } = this.#folder;
    const links: Path[] = [];
    for (const { entry } of this.#tree.items.values()) {
      if (entry.kind === 'link') links.push(...entry.paths);
      yield;
    }
    if (links.length === 0) return null;
    const found = yield* new OutsideLinks({ layout, source: layout.path, servesSince }).among(
      links,
    );
    return found.length === 0 ? null : `In ${layout.path}, ${linksText(found)}.`;
  }

  *#files(): Steps<string | null> {
    const found = yield* findOutsideFiles({
      layout: this.#folder.layout,
      own: [this.#folder.folder, ...this.#nodePaths],
      mounts: systemMounts(),
      since: performance.timeOrigin,
    });
    return found.length === 0 ? null : `Written outside the folder: ${found.join(', ')}.`;
  }

  *#storedPath(stored: StoredPages, paths: readonly string[]): Steps<string | null> {
    const found = paths.length === 0 ? null : yield* findInCluster(this.#tree, stored, paths);
    return found && `${found.file} contains ${found.path}.`;
  }

  /** Ends with the signal, and never rejects. */
  async #repeat(name: ProblemName, check: Check, signal: AbortSignal): Promise<void> {
    const { problems } = this.#folder;
    for (let tookMs = 0; !signal.aborted;) {
      await pause(Math.max(CHECK_EVERY_MS, REPEAT_FACTOR * tookMs), null, { signal }).catch(
        () => {},
      );
      const begunAt = performance.now();
      const detail = await slowly(untilAborted(check(), signal)).catch(
        error => `The launcher can't rule that out: ${messageOf(error)}.`,
      );
      tookMs = performance.now() - begunAt;
      if (signal.aborted) return;
      if (detail === null) problems.clear(name);
      else problems.set(name, detail);
    }
  }
}

function* untilAborted<T>(steps: Steps<T>, signal: AbortSignal): Steps<T> {
  for (;;) {
    // This also closes the file that the steps have open.
    if (signal.aborted) steps.throw(signal.reason);
    const step = steps.next();
    if (step.done) return step.value;
    yield;
  }
}

async function slowly<T>(steps: Steps<T>): Promise<T> {
  for (const slices = new TimeSlices(); ;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slices.isDue) await pause(REST_MS).then(() => slices.rest());
  }
}
