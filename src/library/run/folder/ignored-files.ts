// Rule `exact-folder`: the ignored files of this machine. They wait in the ready copy while the application does not run here. A cache among
// them describes the data of its time, so they return only if the cluster has had no other batch since, and no start was taken back.

import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Log } from '../../../core/base/log.ts';
import { locate, type Path, parentOf, textOfPath } from '../../run-format/folder-entries.ts';
import { listAt, makeParents, moveInto, removeAt, removeWhatCan, statAt } from '../copy/disk.ts';
import type { ReadyCopy } from '../copy/ready-copy.ts';
import { inSlices, type Steps } from '../copy/steps.ts';
import type { Tree } from '../copy/tree.ts';
import type { StoredPages } from '../launcher/site.ts';
import type { Layout } from './layout.ts';

export interface IgnoredParts {
  readonly layout: Layout;
  /** The launcher's own folder. */
  readonly folder: string;
  readonly copy: ReadyCopy;
  readonly log: Log;
}

export class IgnoredFiles {
  readonly #parts: IgnoredParts;
  #mayBeInCopy = true;

  constructor(parts: IgnoredParts) {
    this.#parts = parts;
  }

  /** Moves those at the application's path into the copy. */
  async takeFromPath(): Promise<void> {
    const { layout, copy } = this.#parts;
    if (await this.#move(layout.path, copy.root)) this.#mayBeInCopy = true;
  }

  async returnToPath(): Promise<void> {
    const { layout, copy } = this.#parts;
    await this.#move(copy.root, layout.path);
  }

  /** Call it when the application's folder has become the copy. */
  cameWithFolder(): void {
    this.#mayBeInCopy = true;
  }

  /** Updates the copy. @param areStale They are set aside, in place of the previous set. */
  async catchUp(current: () => StoredPages, areStale: boolean): Promise<void> {
    const { layout, folder, copy, log } = this.#parts;
    const target = join(folder, 'stale-ignored');
    let count = 0;
    copy.onStray = function* (path: Path): Steps {
      if (!layout.isIgnored(path)) return yield* removeAt(copy.root, path);
      if (!areStale) return;
      if (count++ === 0) yield* removeWhatCan(target);
      yield* moveInto(copy.root, target, path);
    };
    if (areStale && this.#mayBeInCopy && layout.ignored.length > 0) copy.checkQuickly();
    await copy.catchUp(current);
    if (areStale) this.#mayBeInCopy = false;
    if (count > 0)
      log(
        'info',
        `this node's ignored files may not match the cluster's data, so they are now in ${target}`,
      );
  }

  /** The next batch deletes the cluster's files that this launcher ignores, so they get a second name first. */
  async keepThoseOf(tree: Tree, batch: number): Promise<void> {
    const { layout, folder, log } = this.#parts;
    if (layout.ignored.length === 0) return;
    const target = join(folder, `ignored-${batch}`);
    const paths = await inSlices(linkIgnored(tree, layout, target));
    if (paths.length === 0) return;
    log(
      'warn',
      `--ignore matches ${paths.length} of the cluster's files, such as ${textOfPath(paths[0]!)}. The other nodes lose them once the application serves here. This node keeps them in ${target}, until you remove that`,
    );
  }

  /** Resolves to whether there were any. */
  async #move(from: string, to: string): Promise<boolean> {
    const { layout } = this.#parts;
    return layout.ignored.length > 0 && inSlices(moveIgnored(from, to, layout));
  }
}

/** They replace those that are there. */
function* moveIgnored(from: string, to: string, { isIgnored }: Layout): Steps<boolean> {
  const rest = listAt(from, '');
  let hasMoved = false;
  for (let path = rest.pop(); path !== undefined; path = rest.pop()) {
    const stat = statAt(from, path);
    yield;
    if (stat?.isDirectory() && (!isIgnored(path) || statAt(to, path)?.isDirectory()))
      for (const child of listAt(from, path)) rest.push(child);
    else if (stat !== null && isIgnored(path)) {
      yield* moveInto(from, to, path);
      hasMoved = true;
    }
  }
  return hasMoved;
}

/** Gives each ignored file of the tree a second name in another folder, and returns their paths. */
function* linkIgnored(tree: Tree, { path: from, isIgnored }: Layout, to: string): Steps<Path[]> {
  const linked: Path[] = [];
  for (const { entry } of tree.items.values()) {
    yield;
    for (const path of entry.kind === 'file' ? entry.paths.filter(isIgnored) : []) {
      yield* makeParents(to, parentOf(path));
      yield* removeAt(to, path);
      fs.linkSync(locate(from, path), locate(to, path));
      linked.push(path);
    }
  }
  return linked;
}
