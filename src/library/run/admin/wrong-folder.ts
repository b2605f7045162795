// Recognizes a replacement in which the application would find none of its files, such as the parent of the right folder.

import { type Path, textOfPath } from '../../run-format/folder-entries.ts';
import { listAt, statAt } from '../copy/disk.ts';
import { newsAfter } from '../copy/ready-copy.ts';
import type { Steps } from '../copy/steps.ts';
import type { StoredPages } from '../launcher/site.ts';

/** Such as .gitkeep and .DS_Store, which any folder may have. */
const HIDDEN_NAME = /(^|\/)\.[^/]*$/;

/** Throws unless `source` has a file at the path of one of the cluster's files, or the cluster has none. */
export function* checkSharesFile(source: string, current: () => StoredPages): Steps {
  const [entries, { isFolder }] = yield* newsAfter(0, current);
  if (!isFolder) return;
  const all = entries
    .values()
    .flatMap(entry => (entry?.kind === 'file' ? entry.paths : []))
    .toArray();
  const visible = all.filter(path => !HIDDEN_NAME.test(path));
  const paths = visible.length > 0 ? visible : all;
  if (paths.length === 0 || (yield* hasAny(source, paths))) return;
  const inner = listAt(source, '').filter(name => statAt(source, name)?.isDirectory());
  const meant = inner.length === 1 ? `${source}/${textOfPath(inner[0]!)}` : null;
  const step =
    meant !== null && (yield* hasAny(meant, paths))
      ? `Give ${meant}, which has such files`
      : 'Give the folder that takes the place of --dir, unpacked';
  throw new Error(
    `${source} has none of the cluster's files, such as ${textOfPath(paths[0]!)}, so the application may start empty. ${step}. If this folder is right, add --force`,
  );
}

function* hasAny(root: string, paths: readonly Path[]): Steps<boolean> {
  for (const path of paths) {
    if (statAt(root, path)?.isFile()) return true;
    yield;
  }
  return false;
}
