// The server, which stops at one step of a conversion and says so: a test waits for that, and kills it there.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { ZERO_POSITION } from '../../../src/etcd/kv/backend/backend.ts';
import type { Changes } from '../../../src/etcd/kv/lmdb/blobs.ts';
import { LmdbEnvironment } from '../../../src/etcd/kv/lmdb/environment.ts';
import { Format1 } from '../../../src/etcd/kv/lmdb/native/format-1.ts';

/** Large databases are written in many transactions, and so are the small ones of samples here. */
const TRANSACTION_RECORDS = 24;

const stopAt = Number(process.env['STOP_AT']);
let steps = 0;
let isConverting = false;

function step(): void {
  if (!isConverting || steps++ !== stopAt) return;
  fs.writeSync(2, `stops at step ${stopAt}\n`);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}

class Part implements Changes {
  readonly #all: Format1;
  #left = TRANSACTION_RECORDS;

  constructor(all: Format1) {
    this.#all = all;
  }

  /** There are more records. */
  get isFull(): boolean {
    return this.#left < 0;
  }

  get table() {
    return this.#all.table;
  }

  get key() {
    return this.#all.key;
  }

  get value() {
    return this.#all.value;
  }

  next(): boolean {
    return this.#left-- > 0 && this.#all.next();
  }
}

const { fill, sync, release } = LmdbEnvironment.prototype;
LmdbEnvironment.prototype.fill = async function (changes, at) {
  if (!(changes instanceof Format1)) return fill.call(this, changes, at);
  isConverting = true;
  for (let part = new Part(changes); ; part = new Part(changes)) {
    step();
    await fill.call(this, part, ZERO_POSITION);
    if (!part.isFull) break;
  }
  step();
  await fill.call(this, changes, at);
};
LmdbEnvironment.prototype.sync = async function () {
  step();
  await sync.call(this);
  step();
};
LmdbEnvironment.prototype.release = function () {
  step();
  return release.call(this);
};

const { rename } = fs.promises;
fs.promises.rename = async (from, to) => {
  step();
  await rename(from, to);
  step();
};
const { rmSync } = fs;
fs.rmSync = (path, options) => {
  step();
  rmSync(path, options);
  if (!String(path).endsWith('state-1')) return;
  step();
  if (isConverting) fs.writeSync(2, `converted in ${steps} steps\n`);
  isConverting = false;
};
syncBuiltinESMExports();

await import('../../../src/cli/main.ts');
