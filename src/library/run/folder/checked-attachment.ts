// Rules `outside-links`, `same-path` and `empty-folder`.
// Looks for signs that the application keeps data outside its folder. They fail a cluster's first start. Later
// they are only problems in the verdict, so that they never block a successor.

import { messageOf } from '../../../core/base/errors.ts';
import { hasCode } from '../../../core/base/files.ts';
import type { Path } from '../../run-format/folder-entries.ts';
import { inSlices, type Steps } from '../copy/steps.ts';
import type { Tree } from '../copy/tree.ts';
import type { Changes, StartContext, StoredPages } from '../launcher/site.ts';
import type { Attachment, Running } from '../wal/follow-database.ts';
import type { LocalFolder } from './local-folder.ts';
import { linksText, OutsideLinks, refuseOutsideLinks } from './outside-links.ts';
import { repeatCheck, untilAborted } from './repeat-check.ts';
import { findInCluster, findOnDisk } from './stored-path.ts';

export class CheckedAttachment implements Attachment {
  readonly #inner: Attachment;
  readonly #folder: LocalFolder;
  readonly #tree: Tree;
  readonly #closed = new AbortController();
  #hasHadData = false;

  constructor(inner: Attachment, folder: LocalFolder) {
    this.#inner = inner;
    this.#folder = folder;
    this.#tree = folder.written!.tree;
  }

  async attach(application: Running, stored: StoredPages, context: StartContext): Promise<Changes> {
    const { layout, problems } = this.#folder;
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
    void repeatCheck(problems, 'FOLDER_EMPTY', () => this.#emptiness(), signal);
    void repeatCheck(problems, 'LINK_LEAVES_FOLDER', () => this.#links(servesSince), signal);
    void repeatCheck(
      problems,
      'FOLDER_PATH_STORED',
      () => this.#storedPath(stored, paths()),
      signal,
    );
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

  *#storedPath(stored: StoredPages, paths: readonly string[]): Steps<string | null> {
    const found = paths.length === 0 ? null : yield* findInCluster(this.#tree, stored, paths);
    return found && `${found.file} contains ${found.path}.`;
  }
}
