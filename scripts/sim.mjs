// `npm run sim -- --minutes 1`, `-- --seed N`, `-- --hours 2`: the `kontiki sim` of the source, put
// together into one program. Loaded module by module through tsx it runs a tenth slower, for tsx names
// every function anew each time it is made.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, root } from './lib.mjs';

ensureInstalled();
const { build } = await import('esbuild');
const cache = join(root, '.cache');
mkdirSync(cache, { recursive: true });
// A folder for each sweep: workers load from it throughout, so another sweep must not overwrite it.
const outdir = mkdtempSync(join(cache, 'sim-'));
process.on('exit', () => rmSync(outdir, { recursive: true, force: true }));
await build({
  entryPoints: ['main', 'sim/sim-worker'].map(name => join(root, 'src', 'cli', `${name}.ts`)),
  outdir,
  entryNames: '[name]',
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  packages: 'external',
  logLevel: 'error',
});

const child = spawn(process.execPath, [join(outdir, 'main.js'), 'sim', ...process.argv.slice(2)], {
  stdio: 'inherit',
});
// Ctrl-C reaches both of us: the sweep ends with its summary.
process.on('SIGINT', () => {});
// A SIGTERM to the process group has reached the sweep too, and a second one would end it before its summary.
const SUMMARY_MS = 2000;
process.on('SIGTERM', () => setTimeout(() => child.kill('SIGTERM'), SUMMARY_MS));
child.on('close', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 1)));
