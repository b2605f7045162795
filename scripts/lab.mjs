// `npm run lab`: bundles lab/command and runs it.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensureBuilt, ensureInstalled, root } from './lib.mjs';

ensureInstalled();
if (process.argv.includes('--open')) ensureBuilt();
const { build } = await import('esbuild');
const cache = join(root, '.cache');
mkdirSync(cache, { recursive: true });
// A folder for each run, so that runs at the same time do not overwrite each other's files.
const outdir = mkdtempSync(join(cache, 'lab-'));
process.on('exit', () => rmSync(outdir, { recursive: true, force: true }));
process.on('SIGINT', () => process.exit(130));
process.on('SIGTERM', () => process.exit(143));
await build({
  entryPoints: ['main', 'worker'].map(name => join(root, 'lab', 'command', `${name}.ts`)),
  outdir,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  packages: 'external',
  logLevel: 'error',
});
await import(pathToFileURL(join(outdir, 'main.js')).href);
