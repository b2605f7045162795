// Path resolution across mount points and links. The working directory is '/'.

import type { Mounts } from './access.ts';
import type { DirectoryNode, Node } from './nodes.ts';
import type { SimVolume } from './volume.ts';

const LINKS_MAX = 40;

export interface Location {
  /** For a missing path, the volume of its nearest ancestor. */
  readonly volume: SimVolume;
  readonly realPath: string;
  readonly pathOnVolume: string;
  /** Null for a mount point, and if the directory is missing. */
  readonly parent: DirectoryNode | null;
  readonly name: string;
  readonly node: Node | undefined;
  /** The error if `node` is undefined. */
  readonly missing: 'ENOENT' | 'ENOTDIR' | 'ELOOP';
}

/**
 * Splits a path into its names, and resolves `.` and `..`. Backslashes separate names too, because base/path.ts joins with
 * them on Windows.
 */
export function namesIn(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split(/[/\\]/)) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return names;
}

/**
 * Resolves a path on the simulated volumes.
 * @param followsLast Whether a link at the end of the path is followed too.
 */
export function lookUp(mounts: Mounts, path: string, followsLast: boolean, links = 0): Location {
  const names = namesIn(path);
  let at = mountPoint(mounts.get('/')!, '');
  for (const [i, name] of names.entries()) {
    if (at.node?.kind !== 'directory')
      return deadEnd(at, at.node === undefined ? 'ENOENT' : 'ENOTDIR');
    const directory = at.realPath;
    const mounted = mounts.get(`${directory}/${name}`);
    at =
      mounted === undefined
        ? entryOf(at, at.node, name)
        : mountPoint(mounted, `${directory}/${name}`);
    if (at.node?.kind !== 'link' || (i === names.length - 1 && !followsLast)) continue;
    if (links === LINKS_MAX) return deadEnd(at, 'ELOOP');
    const { target } = at.node;
    const parts = [target.startsWith('/') ? '' : directory, target, ...names.slice(i + 1)];
    return lookUp(mounts, parts.join('/'), followsLast, links + 1);
  }
  return at;
}

function mountPoint(volume: SimVolume, realPath: string): Location {
  const node = volume.tree.root;
  return { volume, realPath, pathOnVolume: '', parent: null, name: '', node, missing: 'ENOENT' };
}

function entryOf(at: Location, parent: DirectoryNode, name: string): Location {
  return {
    volume: at.volume,
    realPath: `${at.realPath}/${name}`,
    pathOnVolume: `${at.pathOnVolume}/${name}`,
    parent,
    name,
    node: parent.entries.get(name),
    missing: 'ENOENT',
  };
}

function deadEnd(at: Location, missing: Location['missing']): Location {
  return { ...at, parent: null, node: undefined, missing };
}
