// A service of 0.3 or later is updated to today's build and rolled back, one member at a time, and then updated
// for good.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { supports } from '../../../src/core/members/features.ts';
import { WIRE_VERSION } from '../../../src/core/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { sampledInCi } from '../../support/proof.ts';
import { buildReleased, isRolledBackInCi, type Released } from '../../support/released.ts';

type Release = typeof present;
type Node = present.KontikiNode<Counter>;
type Extra = { readonly finishUpgrade?: boolean };
type Start = (release: Release, i: number, extra: Extra) => Promise<Node>;

class Counter {
  value = 0;
  apply = (step: number) => (this.value += step);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

const TIMING = { heartbeatMs: 50, electionMs: 500, snapshotCount: 20 };

/** Longer than the leader waits after a removal before it finishes an upgrade. */
const WOULD_FINISH_MS = 7000;

async function load(commit: Released): Promise<Release> {
  return import(/* @vite-ignore */ pathToFileURL(await buildReleased(commit, 'node/index')).href);
}

const older = await load('02e9781');

class Service {
  readonly nodes: Node[];
  readonly start: Start;
  #count = 0;
  #token = 0;

  private constructor(nodes: Node[], start: Start) {
    this.nodes = nodes;
    this.start = start;
  }

  /** A cluster of `release`, unless `start` chooses the release itself. */
  static async of(size: number, start: Start, release = older): Promise<Service> {
    const nodes = await Promise.all(Array.from({ length: size }, (_, i) => start(release, i, {})));
    await Promise.all(nodes.map(node => node.ready));
    nodes[0]!.schedule('nightly', { cron: '0 3 1 1 *' }, () => {});
    await expect.poll(() => nodes[0]!.schedules.list(), { timeout: 10_000 }).toHaveLength(1);
    return new Service(nodes, start);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(node => node.kill()));
  }

  async updateRollBackAndFinish(
    release: Release,
    format: number,
    hasStandbys = false,
  ): Promise<void> {
    const all = [...this.nodes.keys()];
    // The nodes of 0.3 have no `clusterFormat`.
    const formats = () => [...new Set(this.nodes.flatMap(node => node.clusterFormat ?? []))];
    await this.#deploy(present, all.slice(0, 2), { finishUpgrade: false });
    await this.#deploy(release, all.slice(0, 2));
    await this.#deploy(present, all, { finishUpgrade: false });
    if (format < WIRE_VERSION) await pause(WOULD_FINISH_MS);
    expect(formats()).toEqual([format]);
    await this.#deploy(release, all);
    await this.#deploy(present, all.slice(0, -1));
    // The old replica leaves the lease to a new one, and becomes its standby.
    if (hasStandbys) await this.#deploy(release, all.slice(-1));
    expect(formats()).toEqual([format]);
    await this.#deploy(present, all.slice(-1));
    await expect.poll(formats, { timeout: 120_000 }).toEqual([WIRE_VERSION]);
    await this.useEveryFeature();
  }

