// Members that lose their disks, move, or were away while others were replaced; and a quorum that is gone
// for good. What was acknowledged stays, and writes resume once there is a quorum.

import { cpSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { runHere } from '../../cli/program.ts';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF } from '../../support/proof.ts';

const text = new TextDecoder();
const FENCED = 'This one has closed its peer connections';

/** A cluster of its own for each test: they mostly wait, so several run at a time. */
class Story {
  readonly cluster: ProcessCluster;
  readonly client: EtcdClient;
  #written = 0;

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
    this.client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 15_000 });
  }

  static async start(size: number): Promise<Story> {
    const story = new Story(await ProcessCluster.start({ size }));
    await story.writesResume();
    await story.write(5);
    return story;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.cluster.stop();
  }

  async write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      await this.client.put(`key/${this.#written}`, `${this.#written}`);
      this.#written += 1;
    }
  }

  /** Every acknowledged write is there. */
  async expectAll(): Promise<void> {
    const found = await this.client.getAll('key/');
    const values = found.map(({ value }) => Number(text.decode(value))).sort((a, b) => a - b);
    expect(values).toEqual(Array.from({ length: this.#written }, (_, i) => i));
  }

  async writesResume(): Promise<void> {
    await until(
      'a write is accepted',
      () =>
        this.client.put('again', 'v', { deadlineMs: 1000 }).then(
          () => true,
          () => false,
        ),
      45_000,
    );
  }

  /** The member votes again. */
  async isBack(member: number): Promise<void> {
    await this.cluster.serving(member);
    const { name } = this.cluster.member(member);
    await until(`${name} votes again`, async () => {
      const { members } = await this.client.members.list({ deadlineMs: 1000 });
      return members.some(one => one.name === name && !one.isLearner);
    });
  }
}

test.concurrent('a member without its disk founds nothing while another is down, and is taken back', {
  timeout: 120_000,
}, async () => {
  await using story = await Story.start(3);
  const { cluster, client } = story;
  await cluster.kill(2);
  await story.cluster.member(1).loseDisk();
  cluster.spawn(1);
  await cluster.member(1).waitForOutput('waiting to join a cluster');
  await expect(client.put('lonely', 'v', { deadlineMs: 1000 })).rejects.toThrow();
  cluster.spawn(2);
  await cluster.member(2).waitForOutput('LISTENING');
  await story.writesResume();
  await story.write(5);
  await story.isBack(1);
  await cluster.kill(0);
  await story.writesResume();
  await story.expectAll();
});

test.concurrent('members that all come back at new addresses find each other, also with a new disk there', {
  timeout: 120_000,
}, async () => {
  await using story = await Story.start(3);
  const { cluster, client } = story;
  await cluster.killAll();
  const urls = (await freePorts(3)).map(port => `http://127.0.0.1:${port}`);
  const initial = cluster.members.map(({ name }, i) => `${name}=${urls[i]}`).join(',');
  const spawn = (i: number) => {
    const own = ['--listen-peer-urls', urls[i]!, '--initial-advertise-peer-urls', urls[i]!];
    cluster.member(i).spawn([...own, '--initial-cluster', initial]);
  };
  for (const i of cluster.members.keys()) spawn(i);
  await Promise.all(cluster.members.map(member => member.waitForOutput('LISTENING')));
  await story.writesResume();
  await story.expectAll();
  await until('the member list has the new addresses', async () => {
    const { members } = await client.members.list();
    return (
      members
        .flatMap(({ peerUrls }) => peerUrls)
        .sort()
        .join() === [...urls].sort().join()
    );
  });
  await story.cluster.member(2).loseDisk();
  spawn(2);
  await story.isBack(2);
  await cluster.kill(0);
  await story.writesResume();
  await story.expectAll();
});

if (IS_PROOF)
  test.concurrent('a member that was away while another was replaced twice finds it', {
    timeout: 180_000,
  }, async () => {
    await using story = await Story.start(5);
    const { cluster } = story;
    await cluster.kill(4);
    for (let times = 0; times < 2; times++) {
      await story.cluster.member(1).loseDisk();
      cluster.spawn(1);
      await story.isBack(1);
      await story.write(5);
    }
    cluster.spawn(4);
    await cluster.serving(4);
    await cluster.kill(2);
    await cluster.kill(3);
    await story.writesResume();
    await story.expectAll();
  });

test.concurrent('a copy of a member stays outside while its original is there', {
  timeout: 120_000,
}, async () => {
  await using story = await Story.start(3);
  const { cluster } = story;
  const original = cluster.member(2);
  await cluster.kill(2);
  const dataDir = `${original.dataDir}.copy`;
  cpSync(original.dataDir, dataDir, { recursive: true });
  await cluster.restart(2);
  const copy = await cluster.newcomer('copy', { dataDir, initialCluster: '', token: '' });
  const listen = copy.peerUrl;
  copy.change({ peerUrl: original.peerUrl }).spawn(['--listen-peer-urls', listen]);
  await copy.waitForOutput(FENCED, 45_000);
  await cluster.kill(1);
  await story.writesResume();
  // The copy tries again and again meanwhile.
  for (let round = 0; round < 8; round++) {
    await story.write(10);
    await pause(500);
  }
  await story.expectAll();
  expect(original.output()).not.toContain(FENCED);
});

if (IS_PROOF)
  test.concurrent('members without volumes keep all data when each restart waits until the last member is ready', {
    timeout: 120_000,
  }, async () => {
    await using story = await Story.start(3);
    const { cluster } = story;
    for (const member of cluster.members.keys()) {
      await story.cluster.member(member).loseDisk();
      cluster.spawn(member);
      const probe = `http://${cluster.endpoints[member]}/readyz`;
      await until(`${probe} says yes`, () =>
        fetch(probe).then(
          ({ ok }) => ok,
          () => false,
        ),
      );
    }
    await story.write(5);
    await story.expectAll();
  });

test.concurrent('the data of one member goes on alone when a person says so, and the others come back empty', {
  timeout: 120_000,
}, async () => {
  await using story = await Story.start(3);
  const { cluster } = story;
  await cluster.converged();
  await cluster.kill(0);
  const recover = ['recover', '--data-dir', cluster.member(0).dataDir];
  const early = await runHere([...recover, '--accept-data-loss']);
  expect([early.code, early.stderr]).toEqual([1, expect.stringMatching(/quorum is not lost/)]);
  // Members that can't be understood are not taken for lost ones.
  const secret = `${cluster.directory}/secret`;
  writeFileSync(secret, 'a'.repeat(64));
  const strange = await runHere([...recover, '--accept-data-loss', '--peer-secret-file', secret]);
  expect([strange.code, strange.stderr]).toEqual([1, expect.stringMatching(/somebody listens/)]);
  const bold = [...recover, '--accept-second-cluster', '--peer-secret-file', secret];
  const unsure = await runHere(bold);
  expect([unsure.code, unsure.stdout]).toEqual([1, expect.stringMatching(/Nothing was changed/)]);
  await cluster.kill(1);
  await cluster.kill(2);
  const asked = await runHere(recover);
  expect([asked.code, asked.stdout]).toEqual([1, expect.stringMatching(/Nothing was changed/)]);
  const done = await runHere([...recover, '--accept-data-loss']);
  expect([done.code, done.stdout]).toEqual([
    0,
    expect.stringMatching(/now a single-member cluster/),
  ]);
  cluster.spawn(0);
  await cluster.serving(0);
  await story.expectAll();
  // Together they would be a quorum of the old cluster.
  for (const member of [1, 2]) cluster.spawn(member);
  for (const member of [1, 2]) {
    await cluster.member(member).waitForOutput('was turned into a new cluster');
  }
  const old = new EtcdClient({ endpoints: [cluster.endpoints[1]!], deadlineMs: 1000 });
  await expect(old.put('old', 'v')).rejects.toThrow();
  old.close();
  for (const member of [0, 2]) await cluster.kill(member);
  const late = await runHere(['recover', '--data-dir', cluster.member(2).dataDir]);
  expect([late.code, late.stdout]).toEqual([1, expect.stringMatching(/cluster replaced this one/)]);
  for (const member of [0, 2]) cluster.spawn(member);
  await cluster.serving(0);
  for (const member of [1, 2]) {
    await story.cluster.member(member).loseDisk();
    cluster.spawn(member);
    await story.isBack(member);
  }
  await cluster.kill(0);
  await story.writesResume();
  await story.expectAll();
});
