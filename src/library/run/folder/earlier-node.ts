// Rule 29: the node's data lies beside the path that the launcher replicates. When that path changes from a file to a folder,
// the data must move with it. Otherwise the node would start empty, or its own data would be replicated.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { renameDurably } from '../../../core/base/durable-files.ts';
import type { Log } from '../../../core/base/log.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { locate, parentOf } from '../../sqlite/import-export/folder-entries.ts';
import { walk } from '../copy/disk.ts';
import { ownFolderOf } from '../file/local-data.ts';
import { isFolderOfFile, PathRecord } from '../file/path-record.ts';
import { statOf } from '../file/sqlite-files.ts';
import type { Layout } from './layout.ts';

const END = '.kontiki';

/** Throws PathInUse while the earlier launcher runs. @param dataDir The node's data, if the user has set it. */
export function takeEarlierFolder(layout: Layout, dataDir: string | undefined, log: Log): void {
  const own = ownFolderOf(layout.path);
  const named = layout.databases.flatMap(file => [file, join(dirname(own), basename(file))]);
  const expected = named.map(ownFolderOf).filter(isFolderOfFile);
  const isNew = !fs.existsSync(own);
  const inside = isNew
    ? foldersIn(layout.path)
    : expected.filter(one => isInside(one, layout.path));
  // With its own setting, the node's data stays where it is.
  const beside = isNew && dataDir === undefined ? foldersBeside(own) : [];
  const found = [...inside, ...beside];
  const matching = found.filter(one => expected.includes(one));
  const [from] = matching;
  if (isNew && matching.length === 1 && inside.every(one => one === from))
    return move(from!, own, log);
  if (inside.length > 0)
    throw invalid(
      `${inside[0]} has the data of an earlier launcher, which must not be replicated. If that is this node, ${isNew ? 'name its database with --file, or ' : ''}rename the folder to ${own}. Otherwise move it out of --dir.`,
    );
  if (beside.length > 0)
    throw invalid(
      `this node would start empty, but ${beside[0]} has the data of a launcher. If that is this node, rename the folder to ${own}. If it belongs to another application, create the empty folder ${own}.`,
    );
}

function move(from: string, to: string, log: Log): void {
  const file = from.slice(0, -END.length);
  const record = new PathRecord(file, from);
  try {
    // A standby that was killed has left a folder at its file's path.
    if (statOf(file)?.isDirectory() && fs.readdirSync(file).length === 0) fs.rmdirSync(file);
    renameDurably(systemHost, from, to);
  } finally {
    record.close();
  }
  log('info', `the launcher's folder ${from} is now ${to}`);
}

function foldersIn(root: string): string[] {
  const named = walk(root, path => parentOf(path).endsWith(END)).filter(([path]) =>
    path.endsWith(END),
  );
  return [...named.map(([path]) => locate(root, path).toString())].filter(isFolderOfFile);
}

function foldersBeside(own: string): string[] {
  const names = fs.existsSync(dirname(own)) ? fs.readdirSync(dirname(own)) : [];
  const folders = names.filter(name => name.endsWith(END)).map(name => join(dirname(own), name));
  return folders.filter(one => isFolderOfFile(one) && fs.existsSync(join(one, 'node')));
}
