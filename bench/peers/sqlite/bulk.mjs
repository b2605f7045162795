// One node with sqliteDatabase() and the default settings, for large and slow statements.

import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { createNode, fileStorage, tcpTransport } from '../../../dist/node/index.js';
import { database, sqliteDatabase } from '../../../dist/sqlite/index.js';

export async function open({ id, peers, directory }) {
  const machine = sqliteDatabase();
  const node = await createNode({
    id,
    peers,
    machine,
    storage: fileStorage(directory),
    transport: tcpTransport(),
    logger: { warn() {} },
  });
  const db = database(node);
  const cell = new Int32Array(new SharedArrayBuffer(4));
  machine.database.storage.writer.native.function('block', ms => Atomics.wait(cell, 0, 0, ms));
  let isWriting = false;
  let writes = null;

  /** Resolves to the longest time between two writes. */
  async function write() {
    let last = performance.now();
    let longestMs = 0;
    for (let isLast = false; !isLast; await pause(50)) {
      const isOver = !isWriting;
      if (!(await db.run('INSERT INTO visits VALUES (?)', id).catch(() => null))) continue;
      longestMs = Math.max(longestMs, performance.now() - last);
      [last, isLast] = [performance.now(), isOver];
    }
    return longestMs;
  }

  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    exec: sql => db.exec(sql),
    runWithHold: sql => db.transaction(tx => tx.run(sql), { holdMs: 600_000 }),
    /** Each number gives another text, with 100 to 999 rows of ten values. */
    insertBatch(number) {
      const rows = Array.from({ length: 100 + ((number * 617) % 900) }, (_, i) => [
        i,
        number,
        'view',
        3,
        'web',
        5,
        6,
        'eu',
        8,
        9,
      ]);
      const marks = rows.map(() => '(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)');
      return db.run(`REPLACE INTO events AS batch${number} VALUES ${marks}`, ...rows.flat());
    },
    beginWrites() {
      isWriting = true;
      writes = write();
    },
    endWrites() {
      isWriting = false;
      return writes;
    },
    peakMb: () =>
      (1024 * /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) / 1e6,
  };
}
