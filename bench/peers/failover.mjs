// One replica of bench/failover.ts. It makes about a hundred calls a second, and keeps the time of the longest.

import { setTimeout as pause } from 'node:timers/promises';
import { createNode, fileStorage, joinCluster, tcpTransport } from '../../dist/node/index.js';
import { database, sqliteDatabase, withMigrationLock } from '../../dist/sqlite/index.js';

const INSERT = 'INSERT INTO events VALUES (1)';

/** joinCluster() listens on the port that its peers dial, which a proxy on the same machine has taken. */
function openNode({ link, ...options }) {
  const logger = { warn() {} };
  if (link === undefined) return joinCluster({ name: 'failover', logger, ...options });
  const { dataDir, ...rest } = options;
  return createNode({
    ...rest,
    logger,
    storage: fileStorage(dataDir),
    transport: tcpTransport(link),
  });
}

export async function open(options) {
  const hasDisk = options.dataDir !== undefined;
  const machine = hasDisk && { machine: sqliteDatabase() };
  const node = await openNode({ ...options, ...machine });
  await node.ready;
  const db = hasDisk ? database(node) : node.map('counts');
  if (hasDisk) await db.run('CREATE TABLE IF NOT EXISTS events (n)');
  const calls = hasDisk
    ? [
        () => db.get('SELECT max(rowid) FROM events'),
        () => db.run(INSERT),
        () => db.transaction(tx => tx.run(INSERT)),
      ]
    : [() => db.get('all'), () => db.set(options.address, 1), () => db.set('all', 1)];
  const newWindow = () => ({ from: performance.now(), ms: 0, failed: 0 });
  let window = newWindow();
  const timed = async call => {
    const from = performance.now();
    await call().catch(() => window.failed++);
    window.ms = Math.max(window.ms, performance.now() - Math.max(from, window.from));
  };
  const running = [];
  const repeat = async (call, i) => {
    for (; ; await pause(50 * Math.random())) {
      running[i] = timed(call);
      await running[i];
    }
  };
  void calls.map(repeat);
  /** Resolves once the callback has written, and never lets it return. */
  const keepOpen = (begin, write) =>
    new Promise((written, failed) => {
      begin(scope => write(scope).then(() => new Promise(() => written()))).catch(failed);
    });
  return {
    role: () => (node.isLeader ? 'leader' : 'follower'),
    term: () => node.report().raft.currentTerm,
    isSettled(size) {
      const { raft, links } = node.report();
      const isUp = id =>
        id === raft.id || links.some(link => link.id === id && link.state === 'connected');
      return raft.config.voters.length === size && raft.config.voters.every(isUp);
    },
    transact: () =>
      keepOpen(
        run => db.transaction(run),
        tx => tx.run(INSERT),
      ),
    migrate: () =>
      keepOpen(
        run => withMigrationLock(node, run),
        client => client.execute(INSERT),
      ),
    close: () => node.close(),
    begin() {
      window = newWindow();
    },
    end: () => Promise.all(running).then(() => window),
  };
}
