// Git, with a file and a commit for each write. `git gc` runs beside the commits.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const COMMITS_PER_GC = 10;

let commits = 0;
let lastTurn = Promise.resolve();
let lastGc = Promise.resolve();

async function git(...args) {
  const options = { cwd: process.env.DATA, maxBuffer: 2 ** 30 };
  const { stdout } = await promisify(execFile)('git', args, options).catch(error => {
    throw new Error(error.message + error.stdout);
  });
  return stdout;
}

function inTurn(work) {
  const result = lastTurn.then(work);
  lastTurn = result.catch(() => {});
  return result;
}

await git('init');
await git('config', 'user.name', 'Ledger');
await git('config', 'user.email', 'ledger@example.com');

export const put = (key, value) =>
  inTurn(async () => {
    await writeFile(join(process.env.DATA, key), value);
    await git('add', key);
    await git('commit', '--message', key);
    if (++commits % COMMITS_PER_GC === 0)
      lastGc = lastGc.then(() => git('gc')).catch(console.error);
  });

/** It reads the last commit, and not the working tree. */
export async function all() {
  const lines = (await git('grep', '', 'HEAD')).trimEnd().split('\n');
  return Object.fromEntries(lines.map(line => line.split(':').slice(1)));
}

/** Beside a commit or `git gc`, `git fsck` reports objects as missing. */
export const check = () =>
  inTurn(async () => {
    await lastGc;
    await git('fsck', '--full', '--strict');
    assert.match(await git('count-objects', '--verbose'), /^packs: [1-9]/m);
  });
