// Locks and jobs in clusters of the last release and today's, over real links.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

type Release = typeof present;
type Node = Pick<
  Awaited<ReturnType<Release['createNode']>>,
  'lock' | 'schedules' | 'close' | 'ready' | 'clusterFormat'
>;

const JOBS = 12;
const WAIT_MS = 60_000;

/** The running nodes of a cluster, and the work that they have done. */
class Service {
  readonly nodes = new Map<number, Node>();
  readonly #done = new Set<string>();
  #token = 0;
  #rounds = 0;

  constructor() {
    onTestFinished(async () => {
      await Promise.all([...this.nodes.values()].map(node => node.close()));
    });
  }

  async replace(id: number, open: () => Promise<Node>): Promise<void> {
    await this.nodes.get(id)?.close();
    const node = await open();
    this.nodes.set(id, node);
    node.schedules.handle('job', run => void this.#done.add(run.id));
    await node.ready;
  }

  /** Each node takes a lock, is refused a held one, adds jobs, and sees them end. */
  async work(): Promise<void> {
    const nodes = [...this.nodes.values()];
    for (const [i, node] of nodes.entries()) {
      const lock = await node.lock('till');
      expect(lock.token).toBeGreaterThan(this.#token);
      this.#token = lock.token;
      const refused = retried(() => nodes.at(i - 1)!.lock('till', { waitMs: 0 }));
      await expect(refused).rejects.toMatchObject({ code: 'LOCK_HELD' });
      await lock.release();
    }
    const at = new Date(Date.now() + 200);
    const ids = Array.from({ length: JOBS }, (_, i) => `job-${this.#rounds}-${i}`);
    this.#rounds += 1;
    const add = (id: string, i: number) =>
      retried(() => nodes[i % nodes.length]!.schedules.upsert(id, { handler: 'job', at }));
    await Promise.all(ids.map(add));
    await until('the jobs have run', () => ids.every(id => this.#done.has(id)), WAIT_MS);
    for (const node of nodes) {
      const isEmpty = async () => (await retried(() => node.schedules.list())).length === 0;
      await until('the jobs are removed', isEmpty, WAIT_MS);
    }
  }

  async hasFormat(format: number): Promise<void> {
    const has = () => [...this.nodes.values()].every(node => node.clusterFormat === format);
    await until(`the cluster has format ${format}`, has, WAIT_MS);
  }
}

/** A busy machine may cause an election at any time. */
async function retried<T>(call: () => Promise<T>, tries = 10): Promise<T> {
  try {
    return await call();
  } catch (error) {
    const isTransient = /^(LEADER_CHANGED|NO_LEADER|TIMEOUT)$/.test(
      (error as { code: string }).code,
    );
    if (!isTransient || tries === 1) throw error;
    return retried(call, tries - 1);
  }
}

const addresses = async (count: number) =>
  (await freePorts(count)).map(port => `127.0.0.1:${port}`);

describe.skipIf(!hasHistory())('the last release and today', { timeout: 240_000 }, () => {
  let older: Release;

  beforeAll(async () => {
    const file = await buildReleased(LAST_RELEASE, 'node/index');
    older = await import(/* @vite-ignore */ pathToFileURL(file).href);
  }, 120_000);

  test('nodes with disks run locks and jobs together, roll back, and finish the upgrade', async () => {
    const directory = testDirectory();
    const peers = Object.fromEntries((await addresses(3)).map((address, i) => [i + 1, address]));
    const service = new Service();
    const start = (id: number, release: Release) =>
      service.replace(id, () =>
        release.createNode({
          id,
          peers,
          storage: release.fileStorage(join(directory, `node-${id}`)),
          transport: release.tcpTransport(),
        }),
      );
    await Promise.all([1, 2, 3].map(id => start(id, older)));
    for (const release of [present, older]) {
      for (const id of [1, 2]) {
        await start(id, release);
        await service.work();
      }
      await service.hasFormat(FORMATS_MIN);
    }
    for (const id of [1, 2, 3]) await start(id, present);
    await service.hasFormat(WIRE_VERSION);
    await service.work();
  });

  test('instances do the same with learners, and an older client still works after the upgrade', async () => {
    const instances = await addresses(5);
    const service = new Service();
    const start = (id: number, release: Release) =>
      service.replace(id, () =>
        release.createNode({
          instances,
          ...(id < instances.length ? { address: instances[id]!, voters: 3 } : { role: 'client' }),
          transport: release.tcpTransport(),
        }),
      );
    const ids = [...instances.keys()];
    await Promise.all(ids.map(id => start(id, older)));
    await start(5, older);
    await start(6, present);
    for (const release of [present, older]) {
      for (const id of [0, 4]) await start(id, release);
      await service.work();
      await service.hasFormat(FORMATS_MIN);
    }
    for (const id of ids) await start(id, present);
    await service.hasFormat(WIRE_VERSION);
    await service.work();
  });
});
