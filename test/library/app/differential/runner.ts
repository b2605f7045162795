// The application of the differential test. It evaluates expressions with one driver, and prints their outcomes.

/** Its file `steps.json` has two lists of expressions. The first runs during its start, and the second in a request. */
export function runnerWith(connect: string): string {
  return `
  import { once } from 'node:events';
  import { readFileSync, writeFileSync } from 'node:fs';
  import { createServer } from 'node:http';
  import { inspect } from 'node:util';
  ${connect}
  async function store(value) {
    const names = ['text', 'integer', 'real', 'blob'];
    await sql('CREATE TABLE IF NOT EXISTS cells (id INTEGER PRIMARY KEY, ' + names.map(name => name + ' ' + name) + ')');
    await sql('REPLACE INTO cells VALUES (1, ?, ?, ?, ?)', names.map(() => value));
    const types = names.map(name => 'typeof(' + name + ')').join(" || ' ' || ");
    return sql('SELECT ' + types + ' AS types, hex(text) AS hex, real, blob, 1999 / blob AS share FROM cells');
  }
  const fieldsOf = value => Object.fromEntries(Object.entries(value).map(([name, one]) => [name, plain(one)]));
  function plain(value) {
    if (value instanceof Error) {
      const { constructor, name, message } = value;
      return { class: constructor.name, name, message, ...fieldsOf(value) };
    }
    if (Array.isArray(value)) return value.map(plain);
    if (value?.dataValues) return plain(value.dataValues);
    const isRecord = Object.prototype.toString.call(value) === '[object Object]';
    return isRecord ? fieldsOf(value) : value;
  }
  const outcomes = [];
  const format = { customInspect: false, depth: 9, breakLength: Infinity, compact: true, sorted: true, maxArrayLength: null, maxStringLength: null };
  async function evaluate(steps) {
    for (const step of steps) {
      const outcome = await (async () => eval(step))().catch(thrown => ({ thrown }));
      outcomes.push(inspect(plain(outcome), format));
    }
  }
  const [atStart, inRequest] = JSON.parse(readFileSync('steps.json', 'utf8'));
  await evaluate(atStart);
  const server = createServer((_, response) => evaluate(inRequest).then(() => response.end()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await fetch('http://127.0.0.1:' + server.address().port, { method: 'POST' });
  writeFileSync('outcomes.json', JSON.stringify(outcomes));
  process.exit();`;
}

const CALLBACKS = `
  const call = (on, method, ...values) => new Promise((done, failed) =>
    on[method](...values, function (error, result) {
      if (error) failed(error);
      else done(method === 'run' ? { lastID: this.lastID, changes: this.changes } : result);
    }));
  const [run, get, all, exec] = ['run', 'get', 'all', 'exec'].map(method => (...values) => call(db, method, ...values));
  const each = (...values) => new Promise((done, failed) => {
    const rows = [];
    db.each(...values, (error, row) => (error ? failed(error) : rows.push(row)), (_, count) => done({ rows, count }));
  });
  // sqlite3 may report a row's error after the end. exec() waits for that.
  const eachCalls = async text => {
    const rows = [];
    const end = await new Promise(done => db.each(text, (...values) => rows.push(values), (...values) => done(values)));
    await exec('SELECT 1');
    return { rows, end };
  };
  const sql = (text, values = []) => all(text, values);`;

export const SQLITE3 = `
  import sqlite3 from 'sqlite3';
  const db = new sqlite3.Database('app.db');
  ${CALLBACKS}`;

export const SEQUELIZE = `
  import { DataTypes as T, Op, Sequelize } from 'sequelize';
  const db = new Sequelize({ dialect: 'sqlite', storage: 'app.db', logging: false, retry: { max: 0 } });
  const options = { timestamps: false, freezeTableName: true };
  const Users = db.define('users', { name: T.TEXT, cents: T.INTEGER, data: T.BLOB }, options);
  const Posts = db.define('posts', { author: T.INTEGER, score: T.DOUBLE }, options);
  const sql = (text, values = []) => {
    let position = 0;
    return db.query(text.replaceAll('?', () => '$' + ++position), { bind: values }).then(([rows]) => rows);
  };`;

export const knexWith = (client: string): string => `
  import knex from 'knex';
  const open = options => knex({ client: '${client}', connection: { filename: 'app.db', options }, useNullAsDefault: true });
  const db = open();
  const sql = (text, values = []) => db.raw(text, values);`;

/** The other drivers take a node. With the variable ON_FILE, their models take a file. */
const NODE = `
  import { devCluster } from 'kontiki';
  import * as kontiki from 'kontiki/sqlite';
  const node = process.env.ON_FILE ? null : await devCluster(1, { machine: () => kontiki.sqliteDatabase() });`;

export const SQLITE3_DRIVER = `${NODE}
  import sqlite3 from 'sqlite3';
  const db = new (node ? kontiki.sqlite3Driver(node) : sqlite3).Database('app.db');
  ${CALLBACKS}`;

export const LIBSQL_CLIENT = `${NODE}
  import { createClient } from '@libsql/client';
  const db = node ? kontiki.libsqlClient(node) : createClient({ url: 'file:app.db' });
  const sql = async (text, args = []) => (await db.execute({ sql: text, args })).rows;`;

export const PRISMA_ADAPTER = `${NODE}
  import { PrismaLibSql } from '@prisma/adapter-libsql';
  const db = await (node ? kontiki.prismaAdapter(node) : new PrismaLibSql({ url: 'file:app.db' })).connect();
  const sql = async (text, values = []) => {
    const argTypes = values.map(([scalarType]) => ({ scalarType, arity: 'scalar' }));
    return (await db.queryRaw({ sql: text, args: values.map(([, value]) => value), argTypes })).rows;
  };`;
