// One node of any build, with a counter in memory or with sqliteMachine(). It times the slices of the comparison of states.

import { BALANCE, loadsFor, SCHEMA, transfer } from './bank.mjs';

export async function open({ id, peers, directory, library, sqlite }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const machine = sqlite ? await bank(sqlite) : counter();
  const slicesMs = timeSlices(machine[Symbol.for('kontiki.scanner')]);
  const node = await createNode({
    id,
    peers,
    machine,
    storage: fileStorage(directory),
    transport: tcpTransport(),
  });
  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    ...loadsFor(
      command => node.propose({ type: 'transfer', ...command }),
      ({ source }) => node.read(({ db }) => db.prepare(BALANCE).get(source)),
    ),
    /** The processor times since the last call. */
    slicesMs: () => slicesMs.splice(0),
    cpuMs: () => totalMs(process.cpuUsage()),
  };
}

async function bank(module) {
  const { sqliteMachine } = await import(module);
  return sqliteMachine({ migrations: [SCHEMA], commands: { transfer } });
}

function counter() {
  let total = 0;
  return {
    apply: ({ amount }) => (total += amount),
    snapshot: () => total,
    restore: saved => void (total = saved),
  };
}

function timeSlices(scanner) {
  const times = [];
  if (scanner === undefined) return times;
  const { scan } = scanner;
  scanner.scan = (...parameters) => {
    const before = process.threadCpuUsage();
    const slice = scan(...parameters);
    times.push(totalMs(process.threadCpuUsage(before)));
    return slice;
  };
  return times;
}

function totalMs({ user, system }) {
  return (user + system) / 1000;
}
