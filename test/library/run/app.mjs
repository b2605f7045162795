// An ordinary program for one process and one SQLite file. Its variables choose its habits.

import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as pause } from 'node:timers/promises';

const { DB, PORT, HOST, OWN_PORT, STARTS, SET_UP, MIGRATION, BOOT_MS, IS_BROKEN, ON_TERM } =
  process.env;
if (STARTS) appendFileSync(STARTS, `${process.env.VERSION ?? ''}\n`);

const db = new DatabaseSync(DB, { timeout: 5000 });
db.exec(SET_UP ?? '');
db.exec(`CREATE TABLE IF NOT EXISTS counters (name TEXT PRIMARY KEY, value INTEGER);
  CREATE TABLE IF NOT EXISTS notes (text)`);
db.exec(MIGRATION ?? '');
if (IS_BROKEN) {
  console.error(process.env.LAST_WORDS ?? 'no table');
  process.exit(3);
}
if (process.env.FIRST_WORDS) console.log(process.env.FIRST_WORDS);
await pause(Number(BOOT_MS ?? 0));

let isHung = false;
const routes = {
  health() {
    if (process.env.IS_UNREADY) throw new Error('no connection to the mail server');
    return 'up';
  },
  add: name =>
    db
      .prepare(
        'INSERT INTO counters VALUES (?, 1) ON CONFLICT DO UPDATE SET value = value + 1 RETURNING value',
      )
      .all(name)[0].value,
  get: name => db.prepare('SELECT value FROM counters WHERE name = ?').get(name)?.value ?? 0,
  sql: text => db.prepare(text).all(),
  slow: async ms => {
    await pause(Number(ms));
    return routes.add('slow');
  },
  env: () => process.env,
  pid: () => process.pid,
  hang: () => (isHung = true),
  async eval(code) {
    const AsyncFunction = (async () => {}).constructor;
    return new AsyncFunction('db', 'fs', code)(db, await import('node:fs'));
  },
};

const server = createServer(async (request, response) => {
  if (isHung) return;
  const [name, given = ''] = request.url.slice(1).split('/');
  try {
    response.end(JSON.stringify((await routes[name](decodeURIComponent(given))) ?? null));
  } catch (error) {
    response.writeHead(name in routes ? 500 : 404).end(JSON.stringify(error.message));
  }
}).listen(OWN_PORT ?? PORT, HOST);

if (ON_TERM)
  process.on('SIGTERM', async () => {
    if (ON_TERM === 'ignore') return;
    await pause(300);
    routes.add('stops');
    server.close();
    process.exit();
  });
