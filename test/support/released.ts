// Programs of released commits, built from the project's own history: what is promised to them is tried with
// them, and not with what today's code remembers of them.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { requirement } from './requirements.ts';

const root = join(import.meta.dirname, '../..');
const SOURCES_BYTES_MAX = 64 * 1024 * 1024;

/** `18599c6` wrote databases of format 1, the later ones of format 2. */
export const RELEASED = [
  '18599c6',
  '9cc92a9',
  '02e9781',
  'de3bbbd',
  '2d14de7',
  '949c39d',
  'be93170',
  '30784ae',
  'f36a7b3',
  '346d8cb',
  '81c0256',
  '0fc000e',
  '68ec00e',
] as const;
export type Released = (typeof RELEASED)[number];
/** The release from which a rolling upgrade starts. */
export const LAST_RELEASE: Released = RELEASED.at(-1)!;

/** False in a copy of the project without its history. */
export function hasHistory(): boolean {
  const isThere = RELEASED.every(commit => {
    return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status === 0;
  });
  return requirement('the git history', isThere);
}

/** The worker threads of each entry: their place in `dist`, and the sources that they have had. Older releases lack some. */
const WORKERS: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'cli/main': {
    'shared/password-worker.js': [
      'etcd/access/password-worker',
      'etcd/server/access/password-worker',
    ],
    'shared/verify-worker.js': [
      'etcd/backup/scheduled/verify-worker',
      'etcd/server/backup/scheduled/verify-worker',
    ],
  },
  'node/index': {
    'node/thread.js': ['node/thread', 'library/node/thread', 'library/entry/thread'],
  },
};

const builds = new Map<string, Promise<string>>();

/** An entry of that commit, `cli/main` or `node/index`, built once and kept; resolves to the file. */
export function buildReleased(commit: Released, entry: string): Promise<string> {
  const name = `${commit}-${entry.replaceAll('/', '-')}`;
  if (!builds.has(name)) builds.set(name, buildOnce(commit, entry, name));
  return builds.get(name)!;
}

async function buildOnce(commit: Released, entry: string, name: string): Promise<string> {
  // Below the project, where its packages are found.
  const kept = join(root, '.cache', 'released', name);
  const built = join('dist', `${entry}.mjs`);
  if (existsSync(kept)) return join(kept, built);
  const own = `${kept}-${process.pid}`;
  mkdirSync(own, { recursive: true });
  try {
    unpack(commit, own);
    const find = (sources: readonly string[]) =>
      sources.map(source => join(own, 'src', `${source}.ts`)).find(existsSync);
    // The package's index has moved in 0.7, and the modules into these folders in 0.8.
    const names = [entry, entry.replace('node/index', 'entry/index')];
    const main = find(
      ['', 'core/', 'library/', 'etcd/'].flatMap(folder => names.map(name => folder + name)),
    );
    await bundle(main!, join(own, built));
    for (const [file, sources] of Object.entries(WORKERS[entry] ?? {})) {
      const path = find(sources);
      if (path) await bundle(path, join(own, 'dist', file));
    }
    // What has this name is complete. Another test may have been quicker.
    if (!existsSync(kept)) renameSync(own, kept);
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
  return join(kept, built);
}

function unpack(commit: Released, directory: string): void {
  const options = { cwd: root, maxBuffer: SOURCES_BYTES_MAX };
  const sources = execFileSync('git', ['archive', commit, 'src', 'package.json'], options);
  execFileSync('tar', ['-x', '-C', directory], { input: sources });
}

async function bundle(entry: string, outfile: string): Promise<void> {
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    packages: 'external',
    logLevel: 'error',
  });
}
