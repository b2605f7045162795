// One node with sqliteMachine() and the default settings.

import { readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { createNode, fileStorage, tcpTransport } from '../../../dist/node/index.js';
import { sqliteMachine } from '../../../dist/sqlite/index.js';
import { BALANCE, loadsFor, runTransfers, SCHEMA, transfer } from './bank.mjs';

const FILE_BYTES = 50_000;

export async function open({ id, peers, directory }) {
  const store = (db, { text }) => void db.prepare('INSERT INTO files VALUES (?)').run(text);
  const node = await createNode({
    id,
    peers,
    rejoin: true,
    storage: fileStorage(directory),
    transport: tcpTransport(),
    machine: sqliteMachine({ migrations: [SCHEMA], commands: { transfer, store } }),
  });
  const send = command => node.propose({ type: 'transfer', ...command });
  const read = ({ source }) => node.read(({ db }) => db.prepare(BALANCE).get(source));
  const delays = monitorEventLoopDelay({ resolution: 5 });
  delays.enable();
  let anonymousMb = 0;
  setInterval(() => {
    const kb = /RssAnon:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1];
    anonymousMb = Math.max(anonymousMb, (1024 * kb) / 1e6);
  }, 100);
  let load = null;
  let isStopped = false;
  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    ...loadsFor(send, read),
    beginLoad(callers) {
      isStopped = false;
      load = runTransfers(send, callers, () => isStopped);
    },
    endLoad() {
      isStopped = true;
      return load;
    },
    async fill(bytes) {
      const text = 'x'.repeat(FILE_BYTES);
      let left = bytes / FILE_BYTES;
      const caller = async () => {
        while (left-- > 0) await node.propose({ type: 'store', text }, { timeoutMs: 60_000 });
      };
      await Promise.all(Array.from({ length: 8 }, caller));
    },
    /** Null until this node votes and answers a linearizable read. */
    lastTransfer: () =>
      node.report().raft.config.voters.includes(id)
        ? node
            .read(({ db }) => db.prepare('SELECT max(id) id FROM transfers').get())
            .catch(() => null)
        : null,
    /** The peaks since the last call. */
    usage() {
      const usage = {
        anonymousMb,
        pauseMs: delays.max / 1e6,
        term: node.report().raft.currentTerm,
      };
      anonymousMb = 0;
      delays.reset();
      return usage;
    },
    close: () => node.close(),
  };
}
