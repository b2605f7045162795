// The application of the differential test. It evaluates expressions with one driver, and prints their outcomes.

/** Its file `steps.json` has the list of expressions. */
export function runnerWith(connect: string): string {
  return `
  import { readFileSync, writeFileSync } from 'node:fs';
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
      const { constructor, name, message, code, errno, sql } = value;
      // sqlite3 has a plain Error where Kontiki has a LibsqlError.
      if (errno !== undefined) return { message, code, errno, sql };
      return { class: constructor.name, name, message, ...fieldsOf(value) };
    }
    if (Array.isArray(value)) return value.map(plain);
    if (value?.dataValues) return plain(value.dataValues);
    const isRecord = Object.prototype.toString.call(value) === '[object Object]';
    return isRecord ? fieldsOf(value) : value;
  }
  const outcomes = [];
  const format = { customInspect: false, depth: 9, breakLength: Infinity, compact: true, sorted: true, maxArrayLength: null, maxStringLength: null };
  for (const step of JSON.parse(readFileSync('steps.json', 'utf8'))) {
    const outcome = await (async () => eval(step))().catch(thrown => ({ thrown }));
    outcomes.push(inspect(plain(outcome), format));
  }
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

/** Kontiki's drivers take a node. With the variable ON_FILE, the real drivers take a file. */
const NODE = `
  import { devCluster } from 'kontiki';
  import * as kontiki from 'kontiki/sqlite';
  const node = process.env.ON_FILE ? null : await devCluster(1, { machine: () => kontiki.sqliteDatabase() });`;

export const SQLITE3_DRIVER = `${NODE}
  import sqlite3 from 'sqlite3';
  const db = new (node ? kontiki.sqlite3Driver(node) : sqlite3).Database('app.db');
  ${CALLBACKS}
  if (!node) await exec('PRAGMA foreign_keys = ON');`;

export const SEQUELIZE = `${NODE}
  import { DataTypes as T, Op, Sequelize } from 'sequelize';
  const dialectModule = node ? kontiki.sqlite3Driver(node) : undefined;
  const db = new Sequelize({ dialect: 'sqlite', dialectModule, storage: 'app.db', logging: false, retry: { max: 0 } });
  const options = { timestamps: false, freezeTableName: true };
  const Users = db.define('users', { name: T.TEXT, cents: T.INTEGER, data: T.BLOB }, options);
  const Posts = db.define('posts', { author: T.INTEGER, score: T.DOUBLE }, options);
  const sql = (text, values = []) => {
    let position = 0;
    return db.query(text.replaceAll('?', () => '$' + ++position), { bind: values }).then(([rows]) => rows);
  };`;

export const KNEX = `${NODE}
  import knex from 'knex';
  import SqliteClient from 'knex/lib/dialects/sqlite3/index.js';
  const client = node ? kontiki.knexClient(node, SqliteClient) : 'sqlite3';
  const db = knex({ client, connection: { filename: 'app.db' }, useNullAsDefault: true });
  const sql = (text, values = []) => db.raw(text, values);
  if (!node) await sql('PRAGMA foreign_keys = ON');`;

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
