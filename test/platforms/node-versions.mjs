// `npm run proof -- node-versions`: fetches the oldest and the newest supported release of Node
// from npm, and has each run the same sample of seeds and a small cluster. A seed must
// give the same hash on all of them: chance, rounding and the order of promises are the language's,
// never an engine's. Older releases must be refused with advice. Arguments replace the supported releases:
// `node test/platforms/node-versions.mjs 26.10.0`.

import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ensureBuilt, ensureInstalled, root } from '../../scripts/lib.mjs';
import { fetchNode } from '../support/fetch-tools.mjs';

const RELEASES = ['26.9.0', '26'];
const TOO_OLD = ['24'];
const SEEDS = { core: 24, kv: 8, node: 8, production: 6 };
/** These depend on V8's flags, and on `node:ffi`, which is experimental. */
const NATIVE_TESTS = [
  'src/cli/serve/gc-tuning.test.ts',
  'test/library/run/folder/epochs.waiting.test.ts',
];
const BASE_PORT = 24790;
const SERVE_MS = 30_000;

const hashesOf = `
  const { NAMED_PLANS, simulate } = await import(${JSON.stringify(pathToFileURL(join(root, 'src/verify/sim/simulator.ts')))});
  for (const [name, seeds] of Object.entries(${JSON.stringify(SEEDS)})) {
    for (let seed = 1; seed <= seeds; seed++) {
      const options = name in NAMED_PLANS ? { plan: NAMED_PLANS[name]('core') } : { stack: name };
      const { hash, ok } = await simulate({ seed, ...options });
      console.log(name, seed, ok ? hash : 'violation');
    }
  }
`;

ensureInstalled();
ensureBuilt();
const dir = mkdtempSync(join(tmpdir(), 'kontiki-releases-'));
const wanted = process.argv.length > 2 ? process.argv.slice(2) : RELEASES;
let failures = 0;
try {
  const expected = hashes(process.execPath);
  for (const release of wanted) {
    const node = fetchNode(release, dir);
    const version = run(node, ['--version']).trim();
    const differing = firstDifference(expected, hashes(node));
    run(node, [
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--root',
      root,
      ...NATIVE_TESTS,
    ]);
    const served = await serves(node);
    if (differing !== null || served !== null) failures += 1;
    console.log(
      `${version}: ${differing ?? `${expected.length} seeds agree`}, ${served ?? 'a cluster serves'}`,
    );
  }
  for (const release of TOO_OLD) {
    const unclear = unclearRefusals(fetchNode(release, dir));
    failures += unclear.length;
    console.log(`Node ${release}: ${unclear.join('\n') || 'refused with advice'}`);
  }
} finally {
  rmSync(dir, { recursive: true, force: true });
}
process.exitCode = failures === 0 ? 0 : 1;

function hashes(node) {
  return run(node, ['--input-type=module', '--eval', hashesOf]).trim().split('\n');
}

/** The errors of those starts that do not ask for a newer Node. */
function unclearRefusals(node) {
  const library = `
    import 'kontiki/sqlite';
    import { joinCluster } from 'kontiki';
    await joinCluster({ name: 'old' });`;
  return [['scripts/build.mjs'], ['dist/cli/main.js'], ['--input-type=module', '--eval', library]]
    .map(args => spawnSync(node, args, { cwd: root, encoding: 'utf8' }).stderr)
    .filter(stderr => !/Kontiki needs Node \d/.test(stderr));
}

function firstDifference(expected, found) {
  const at = expected.findIndex((line, i) => line !== found[i]);
  if (at === -1) return null;
  return `"${expected[at]}" here, "${found[at]}" there`;
}

/** Null when a cluster of three takes a write and gives it back. */
async function serves(node) {
  const main = join(root, 'dist/cli/main.js');
  const demo = spawn(node, [main, 'demo', '--base-port', String(BASE_PORT), '--seconds', '60'], {
    stdio: 'ignore',
  });
  const closed = new Promise(resolve => demo.once('close', resolve));
  const env = { ...process.env, KONTIKI_ENDPOINTS: `127.0.0.1:${BASE_PORT}` };
  const call = (...args) => spawnSync(node, [main, ...args], { env, encoding: 'utf8' });
  const end = performance.now() + SERVE_MS;
  let put = call('put', 'release', 'works');
  while (put.status !== 0 && performance.now() < end) put = call('put', 'release', 'works');
  const got = call('get', '--value-only', 'release');
  demo.kill('SIGTERM');
  const code = await closed;
  if (put.status !== 0) return `no write succeeds: ${put.stderr}`;
  if (got.stdout.trim() !== 'works')
    return `a read gives ${JSON.stringify(got.stdout)}: ${got.stderr}`;
  return code === 0 ? null : `the cluster ends with code ${code}`;
}

function run(command, args) {
  const { status, stdout, stderr, error } = spawnSync(command, args, { encoding: 'utf8' });
  if (status === 0) return stdout;
  throw new Error(`${command} ${args[0]} failed: ${error?.message ?? stderr}`);
}
