// Reads a folder on which no application runs as one batch: the first data of a cluster, or a replacement.

import type { Log } from '../../../core/base/log.ts';
import type { FolderEntry } from '../../run-format/folder-entries.ts';
import { treeOf } from '../copy/ready-copy.ts';
import { inSlices } from '../copy/steps.ts';
import type { StoredPages } from '../launcher/site.ts';
import { writerIn } from '../process/open-files.ts';
import type { Part } from '../state/page-writer.ts';
import { IS_LINUX } from '../system/linux.ts';
import { FolderReader } from './folder-reader.ts';
import { type Layout, pathIn } from './layout.ts';

export interface FolderSource {
  readonly layout: Layout;
  readonly source: string;
  readonly stored: StoredPages;
  readonly log: Log;
}

/**
 * Yields the parts that make a folder the cluster's data. The folder stays as it is. A file that the cluster has at the same
 * path sends only the blocks that differ.
 */
export async function* readFolder(given: FolderSource): AsyncGenerator<Part, void> {
  const { layout, source, stored, log } = given;
  const { isIgnored } = layout;
  const writer = writerIn(source, file => isIgnored(pathIn(source, file)));
  if (writer !== undefined)
    throw new Error(
      `process ${writer.pid} has ${writer.path} open, and its later writes would be lost. Stop it first`,
    );
  const tree = await inSlices(treeOf(stored));
  // An export is private, and the application may run as another user.
  const root = source === layout.path ? undefined : (tree.at('')?.entry as FolderEntry | undefined);
  const reader = new FolderReader({
    rootAccess: root && { mode: root.mode, uid: root.uid, gid: root.gid },
    root: source,
    tree,
    isIgnored,
    log,
    hasEvents: IS_LINUX,
    fileSystem: null,
    rows: stored,
    appendCheckOf: () => null,
    mayWriteDirectly: () => false,
    suspend() {},
    onCost() {},
    onUnreported() {},
    onChanged(round) {
      // A hard link of the cluster that the folder lacks takes a second round.
      if (round > 1) throw new Error(`a program writes to ${source}. Stop it first`);
    },
  });
  try {
    yield* reader.take();
  } finally {
    await reader.close();
  }
}
