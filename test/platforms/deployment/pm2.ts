// The example's ecosystem.config.cjs through the reload of a release that crashes, and its rollback.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { installPm2 } from '../../library/instances/pm2.ts';
import { freePorts } from '../../support/process-ports.ts';
import { checkEntry, type Run, writeEntry } from './entry.ts';
import { Journal } from './journal.ts';
import { eventually, step } from './steps.ts';

const run: Run = async ([program, ...args]) => (await promisify(execFile)(program!, args)).stdout;

export async function liveOnPm2(directory: string, example: string) {
  mkdirSync(directory);
  const pm2 = await installPm2(directory);
  const [PORT] = await freePorts(1);
  const origin = `http://127.0.0.1:${PORT}`;
  const [app] = createRequire(import.meta.url)(join(example, 'ecosystem.config.cjs')).apps;
  const config = join(directory, 'apps.json');
  const apps = [{ ...app, cwd: example, env: { ...app.env, PORT } }];
  writeFileSync(config, JSON.stringify({ apps }));
  writeFileSync(join(example, 'secret'), randomBytes(32).toString('hex'), { mode: 0o600 });
  mkdirSync(join(example, 'checkpoint'));
  const journal = new Journal(join(example, 'checkpoint'));
  const pids = async () => (await pm2('pid', app.name)).split('\n').filter(pid => Number(pid) > 0);
  const script = join(example, app.script);
  const working = readFileSync(script);

  try {
    await step('start', async () => {
      await pm2('start', config);
      await journal.settled(app.instances, pids);
      await writeEntry(run, origin);
    });
    await step('reload of a release that crashes', async () => {
      const old = await pids();
      writeFileSync(script, "throw new Error('a setting is missing');");
      await pm2('reload', app.name);
      await eventually('the old processes have ended', () => !old.some(isRunning));
    });
    await step('rollback', async () => {
      writeFileSync(script, working);
      await pm2('reload', app.name);
      await journal.settled(app.instances, pids);
      await checkEntry(run, origin);
    });
  } finally {
    await pm2('kill');
  }
  return journal.judge();
}

function isRunning(pid: string): boolean {
  try {
    return process.kill(Number(pid), 0);
  } catch {
    return false;
  }
}
