// The manual's steps for nodes of joinCluster({ dataDir }), by variables and commands alone, on real files and sockets.

import { cpSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { backupDirectory, joinCluster } from '../../src/library/entry/index.ts';
import { openPlanned } from '../../src/library/entry/join/open-planned.ts';
import type { AnyJoinOptions, Variables } from '../../src/library/entry/join/options.ts';
import { planJoin } from '../../src/library/entry/join/plan.ts';
import { sqliteDatabase, sqliteMachine } from '../../src/library/sqlite/index.ts';
import { runHere } from '../cli/program.ts';
import { Authority, hasOpenssl } from '../support/certificates.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { until } from '../support/process-wait.ts';
import { sampledInCi } from '../support/proof.ts';

const OLD = 'the old secret of the members';
const NEW = 'the new secret of the members';
const ALL = [0, 1, 2];
const WAIT_MS = 60_000;

class Service {
  readonly directory = temporaryDirectory();
  readonly backupDir = join(this.directory, 'backups');
  readonly store = backupDirectory(this.backupDir);
  readonly nodes: Awaited<ReturnType<typeof openPlanned>>[] = [];
  peers: string[] = [];
  log = '';
  options: () => Partial<AnyJoinOptions> = () => ({});

  /** A running cluster whose value is `first`. */
  static async of(size: number, options?: Service['options']): Promise<Service> {
    const service = new Service();
    const all = ALL.slice(0, size);
    onTestFinished(() => service.stop(all).then(() => removeDirectory(service.directory)));
    mkdirSync(service.backupDir);
    service.peers = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
    if (options) service.options = options;
    await service.start(all);
    await service.set('first');
    await service.values(all);
    return service;
  }

  dataDir(i: number): string {
    return join(this.directory, `data-${i}`);
  }

  /** Stops these nodes if they run, and starts them. */
  async start(which: number[], more: Variables = {}): Promise<void> {
    await this.stop(which);
    const keep = (text: string) => void (this.log += `${text}\n`);
    for (const i of which) {
      const variables = {
        KONTIKI_PEERS: this.peers.join(),
        KONTIKI_ADDRESS: this.peers[i],
        KONTIKI_SECRET: OLD,
        ...more,
      };
      const options = {
        name: 'shop',
        dataDir: this.dataDir(i),
        backups: { store: this.store },
        ...this.options(),
      };
      const plan = planJoin(options, { variables, isContainer: true, hasPrivateTmp: false });
      this.nodes[i] = await openPlanned(
        plan,
        { info: keep, warn: keep, error: keep },
        keep,
        new AbortController().signal,
      );
    }
  }

  async stop(which: number[]): Promise<void> {
    await Promise.all(which.map(i => this.nodes[i]?.close()));
  }

  async lose(which: number[]): Promise<void> {
    await this.stop(which);
    for (const i of which) removeDirectory(this.dataDir(i));
  }

  set(value: string): Promise<unknown> {
    return until(
      'a write succeeds',
      () =>
        this.nodes[0]!.map('m')
          .set('k', value)
          .then(() => true),
      WAIT_MS,
    );
  }

  async values(which: number[]): Promise<unknown[]> {
    const nodes = which.map(i => this.nodes[i]!);
    await until('the nodes are ready', () => nodes.every(node => node.health().isReady), WAIT_MS);
    return [
      ...new Set(
        await until('reads succeed', () => Promise.all(nodes.map(node => node.map('m').get('k')))),
      ),
    ];
  }

  logs(pattern: RegExp): Promise<RegExpExecArray> {
    return until(`the log has ${pattern}`, () => pattern.exec(this.log), WAIT_MS);
  }

  async recover(...flags: string[]): Promise<string> {
    const args = ['recover', '--data-dir', this.dataDir(0), ...flags];
    const { stdout, stderr } = await runHere(args, { env: { KONTIKI_SECRET: OLD } });
    return stdout + stderr;
  }
}

describe('nodes with disks', { timeout: 180_000 }, () => {
  test('`kontiki recover` refuses beside a quorum, reports the loss, and recovers', async () => {
    const service = await Service.of(3);
    await service.stop([0]);
    expect(await service.recover('--accept-data-loss')).toMatch(/3 of (the )?3/);
    await service.lose([1, 2]);
    const report = await service.recover();
    expect(report).toContain(`  ${service.peers[1]}: `);
    expect(report).toContain('Nothing was changed');
    expect(report).not.toMatch(/server|revision/);
    expect(await service.recover('--accept-data-loss')).toContain('Done');
    await service.start(ALL);
    expect(await service.values(ALL)).toEqual(['first']);
  });

  test.each(
    sampledInCi(
      [
        ['sqliteDatabase', () => sqliteDatabase()],
        [
          'sqliteMachine',
          () => sqliteMachine({ migrations: ['CREATE TABLE t (a)'], commands: { nothing() {} } }),
        ],
      ],
      (_, i) => i === 0,
    ),
  )('`kontiki recover` salvages %s() from its database alone', async (_, machine) => {
    const service = await Service.of(3, () => ({ machine: machine() }));
    await service.stop(ALL);
    await service.lose([1, 2]);
    expect(await service.recover()).toMatch(/^The last entry here/);
    for (const name of readdirSync(service.dataDir(0)))
      if (name !== 'db') rmSync(join(service.dataDir(0), name), { recursive: true });
    expect(await service.recover()).toContain('Give --name');
    expect(await service.recover('--name', service.peers[0]!, '--accept-data-loss')).toContain(
      'Done',
    );
    await service.start(ALL);
    expect(await service.values(ALL)).toEqual(['first']);
  });

  test('KONTIKI_RECOVER_FROM reports, recovers once, and spares an old copy of the volume', async () => {
    const service = await Service.of(3, () => ({ machine: sqliteDatabase() }));
    const old = service.nodes[0]!.cluster;
    await expect(
      service.start([0], { KONTIKI_RECOVER_FROM: `${service.peers[0]}:${old}` }),
    ).rejects.toThrow('is refused');
    await service.lose([1, 2]);
    cpSync(service.dataDir(0), service.dataDir(9), { recursive: true });
    await service.start([0], { KONTIKI_RECOVER_FROM: 'typo' });
    await service.logs(/has no effect, because it is not NAME/);
    await service.start(ALL, { KONTIKI_RECOVER_FROM: service.peers[0] });
    const [, KONTIKI_RECOVER_FROM] = await service.logs(/with KONTIKI_RECOVER_FROM=(\S+)/);
    expect(service.nodes[0]!.cluster).toBe(old);
    await service.start(ALL, { KONTIKI_RECOVER_FROM });
    expect(await service.values(ALL)).toEqual(['first']);
    const { cluster } = service.nodes[0]!;
    await until('it is recorded', () =>
      readdirSync(service.backupDir).includes(`.lineage-${cluster}.json`),
    );
    await service.start(ALL, { KONTIKI_RECOVER_FROM });
    expect(service.nodes[0]!.cluster).toBe(cluster);
    await service.lose(ALL);
    cpSync(service.dataDir(9), service.dataDir(0), { recursive: true });
    await service.start([0], { KONTIKI_RECOVER_FROM });
    expect(service.log).toContain(`the cluster ${cluster} has replaced this data`);
    expect(service.nodes[0]!.cluster).toBe(old);
  });

  test('KONTIKI_RESTORE_FROM chooses a backup, and the advised variable repeats that', async () => {
    const service = await Service.of(1);
    const backUp = async () => service.store.save(await service.nodes[0]!.backup());
    await backUp();
    const [KONTIKI_RESTORE_FROM] = readdirSync(service.backupDir);
    for (const restored of ['first', 'mistake']) {
      await service.set('mistake');
      await backUp();
      await service.lose([0]);
      await service.start([0], { KONTIKI_RESTORE_FROM });
      expect(await service.values([0])).toEqual([restored]);
    }
    const [, ids] = await service.logs(/KONTIKI_BACKUP_IGNORE_CLUSTERS=(\d+(,\d+)*)/);
    await service.lose([0]);
    await service.start([0], { KONTIKI_RESTORE_FROM, KONTIKI_BACKUP_IGNORE_CLUSTERS: ids });
    expect(await service.values([0])).toEqual(['first']);
  });

  test('change their secret in three rollouts, and a shortcut is told the steps', async () => {
    const service = await Service.of(3);
    await service.start([2], { KONTIKI_SECRET: NEW });
    await service.logs(/another secret.*first give all members both/);
    for (const KONTIKI_SECRET of [`${OLD}\n${NEW}`, `${NEW}\n${OLD}`, NEW]) {
      for (const i of [2, 1, 0]) {
        await service.start([i], { KONTIKI_SECRET });
        expect(await service.values(ALL)).toEqual(['first']);
      }
    }
    expect(service.log).not.toMatch(/secret of the members|KONTIKI_SECRET/);
  });

  test.runIf(hasOpenssl())(
    'move to certificates by restarting together, and a rollout is told so',
    async () => {
      const service = await Service.of(3);
      const ca = new Authority(service.directory);
      const tls = { ...ca.issue('member', ['127.0.0.1']), caFile: ca.certFile };
      service.options = () => ({ tls });
      await service.start([2]);
      await service.logs(/restart all members together/);
      await service.start(ALL);
      expect(await service.values(ALL)).toEqual(['first']);
    },
  );

  test('refuse a new directory in the output of a build, and open one that has data', async () => {
    const service = await Service.of(1);
    const outside = join(service.directory, 'moved');
    const inside = join(service.directory, '.next');
    const inBuild = joinCluster({ name: 'built', dataDir: inside, oneMachine: true });
    await expect(inBuild).rejects.toThrow('the next build may delete');
    const options = { name: 'built', oneMachine: true, logger: {} };
    {
      await using node = await joinCluster({ ...options, dataDir: outside });
      await node.map('kept').set('key', 1);
    }
    renameSync(outside, inside);
    await using node = await joinCluster({ ...options, dataDir: inside });
    expect(await node.map('kept').get('key')).toBe(1);
  });
});

// A program that awaits either of these at its start exits at once. Without the marker, each start would end the same way.
describe('the reason for a failure is on disk before the program learns of it', {
  timeout: 120_000,
}, () => {
  const isMarked = (service: Service) => () =>
    readdirSync(service.dataDir(2), { recursive: true }).some(name =>
      `${name}`.endsWith('condemned'),
    );

  test('a call of a node that was removed while it was down', async () => {
    const service = await Service.of(3);
    const { id } = service.nodes[2]!;
    await service.stop([2]);
    await service.nodes[0]!.members.remove(id);
    await service.start([2]);
    const call = service.nodes[2]!.read(() => null, { timeoutMs: WAIT_MS });
    expect(await call.catch(isMarked(service))).toBe(true);
  });

  test('`ready` of a node whose volume is an old copy', async () => {
    const service = await Service.of(3, () => ({ electionMs: 3000 }));
    const copy = join(service.directory, 'copy');
    await service.stop([2]);
    cpSync(service.dataDir(2), copy, { recursive: true });
    await service.start([2]);
    await service.set('second');
    await service.values(ALL);
    await service.stop([2]);
    rmSync(service.dataDir(2), { recursive: true });
    cpSync(copy, service.dataDir(2), { recursive: true });
    await service.start([2]);
    expect(await service.nodes[2]!.ready.catch(isMarked(service))).toBe(true);
  });
});
