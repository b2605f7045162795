// Samples of a library's backups and checkpoints: written with any build since 0.4, read with any.

import type * as library from '../../../src/library/entry/index.ts';
import { freePorts } from '../process-ports.ts';
import { until } from '../process-wait.ts';
import { Ledger } from './library-data.ts';

type Library = typeof library;
type Node = library.KontikiNode<Ledger>;

const SCHEDULE = 'yearly report';

/** Leaves a paused schedule whose history has a failed manual run and its retry. */
export async function writeSchedule(node: Node): Promise<void> {
  node.schedule(SCHEDULE, { cron: '0 3 1 1 *', retries: 1 }, ({ attempt }) => {
    if (attempt === 1) throw new Error('the first attempt fails');
  });
  const { schedules } = node;
  await until('the schedule is defined', async () => (await schedules.list()).length === 1);
  await schedules.runNow(SCHEDULE);
  await until('the run is retried', async () => (await schedules.history(SCHEDULE)).length === 2);
  await schedules.pause(SCHEDULE);
}

/** The state that a backup keeps, as JSON values. */
export async function readState(node: Node): Promise<object> {
  const state = {
    ledger: await node.read(ledger => ledger.kept),
    map: await node.map('settings').entries(),
    schedules: (await node.schedules.list()).map(({ name, isPaused }) => ({ name, isPaused })),
    history: await node.schedules.history(SCHEDULE),
  };
  return JSON.parse(JSON.stringify(state));
}

/** A single instance that starts from the directory, and saves a checkpoint there when it closes. */
export async function startInstance(build: Library, directory: string): Promise<Node> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  return build.createNode({
    cluster: 'sample',
    instances: [address],
    address,
    anyReplicaCount: true,
    machine: new Ledger(),
    transport: build.tcpTransport(),
    checkpoint: { store: build.backupDirectory(directory) },
  });
}