  async useEveryFeature(): Promise<void> {
    for (const node of this.nodes) {
      const lock = await node.lock('l');
      expect(lock.token).toBeGreaterThan(this.#token);
      this.#token = lock.token;
      expect((await node.map('m').get('count')) ?? 0).toBe(this.#count);
      await using session = await node.session();
      expect(await session.propose(1)).toBe(++this.#count);
      await node.map('m').set('count', this.#count);
      expect(await node.schedules.list()).toMatchObject([{ name: 'nightly' }]);
      await lock.release();
    }
  }

  /** Restarts these nodes in the release. After each restart, all nodes use every feature. */
  async #deploy(release: Release, which: readonly number[], extra: Extra = {}): Promise<void> {
    for (const i of which) {
      await this.nodes[i]!.close();
      this.nodes[i] = await this.start(release, i, extra);
      await this.nodes[i]!.ready;
      await this.useEveryFeature();
    }
  }
}

const FORMATS = [
  ['02e9781', 4],
  ['de3bbbd', 5],
  ['2d14de7', 6],
  ['949c39d', 7],
  ['be93170', 8],
  ['30784ae', 9],
  ['f36a7b3', 10],
  ['346d8cb', 11],
  ['81c0256', 12],
] as const;

describe.each(sampledInCi(FORMATS, ([commit, format]) => isRolledBackInCi(commit, format)))(
  'from %s',
  { timeout: 600_000 },
  async (commit, format) => {
    const release = await load(commit);

    test('nodes with fixed ids keep their state', async () => {
      await using service = await Service.of(3, await nodeStarter(), release);
      await service.updateRollBackAndFinish(release, format);
      if (format === WIRE_VERSION) return;
      await service.nodes[0]!.close();
      await expect(service.start(release, 0, {})).rejects.toMatchObject({
        code: 'STORAGE_VERSION',
      });
    });

    test('seven instances, guests among them, keep their state', async () => {
      await using service = await Service.of(7, await instanceStarter(7), release);
      await service.updateRollBackAndFinish(release, format);
    });

    // Not runIf(), because a skipped test fails the proof.
    if (supports(format, 'storeJournal'))
      test('replicas that share only a store keep serving', async () => {
        await using service = await Service.of(2, await standbyStarter(2), release);
        await service.updateRollBackAndFinish(release, format, true);
      });

    test(`a mix of releases bootstraps in format ${format}`, async () => {
      const start = await instanceStarter(3);
      const mixed: Start = (_, i, extra) => start(i === 2 ? release : present, i, extra);
      await using service = await Service.of(3, mixed);
      await service.useEveryFeature();
      expect(service.nodes[0]!.clusterFormat).toBe(format);
    });
  },
);

test('instances of 0.3 are refused after the upgrade, and start no cluster of their own', {
  timeout: 120_000,
}, async () => {
  const addresses = (await freePorts(6)).map(port => `127.0.0.1:${port}`);
  const errors: string[] = [];
  const logger = { error: (text: string) => void errors.push(text) };
  let listed = addresses.slice(0, 3);
  const start = (release: Release, i: number, instances: () => string[]) =>
    release.createNode({
      ...TIMING,
      logger,
      instances,
      address: addresses[i]!,
      machine: new Counter(),
      transport: release.tcpTransport(),
    });
  await using service = await Service.of(3, (_, i) => start(present, i, () => listed));
  listed = addresses;
  // Their list lacks the running cluster, so only its probes can keep them from a bootstrap.
  const late = await Promise.all([3, 4, 5].map(i => start(older, i, () => addresses.slice(3))));
  onTestFinished(async () => void (await Promise.all(late.map(node => node.kill()))));
  await until('all three are reported', () => errors.length >= 3);
  await pause(2 * WOULD_FINISH_MS);
  expect(late.map(node => node.health().isReady)).toEqual([false, false, false]);
  expect(errors).toEqual(
    late.map(() => expect.stringContaining(`can't read cluster format ${WIRE_VERSION}`)),
  );
  await service.useEveryFeature();
  expect(service.nodes[0]!.members.list()).toHaveLength(3);
});

async function nodeStarter(): Promise<Start> {
  const directory = temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  return (release, i, extra) =>
    release.createNode({
      ...TIMING,
      ...extra,
      id: i + 1,
      peers,
      machine: new Counter(),
      storage: release.fileStorage(join(directory, `node-${i}`)),
      transport: release.tcpTransport(),
    });
}

async function instanceStarter(size: number): Promise<Start> {
  const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  return (release, i, extra) =>
    release.createNode({
      ...TIMING,
      ...extra,
      instances: addresses,
      address: addresses[i]!,
      machine: new Counter(),
      transport: release.tcpTransport(),
    });
}

/** Each replica lists only itself, so all but the holder of the lease are standbys. */
async function standbyStarter(size: number): Promise<Start> {
  const store = temporaryDirectory();
  onTestFinished(() => removeDirectory(store));
  const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  return (release, i, extra) =>
    release.createNode({
      ...TIMING,
      ...extra,
      instances: [addresses[i]!],
      address: addresses[i]!,
      anyReplicaCount: true,
      checkpoint: { store: release.backupDirectory(store), requireLease: true },
      machine: new Counter(),
      transport: release.tcpTransport(),
    });
}
