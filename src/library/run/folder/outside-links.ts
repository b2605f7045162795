// Rule `outside-links`: finds the symbolic links that lead out of the folder to a writable place. Only the link is replicated, so a failover
// would lose what the application writes there. Absolute paths are of the type Path here too, so that any name survives.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { hasCode } from '../../../core/base/files.ts';
import { locate, type Path, pathOfText, textOfPath } from '../../run-format/folder-entries.ts';
import { listAt, statAt, targetAt, walk } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import { isOnNetwork, isWithin, type Mount, mayBeCode } from '../decisions/link-targets.ts';
import type { Layout } from './layout.ts';
import { systemMounts } from './mounts.ts';

const HOPS_MAX = 40;
/** A target with more entries than this counts as writable. Of the code, only this many are searched for a change. */
const ENTRIES_MAX = 10_000;
const NAMED_MAX = 3;
/** `/dev/stdout` leads here, and from here to the launcher's own output. */
const DESCRIPTOR = /^\/(dev|proc\/\w+)\/fd\/\d+$/;

export interface OutsideLink {
  /** Relative to the folder. */
  readonly path: string;
  readonly target: string;
}

export interface LinkSurroundings {
  readonly workingDirectory: string;
  readonly mounts: readonly Mount[];
  mayWrite(path: Path): boolean;
}

export interface LinkSearch {
  readonly layout: Layout;
  /** The folder with the links. They are followed as if it were at the path of --dir. */
  readonly source: string;
  /** The application has served since then, in milliseconds since 1970. Code does not change meanwhile. */
  readonly servesSince?: number;
  readonly surroundings?: LinkSurroundings;
}

export class OutsideLinks {
  readonly #search: LinkSearch;
  readonly #surroundings: LinkSurroundings;
  readonly #root: Path;

  constructor(search: LinkSearch) {
    this.#search = search;
    this.#surroundings = search.surroundings ?? systemSurroundings();
    this.#root = pathOfText(search.layout.path);
  }

  /** Lists the whole folder. */
  *all(): Steps<OutsideLink[]> {
    const { source, layout } = this.#search;
    const links: Path[] = [];
    for (const [path, stat] of walk(source, layout.isIgnored)) {
      if (stat.isSymbolicLink()) links.push(path);
      yield;
    }
    return yield* this.among(links);
  }

  *among(links: readonly Path[]): Steps<OutsideLink[]> {
    const found: OutsideLink[] = [];
    for (const link of links) {
      yield;
      const target = this.#follow(link);
      if (target !== null && (yield* this.#losesWrites(target)))
        found.push({ path: textOfPath(link), target: textOfPath(target) });
    }
    return found;
  }

  /** Returns the place outside the folder where the link ends, which need not exist. Null if the link is harmless. */
  #follow(link: Path): Path | null {
    const names = link.split('/');
    let at = this.#root;
    for (let hops = 0; names.length > 0;) {
      const next = join(at, names.shift()!);
      // After a link, `..` is not the parent that the text suggests.
      if (!names.includes('..') && this.#passesUnseen(join(next, ...names))) return null;
      const target = this.#targetAt(next);
      if (target === null) at = next;
      else if (++hops > HOPS_MAX) return null;
      else {
        names.unshift(...target.split('/'));
        if (target.startsWith('/')) at = '/';
      }
    }
    return isWithin(at, this.#root) ? null : at;
  }

  /** The path may still have links. A call on a network file system could block the event loop for good. */
  #passesUnseen(path: Path): boolean {
    if (isWithin(path, this.#root)) return false;
    const isConfirmed = this.#search.layout.mayBeLost(textOfPath(path));
    return isConfirmed || DESCRIPTOR.test(path) || this.#isOnNetwork(path);
  }

  #targetAt(path: Path): Path | null {
    if (isWithin(path, this.#root))
      return targetAt(this.#search.source, path.slice(this.#root.length + 1));
    return unlessForbidden(() => targetAt('/', path.slice(1)));
  }

  *#losesWrites(target: Path): Steps<boolean> {
    const { mayWrite, workingDirectory } = this.#surroundings;
    // The application may create the target of a dangling link.
    if (statOutside(target) === null) return mayWrite(existingFolderOf(target));
    if (
      mayBeCode(target, pathOfText(workingDirectory), this.#root) &&
      (yield* this.#isCode(target))
    )
      return false;
    let count = 0;
    for (const [path] of this.#contentsOf(target)) {
      if (++count > ENTRIES_MAX || mayWrite(path)) return true;
      yield;
    }
    return false;
  }

  /** A folder without files, or one that changes while the application serves, is meant for data. */
  *#isCode(target: Path): Steps<boolean> {
    const { servesSince = Infinity } = this.#search;
    let hasFile = false;
    for (const [, stat] of this.#contentsOf(target).take(ENTRIES_MAX)) {
      if (Number(stat.ctimeMs) > servesSince) return false;
      hasFile ||= stat.isFile();
      yield;
    }
    return hasFile;
  }

  /** The files and folders at and below the target that the launcher can reach. A device or a socket keeps no data. */
  *#contentsOf(target: Path): Generator<[Path, fs.BigIntStats], void> {
    const pending = [target];
    for (const path of pending) {
      const stat = this.#isOnNetwork(path) ? null : statOutside(path);
      if (!stat?.isFile() && !stat?.isDirectory()) continue;
      yield [path, stat];
      if (!stat.isDirectory()) continue;
      for (const child of unlessForbidden(() => listAt('/', path.slice(1))) ?? [])
        pending.push(`/${child}`);
    }
  }

  #isOnNetwork(path: Path): boolean {
    return isOnNetwork(textOfPath(path), this.#surroundings.mounts);
  }
}

/** Names the first links, as in "uploads leads to /disk/uploads". */
export function linksText(links: readonly OutsideLink[]): string {
  const named = links.slice(0, NAMED_MAX).map(({ path, target }) => `${path} leads to ${target}`);
  const more = links.length > NAMED_MAX ? `, and there are ${links.length - NAMED_MAX} more` : '';
  return named.join(', ') + more;
}

/** Throws if the folder has such a link. */
export function* refuseOutsideLinks(layout: Layout, source: string): Steps {
  const links = yield* new OutsideLinks({ layout, source }).all();
  if (links.length > 0)
    throw new Error(
      `${source} has a symbolic link to a writable place outside --dir: ${linksText(links)}. A failover would lose what the application writes there. Replace the link by the files to which it leads. If those may be lost or are only read, give the target's absolute path to --ignore`,
    );
}

function systemSurroundings(): LinkSurroundings {
  return {
    workingDirectory: process.cwd(),
    mounts: systemMounts(),
    mayWrite(path) {
      try {
        fs.accessSync(locate('/', path.slice(1)), fs.constants.W_OK);
        return true;
      } catch (error) {
        if (hasCode(error, 'EACCES', 'EPERM', 'EROFS', 'ETXTBSY', 'ENOENT')) return false;
        throw error;
      }
    },
  };
}

function statOutside(path: Path): fs.BigIntStats | null {
  return unlessForbidden(() => statAt('/', path.slice(1)));
}

function existingFolderOf(path: Path): Path {
  const folder = dirname(path);
  return folder === '/' || statOutside(folder)?.isDirectory() ? folder : existingFolderOf(folder);
}

/**
 * Runs a file system call, and returns null if the path is out of reach. The application has at most the launcher's rights,
 * so it can't write what the launcher may not reach.
 */
export function unlessForbidden<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (hasCode(error, 'EACCES', 'EPERM', 'ENAMETOOLONG')) return null;
    throw error;
  }
}
