// Rule 29: decides whether a launcher can run the application on the cluster's data, which is a single file or a folder. A
// cluster gains a folder once, from the node that the operator has named, and never goes back to a file.

import type { NodeId } from '../../../core/raft/types.ts';

export interface KindFacts {
  readonly self: NodeId;
  readonly stored: 'none' | 'file' | 'folder';
  /** Whether the launcher has --dir, and whether it has --file. */
  readonly hasDir: boolean;
  readonly hasFile: boolean;
  /** The node of --files-from, or a sole member. */
  readonly filesFrom: NodeId | undefined;
}

/** A launcher that `gives` adds its folder to the cluster's file when it wins. Those that await or need something don't campaign. */
export type Fit = 'fits' | 'gives' | 'awaitsFiles' | 'needsDir' | 'needsFile' | 'needsFilesFrom';

export function fitOf(facts: KindFacts): Fit {
  const { self, stored, hasDir, filesFrom } = facts;
  if (!hasDir) return stored === 'folder' ? 'needsDir' : 'fits';
  if (stored === 'file' && !facts.hasFile) return 'needsFile';
  if (stored === 'file' && filesFrom === undefined) return 'needsFilesFrom';
  if (stored !== 'file') return 'fits';
  return filesFrom === self ? 'gives' : 'awaitsFiles';
}

/** The reason why the launcher can't run the application, with the step that ends it. Null if it can. */
export function misfitText(fit: Fit, filesFrom: string): string | null {
  switch (fit) {
    case 'fits':
    case 'gives':
      return null;
    case 'awaitsFiles':
      return `the cluster has only the database so far. It gains the folder once ${filesFrom} runs with --dir, --files-from and the current release.`;
    case 'needsDir':
      return 'the cluster replicates a folder, so --file alone would lose the other files. Start this node with --dir.';
    case 'needsFile':
      return 'the cluster has only a database so far. Give its path in the folder as the first --file.';
    case 'needsFilesFrom':
      return 'the cluster has only the database so far, and the nodes may have different files beside it. Give each node --files-from with the peer address of the node whose files count, usually the active one (docs/operate/upgrade.md).';
  }
}
