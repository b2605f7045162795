// Runs three processes of the service on this machine until Ctrl-C, with their data and backups in ./seats-data.
// A process that you end with `kill` or `kill -9` is restarted.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const { sqliteDatabase } = await import('kontiki/sqlite').catch(error => {
  if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error;
  console.error('Kontiki is not built. Run `npm run build` in the clone, and try again.');
  process.exit(1);
});

const MEMBERS = [
  { PORT: 8001, ADMIN_PORT: 3001, KONTIKI_ADDRESS: '127.0.0.1:7001', DATA_DIR: 'seats-data/1' },
  { PORT: 8002, ADMIN_PORT: 3002, KONTIKI_ADDRESS: '127.0.0.1:7002', DATA_DIR: 'seats-data/2' },
  { PORT: 8003, ADMIN_PORT: 3003, KONTIKI_ADDRESS: '127.0.0.1:7003', DATA_DIR: 'seats-data/3' },
];
const KONTIKI_PEERS = MEMBERS.map(member => member.KONTIKI_ADDRESS).join();
const BACKUP_DIR = 'seats-data/backups';
const RESTART_MS = 5000;

// On a Node that is too old, this says so once.
sqliteDatabase();
mkdirSync(BACKUP_DIR, { recursive: true });
const stopping = new AbortController();
const { signal } = stopping;
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => stopping.abort());
await Promise.all(MEMBERS.map(keepRunning));

async function keepRunning(member) {
  const env = { ...process.env, KONTIKI_PEERS, BACKUP_DIR, ...member };
  const file = join(import.meta.dirname, 'server.mjs');
  while (!signal.aborted) {
    const child = spawn(process.execPath, [file], { env, stdio: 'inherit' });
    const stop = () => child.kill('SIGINT');
    signal.addEventListener('abort', stop);
    const [code] = await once(child, 'exit');
    signal.removeEventListener('abort', stop);
    if (signal.aborted) return;
    if (code === 1) {
      // A restart would meet the same error, such as a port that is in use.
      process.exitCode = 1;
      return stopping.abort();
    }
    console.log(`process ${child.pid} has ended, and restarts in ${RESTART_MS / 1000} s`);
    await pause(RESTART_MS, undefined, { signal }).catch(() => {});
  }
}
