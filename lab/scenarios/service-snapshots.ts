// Part 3B: the key/value service with snapshots (§7), a bounded log and bounded memory.

import { DISTANT } from '../cluster/network.ts';
import type { ServiceLab } from '../cluster/service-lab.ts';
import { type ServiceScenario, SLOW_DISKS } from './scenario.ts';
import {
  appendUnanswered,
  expectCompaction,
  HOSTILE_DISKS,
  load,
  manyClients,
  replaceEntry,
  SNAPSHOT_EVERY,
  writeLatency,
} from './service-load.ts';
import { unusualStrings } from './service-strings.ts';

const SNAPSHOT_BYTES_MAX = 600;
/** More than a log may keep. */
const WRITES = 6 * SNAPSHOT_EVERY;
/** Less than a number takes. */
const GROWTH_BYTES_MAX = 6;
/** A follower has applied a committed entry after this long. */
const APPLY_MS = 300;
/** Longer than a request may wait. */
const IDLE_MS = 2500;

/** Appends to one key until each connected server has discarded the entries before. */
async function passSnapshots(lab: ServiceLab, key: string): Promise<void> {
  await lab.run(async client => {
    for (let n = 0; n < WRITES; n++) await client.append(key, `${n};`);
  }, lab.connect(lab.connected[0]));
  await expectCompaction(lab);
}

async function restartFromSnapshots(lab: ServiceLab): Promise<void> {
  await passSnapshots(lab, 'other');
  await lab.restart(...lab.ids);
}

/** Makes one of three servers the leader, by leaving it the only connected server with the newest entry. */
async function promote(lab: ServiceLab, id: number): Promise<void> {
  const [first, second] = lab.others(id) as [number, number];
  lab.network.heal();
  lab.isolate(first);
  await lab.run(client => client.append('promoted', `${lab.nowMs};`), lab.connect(id));
  lab.isolate(second);
  lab.reconnect(first);
  await lab.leader();
}

/** All servers restart from their snapshots, and later from snapshots of the restored state. */
async function restartAll(lab: ServiceLab): Promise<void> {
  const keys = ['a', 'b', 'c'];
  for (const [round, key] of keys.entries()) {
    await passSnapshots(lab, key);
    await lab.restart(...lab.ids);
    await lab.run(async client => {
      for (const written of keys.slice(0, round + 1)) await client.get(written);
    });
  }
}

/** A server misses writes that the others compact. It is then needed for the majority, and answers as the leader. */
async function catchUpBySnapshot(lab: ServiceLab): Promise<void> {
  await lab.run(client => client.put('first', 'first;'));
  await lab.sleep(lab.allowed(APPLY_MS));
  const behind = lab.others()[0]!;
  lab.isolate(behind);
  await lab.run(client => client.put('first', 'replaced;'), lab.connect(lab.connected[0]));
  await passSnapshots(lab, 'missed');
  await promote(lab, behind);
  if (lab.server(behind).snapshotsInstalled === 0) lab.fail('snapshotNotUsed');
  await lab.run(async client => {
    for (const key of ['first', 'missed', 'promoted']) await client.get(key);
  }, lab.connect(behind));
}

/** A retry reaches servers that know the first attempt only from their own snapshots. */
async function retryAfterRestart(lab: ServiceLab): Promise<void> {
  await appendUnanswered(lab, lab.connect(), 'a;', () => restartFromSnapshots(lab));
}

function stringsInSnapshots(lab: ServiceLab): Promise<void> {
  return unusualStrings(lab, () => restartFromSnapshots(lab));
}

function clientsInSnapshots(lab: ServiceLab): Promise<void> {
  return manyClients(lab, 140, () => restartFromSnapshots(lab));
}

/** A request waits at a deposed leader, which then gets a snapshot. That covers the request's index without holding it. */
async function snapshotSkipsRequest(lab: ServiceLab): Promise<void> {
  for (const kind of ['append', 'put', 'get'] as const) {
    const client = lab.connect();
    await lab.run(() => client.get('list'), client);
    const script = () => client[kind]('list', `${kind}.waiting;`);
    await replaceEntry(lab, client, script, async successor => {
      await passSnapshots(lab, 'other');
      await lab.run(other => other.append('list', `${kind}.newest;`), lab.connect(successor));
    });
  }
}

/** A retry reaches a leader that knows the first attempt only from the snapshot of another server. */
async function retryAfterCatchUp(lab: ServiceLab): Promise<void> {
  const client = lab.connect();
  await lab.run(() => client.append('list', 'a;'), client);
  const behind = lab.others(await lab.leader())[0]!;
  await lab.sleep(lab.allowed(APPLY_MS));
  lab.isolate(behind);
  await appendUnanswered(lab, client, 'b;', async () => {
    await passSnapshots(lab, 'other');
    await promote(lab, behind);
  });
}

/** A small state has a small snapshot and takes little memory, however many commands led to it. */
async function smallSnapshot(lab: ServiceLab): Promise<void> {
  const client = lab.connect();
  const measure = async (from: number, to: number): Promise<ReadonlyMap<string, number>[]> => {
    await lab.run(async () => {
      for (let n = from; n < to; n += 2) {
        await client.put('counter', `${n};`);
        await client.get('counter');
      }
    }, client);
    await expectCompaction(lab);
    await lab.sleep(IDLE_MS);
    return lab.ids.map(id => lab.memoryOf(id));
  };
  const before = await measure(0, WRITES);
  const after = await measure(WRITES, 4 * WRITES);
  const largest = Math.max(...lab.servers.map(server => server.snapshotBytes));
  if (largest > SNAPSHOT_BYTES_MAX)
    lab.fail('snapshotTooLarge', { count: largest, limit: SNAPSHOT_BYTES_MAX });
  const count = 3 * WRITES;
  for (const id of lab.ids) {
    for (const [field, size] of after[id]!) {
      const bytes = size - (before[id]!.get(field) ?? 0);
      if (bytes > GROWTH_BYTES_MAX * count) lab.fail('memoryGrows', { field, bytes, count }, id);
    }
  }
}

const part = '3B';
const settings = { servers: 3, snapshotEvery: SNAPSHOT_EVERY };
const harsh = SLOW_DISKS;
const distant = { servers: 5, network: DISTANT, syncMs: 3 };

export const SERVICE_SNAPSHOTS: readonly ServiceScenario[] = [
  { part, name: 'write-latency-snapshots', run: writeLatency, settings, harsh: distant },
  { part, name: 'service-restarts', run: restartAll, settings, harsh },
  { part, name: 'catch-up-by-snapshot', run: catchUpBySnapshot, settings, harsh: HOSTILE_DISKS },
  { part, name: 'retry-after-restart', run: retryAfterRestart, settings, harsh },
  { part, name: 'retry-after-catch-up', run: retryAfterCatchUp, settings, harsh },
  { part, name: 'snapshot-skips-request', run: snapshotSkipsRequest, settings, harsh },
  { part, name: 'unusual-strings-snapshots', run: stringsInSnapshots, settings, harsh },
  { part, name: 'many-clients-snapshots', run: clientsInSnapshots, settings, harsh },
  { part, name: 'small-snapshot', run: smallSnapshot, settings, harsh: { ...harsh, servers: 5 } },
  load(1, 'snapshots', 'crashes'),
  load(24, 'snapshots', 'crashes'),
  load(6, 'snapshots', 'lossy'),
  load(6, 'snapshots', 'lossy', 'crashes'),
  load(6, 'snapshots', 'lossy', 'partitions', 'crashes'),
  load(12, 'snapshots', 'shared', 'lossy', 'partitions', 'crashes'),
];
