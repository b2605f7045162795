// service.mjs under PM2, with the settings of the example. PM2 comes from npm into the test's folder.

import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import { pause } from '../../support/process-wait.ts';
import { type Platform, SERVICE } from './platforms.ts';

const run = promisify(execFile);
const [EXAMPLE] = createRequire(import.meta.url)(
  '../../../examples/instances/ecosystem.config.cjs',
).apps;

export async function pm2(folder: string): Promise<Platform> {
  const command = await installPm2(folder);
  const pids = async () =>
    (await command('pid', EXAMPLE.name)).split('\n').map(Number).filter(Boolean);
  return {
    pids,
    async scaleTo(instances) {
      if ((await pids()).length > 0)
        return void (await command('scale', EXAMPLE.name, `${instances}`));
      const app = { ...EXAMPLE, instances, script: SERVICE, env: { FOLDER: folder } };
      writeFileSync(`${folder}/apps.json`, JSON.stringify({ apps: [app] }));
      await command('start', `${folder}/apps.json`);
    },
    rollOut: async () => void (await command('reload', EXAMPLE.name)),
    async kill(victims) {
      const { length } = await pids();
      for (const pid of victims) process.kill(pid, 'SIGKILL');
      const living = async () => (await pids()).filter(pid => !victims.includes(pid));
      for (let tries = 0; tries < 50 && (await living()).length < length; tries++) await pause(200);
    },
    end: async () => void (await command('kill')),
  };
}

export async function installPm2(folder: string): Promise<(...args: string[]) => Promise<string>> {
  await run('npm', ['install', '--prefix', folder, '--ignore-scripts', '--no-audit', 'pm2@7']);
  // The file and the variables keep PM2 from asking its makers for a newer release.
  mkdirSync(`${folder}/pm2`);
  writeFileSync(`${folder}/pm2/touch`, '');
  const quiet = {
    PM2_DISCRETE_MODE: 'true',
    PM2_DISABLE_VERSION_CHECK: 'true',
    PM2_NO_INTERACTION: 'true',
  };
  const env = { ...quiet, PATH: process.env.PATH, PM2_HOME: `${folder}/pm2` };
  return async (...args) => (await run(`${folder}/node_modules/.bin/pm2`, args, { env })).stdout;
}
