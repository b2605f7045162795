// Rule `folder-limits`: checks --dir, --file and --ignore against each other and against the machine.

import * as fs from 'node:fs';
import { dirname, isAbsolute, relative, resolve } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { type Path, pathOfText, textOfPath } from '../../run-format/folder-entries.ts';
import { targetOf } from '../file/local-data.ts';
import { statOf } from '../file/sqlite-files.ts';
import { insideMatcher, outsideMatcher, patternOf } from './ignore-patterns.ts';
import { systemMounts } from './mounts.ts';

export interface FolderSettings {
  readonly dir: string;
  readonly files: readonly string[];
  readonly ignored: readonly string[];
  /** The user has given --allow-stored-path. */
  readonly allowsStoredPath?: boolean;
}

export interface Layout {
  /** Absolute, and without links. */
  readonly path: string;
  /** Absolute. A link within the folder is followed only once the application runs. */
  readonly databases: readonly string[];
  /** The patterns of --ignore within the folder. */
  readonly ignored: readonly string[];
  readonly allowsStoredPath: boolean;
  /** True also for everything in an ignored folder. */
  isIgnored(path: Path): boolean;
  /** For the absolute path of a file beyond the folder. */
  mayBeLost(path: string): boolean;
}

/**
 * Checks the settings of --dir, and returns the folder's layout.
 * @param apart What the folder must not contain, by its description.
 */
export function layoutOf(
  { dir, files, ignored, allowsStoredPath = false }: FolderSettings,
  apart: Readonly<Record<string, string | undefined>>,
): Layout {
  const path = targetOf(resolve(dir));
  if (isInside(fs.realpathSync(process.cwd()), path))
    throw invalid(
      `--dir ${dir} contains the working directory, so the cluster would overwrite each deploy with the previous release. Give the application a folder that has only its data.`,
    );
  for (const [what, other] of Object.entries(apart))
    if (other !== undefined && isInside(targetOf(resolve(other)), path))
      throw invalid(
        `--dir ${dir} contains ${what}, ${other}, which must not be replicated. Move that out of the folder, or let the application use a subfolder.`,
      );
  if (statOf(path)?.isFile())
    throw invalid(`${path} is a file. --dir must be the folder with the application's data.`);
  checkMounts(path);
  const insideOf = (given: string): string | undefined =>
    [
      [resolve(given), resolve(dir)],
      [targetOf(resolve(given)), path],
    ].flatMap(([one, root]) => (isInside(one!, root!) ? relative(root!, one!) : []))[0];
  const patterns = ignored.map(one => patternOf(one, dir, insideOf));
  const within = [...new Set(patterns.filter(one => !isAbsolute(one)))].sort();
  const matches = insideMatcher(within);
  const databases = files.map(file => {
    const inside = insideOf(file);
    if (!inside) throw invalid(`--file ${file} must be inside --dir ${dir}.`);
    if (matches(inside)) throw invalid(`--ignore matches --file ${file}, which would be lost.`);
    return resolve(path, inside);
  });
  return {
    path,
    databases: [...new Set(databases)],
    ignored: within,
    allowsStoredPath,
    isIgnored: one => within.length > 0 && one !== '' && matches(textOfPath(one)),
    mayBeLost: outsideMatcher(patterns.filter(one => isAbsolute(one))),
  };
}

export function pathIn(root: string, absolute: string): Path {
  return pathOfText(relative(root, absolute));
}

/** A succession renames the folder, and the launcher's own data lies beside it. */
function checkMounts(path: string): void {
  const mounts = systemMounts().map(mount => mount.path);
  const isOtherDevice = (statOf(path) ?? statOf(dirname(path)))?.dev !== statOf(dirname(path))?.dev;
  if (isOtherDevice || mounts.includes(path))
    throw invalid(
      `${path} is a mount point, but the launcher must rename --dir and keep its own data beside it. Move the application's data into a folder on that volume, such as ${path}/app, and give that to the application and to --dir.`,
    );
  const inner = mounts.find(one => isInside(one, path));
  if (inner !== undefined)
    throw invalid(
      `${inner} is a mount point inside --dir, which the launcher can't replicate. Unmount it, and copy its files into the folder. Only a network file system that all nodes share may stay outside, behind a symbolic link.`,
    );
}
