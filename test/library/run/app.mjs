// An ordinary program for one process, with a SQLite file and perhaps a folder. Its variables choose its habits.

import * as fs from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as pause } from 'node:timers/promises';

const { DB, PORT, HOST, OWN_PORT, STARTS, SET_UP, MIGRATION, BOOT_MS, IS_BROKEN, ON_TERM } =
  process.env;
if (STARTS) fs.appendFileSync(STARTS, `${process.env.VERSION ?? ''}\n`);

const db = new DatabaseSync(DB, { timeout: 5000 });
db.exec(SET_UP ?? '');
db.exec(`CREATE TABLE IF NOT EXISTS counters (name TEXT PRIMARY KEY, value INTEGER);
  CREATE TABLE IF NOT EXISTS notes (text)`);
db.exec(MIGRATION ?? '');
const inFolder = name => `${process.env.DATA}/${name}`;
if (IS_BROKEN) {
  if (process.env.DATA) fs.rmSync(inFolder('uploads'), { recursive: true, force: true });
  console.error(process.env.LAST_WORDS ?? 'no table');
  process.exit(3);
}
if (process.env.FIRST_WORDS) console.log(process.env.FIRST_WORDS);
await pause(Number(BOOT_MS ?? 0));

const rows = {
  add: name =>
    db
      .prepare(
        'INSERT INTO counters VALUES (?, 1) ON CONFLICT DO UPDATE SET value = value + 1 RETURNING value',
      )
      .all(name)[0].value,
  get: name => db.prepare('SELECT value FROM counters WHERE name = ?').get(name)?.value ?? 0,
};
const textAt = name =>
  fs.existsSync(inFolder(name)) ? fs.readFileSync(inFolder(name), 'utf8') : '';
const uploadOf = n => `${n} `.repeat(n % 20 === 0 ? 200_000 : 3000);
/** The counters with these names are kept in the folder. */
const kinds = {
  renamed: {
    add() {
      fs.writeFileSync(inFolder('next'), `${Number(textAt('count')) + 1}`);
      fs.renameSync(inFolder('next'), inFolder('count'));
      return Number(textAt('count'));
    },
    get: () => Number(textAt('count')),
  },
  // Each row has its upload, and all but the last three are deleted. A wrong folder gives an impossible value.
  uploads: {
    add(name) {
      const n = kinds.uploads.get(name) + 1;
      if (n === 0) return -1;
      fs.mkdirSync(inFolder('uploads'), { recursive: true });
      fs.writeFileSync(inFolder(`uploads/${n}`), uploadOf(n));
      fs.rmSync(inFolder(`uploads/${n - 3}`), { force: true });
      return rows.add(name);
    },
    get(name) {
      const n = rows.get(name);
      const has = one => one < 1 || textAt(`uploads/${one}`) === uploadOf(one);
      return has(n) && has(n - 1) && textAt(`uploads/${n - 3}`) === '' ? n : -1;
    },
  },
};

let isHung = false;
const routes = {
  health() {
    if (process.env.IS_UNREADY) throw new Error('no connection to the mail server');
    return 'up';
  },
  add: name => (kinds[name] ?? rows).add(name),
  get: name => (kinds[name] ?? rows).get(name),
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
    return new AsyncFunction('db', 'fs', code)(db, fs);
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

if (process.env.CRASH_MS) setTimeout(() => process.exit(4), Number(process.env.CRASH_MS));

if (ON_TERM)
  process.on('SIGTERM', async () => {
    if (ON_TERM === 'ignore') return;
    await pause(300);
    routes.add('stops');
    server.close();
    process.exit();
  });
