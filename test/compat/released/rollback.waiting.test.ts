// A service of the last release is updated to today's build and rolled back, one member at a time and under writes, and
// then updated for good.

import { describe, expect, onTestFinished, test } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { LAST_RELEASE } from '../../support/released.ts';
import {
  Counter,
  type Extra,
  instanceStarter,
  load,
  type Node,
  nodeStarter,
  type Release,
  type Start,
  TIMING,
} from './starters.ts';

/** Longer than the leader waits after a removal before it finishes an upgrade. */
const WOULD_FINISH_MS = 7000;

const older = await load(LAST_RELEASE);

class Service {
  readonly nodes: Node[];
  readonly start: Start;
  #count = 0;
  #token = 0;

  private constructor(nodes: Node[], start: Start) {
    this.nodes = nodes;
    this.start = start;
  }

  /** A cluster of the last release, unless `start` chooses the release itself. */
  static async of(size: number, start: Start): Promise<Service> {
    const nodes = await Promise.all(Array.from({ length: size }, (_, i) => start(older, i, {})));
    await Promise.all(nodes.map(node => node.ready));
    nodes[0]!.schedule('nightly', { cron: '0 3 1 1 *' }, () => {});
    await expect.poll(() => nodes[0]!.schedules.list(), { timeout: 10_000 }).toHaveLength(1);
    return new Service(nodes, start);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(node => node.kill()));
  }

  async updateRollBackAndFinish(hasStandbys = false): Promise<void> {
    const acknowledged: string[] = [];
    const writing = new AbortController();
    onTestFinished(() => writing.abort());
    const written = this.#write(acknowledged, writing.signal);
    const all = [...this.nodes.keys()];
    const formats = () => [...new Set(this.nodes.map(node => node.clusterFormat))];
    await this.#deploy(present, all.slice(0, 2), { finishUpgrade: false });
    await this.#deploy(older, all.slice(0, 2));
    await this.#deploy(present, all, { finishUpgrade: false });
    await pause(WOULD_FINISH_MS);
    expect(formats()).toEqual([FORMATS_MIN]);
    await this.#deploy(older, all);
    await this.#deploy(present, all.slice(0, -1));
    // The old replica leaves the lease to a new one, and becomes its standby.
    if (hasStandbys) await this.#deploy(older, all.slice(-1));
    expect(formats()).toEqual([FORMATS_MIN]);
    await this.#deploy(present, all.slice(-1));
    await expect.poll(formats, { timeout: 120_000 }).toEqual([WIRE_VERSION]);
    writing.abort();
    await written;
    await this.useEveryFeature();
    const stored = new Map(await this.nodes[0]!.map('writes').entries());
    expect(acknowledged.length).toBeGreaterThan(50);
    expect(acknowledged.filter(key => !stored.has(key))).toEqual([]);
  }

  /** Writes through each node in turn, also while it stops or starts. */
  async #write(acknowledged: string[], signal: AbortSignal): Promise<void> {
    for (let n = 0; !signal.aborted; n++) {
      try {
        await this.nodes[n % this.nodes.length]!.map('writes').set(`${n}`, n);
        acknowledged.push(`${n}`);
      } catch {
        // Only an acknowledged write has to be there.
      }
      await pause(50);
    }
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

describe('from the last release', { timeout: 600_000 }, () => {
  test('nodes with disks keep their state', async () => {
    await using service = await Service.of(3, await nodeStarter());
    await service.updateRollBackAndFinish();
    await service.nodes[0]!.close();
    await expect(service.start(older, 0, {})).rejects.toMatchObject({ code: 'STORAGE_VERSION' });
  });

  if (IS_PROOF)
    test('seven instances without a store keep their state', async () => {
      await using service = await Service.of(7, await instanceStarter(7));
      await service.updateRollBackAndFinish();
    });

  // In CI, instances.waiting.test.ts rolls such instances back.
  if (IS_PROOF)
    test('instances with a store keep their state', async () => {
      await using service = await Service.of(3, await instanceStarter(3, 'shared'));
      await service.updateRollBackAndFinish();
    });

  if (IS_PROOF)
    test('replicas that share only a store keep serving', async () => {
      await using service = await Service.of(2, await instanceStarter(2, 'isolated'));
      await service.updateRollBackAndFinish(true);
    });

  test('a mix of releases bootstraps in the format of the older', async () => {
    const start = await instanceStarter(3);
    const mixed: Start = (_, i, extra) => start(i === 2 ? older : present, i, extra);
    await using service = await Service.of(3, mixed);
    await service.useEveryFeature();
    expect(service.nodes[0]!.clusterFormat).toBe(FORMATS_MIN);
  });
});

test('instances of the last release are refused after the upgrade, and start no cluster of their own', {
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
  const late = await Promise.all([3, 4, 5].map(i => start(older, i, () => listed)));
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
