// Compiles the native part of the package `sqlite3`, whose install script would download it from another host than the
// registry. One unoptimized unit of C++ takes half the time of node-gyp.

import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** Those of the package's own build. */
const SQLITE_OPTIONS = ['FTS3', 'FTS4', 'FTS5', 'RTREE', 'DBSTAT_VTAB', 'MATH_FUNCTIONS'];

export async function compileSqlite3(packages: string): Promise<void> {
  const root = join(packages, 'node_modules/sqlite3');
  const cwd = join(root, 'build');
  const run = (program: string, ...values: string[]) =>
    promisify(execFile)(program, values, { cwd });
  mkdirSync(cwd);
  const archive = readdirSync(join(root, 'deps')).find(name => name.endsWith('.tar.gz'))!;
  await run('tar', '-xzf', join(root, 'deps', archive), '--strip-components=1');
  const sources = readdirSync(join(root, 'src')).filter(name => name.endsWith('.cc'));
  writeFileSync(join(cwd, 'all.cc'), sources.map(name => `#include "../src/${name}"\n`).join(''));
  const headers = [
    '.',
    join(dirname(process.execPath), '../include/node'),
    join(packages, 'node_modules/node-addon-api'),
  ];
  const defines = ['NAPI_DISABLE_CPP_EXCEPTIONS', 'NODE_GYP_MODULE_NAME=node_sqlite3'];
  const compile = ['-c', '-fPIC', '-w', '-fvisibility=hidden'];
  await Promise.all([
    run('cc', ...compile, ...SQLITE_OPTIONS.map(name => `-DSQLITE_ENABLE_${name}`), 'sqlite3.c'),
    run(
      'c++',
      ...compile,
      '-std=c++17',
      ...headers.map(path => `-I${path}`),
      ...defines.map(name => `-D${name}`),
      'all.cc',
    ),
  ]);
  const lookup = process.platform === 'darwin' ? ['-undefined', 'dynamic_lookup'] : [];
  await run('c++', '-shared', ...lookup, 'all.o', 'sqlite3.o', '-o', 'node_sqlite3.node');
}
