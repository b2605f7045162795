// Keeps a data directory out of the folders that build tools and package managers replace.

import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';

const TOOL_FOLDERS = ['.next', '.nuxt', '.output', '.svelte-kit', '.vercel', 'node_modules'];
/** These count only in a package, because a project may itself be in a folder such as /build. */
const PACKAGE_FOLDERS = ['dist', 'build'];

/**
 * Throws INVALID_OPTION for a new directory in such a folder, and warns of one that has data. Next.js's standalone server
 * changes into its build's folder, so even a plain relative path can be there.
 */
export function checkOutsideBuild(absoluteDataDir: string, warn: (text: string) => void): void {
  const folder = buildFolderOf(absoluteDataDir);
  if (folder === null) return;
  const danger = `the data directory ${absoluteDataDir} is inside ${folder}, which the next build may delete.`;
  if (!existsSync(absoluteDataDir) || readdirSync(absoluteDataDir).length === 0)
    throw invalid(
      `${danger} Set dataDir to an absolute path elsewhere; under kontiki run, move --dir or --file, and --data-dir.`,
    );
  warn(
    `${danger} Stop the node, move the directory elsewhere, and set dataDir to its absolute path.`,
  );
}

function buildFolderOf(path: string): string | null {
  const parent = dirname(path);
  const name = basename(path);
  if (parent === path) return null;
  const isOutput =
    TOOL_FOLDERS.includes(name) ||
    (PACKAGE_FOLDERS.includes(name) && existsSync(join(parent, 'package.json')));
  return buildFolderOf(parent) ?? (isOutput ? path : null);
}
