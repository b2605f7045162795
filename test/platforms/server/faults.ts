// Faults and changes that one release of three members goes through while a client writes. Each step leaves three
// healthy members, so any selection of them can run.

import assert from 'node:assert/strict';
import { closeSync, existsSync, openSync, readdirSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { segmentNumber } from '../../../src/core/engine/storage/log/segment.ts';
import { parseBackupName } from '../../../src/etcd/server/backup/backup-dir.ts';
import { pause } from '../../support/process-wait.ts';
import { eventually, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import { CHART, type Release } from './release.ts';
import type { Writes } from './writes.ts';

/** Longer than the client's retries, and shorter than the time after which Kubernetes notices a lost node. */
const CUT_OFF_MS = 25_000;
const PODS = ['kontiki-0', 'kontiki-1', 'kontiki-2'];
const OUTAGE = { losesMajority: true };

export const FAULTS: Record<string, (release: Release, writes: Writes) => Promise<void>> = {
  pod: (release, writes) =>
    writes.during("delete the leader's pod", async () => {
      await release.kubectl('delete', 'pod', await release.leader());
      await release.healthy();
    }),

  volume: (release, writes) =>
    writes.during("delete the leader's pod and its volume", async () => {
      await release.loseVolumes(await release.leader());
      await release.healthy();
    }),

  corrupt: (release, writes) =>
    writes.during('corrupt a log', async () => {
      const member = join(await release.volume('data-kontiki-1'), 'kontiki/member');
      const segments = readdirSync(join(member, 'log')).filter(
        name => segmentNumber(name) !== null,
      );
      const segment = openSync(join(member, 'log', segments.sort()[0]!), 'r+');
      // The first batches, after the header block.
      writeSync(segment, 'x'.repeat(8192), 4096);
      closeSync(segment);
      await release.kubectl('delete', 'pod', 'kontiki-1');
      await release.healthy();
      assert.ok(existsSync(join(member, 'damaged-1')), 'the member has set its files aside');
    }),

  roll: (release, writes) =>
    writes.during('rolling update', async () => {
      const secret = () => release.get('secret/kontiki-peer', '{.data.secret}');
      const before = await secret();
      await release.upgrade('podAnnotations.round=second');
      await release.healthy();
      assert.equal(await secret(), before);
    }),

  refusals: (release, writes) =>
    writes.during('upgrade without the peer secret, and while the first pod is down', async () => {
      const refusal = async (setting: string) => {
        await assert.rejects(release.upgrade(setting));
        return release.kubectl('logs', 'job/kontiki-prepare');
      };
      await release.kubectl('delete', 'secret', 'kontiki-peer');
      const [, repair] = /Restore it with `(.*?)`/.exec(await refusal('podAnnotations.round=no'))!;
      const inNamespace = repair!.replaceAll('kubectl', `kubectl -n ${release.namespace}`);
      await release.lab.run(['bash', '-ec', inNamespace]);

      const node = await release.get('pod/kontiki-0', '{.spec.nodeName}');
      await release.kubectl('cordon', node);
      await release.kubectl('delete', 'pod', 'kontiki-0');
      // The hook gets the new values, so its pod can start on that node.
      assert.match(await refusal('tolerations[0].operator=Exists'), /while kontiki-0 is not ready/);
      await release.kubectl('uncordon', node);
      await release.upgrade('podAnnotations.round=repaired');
      await release.healthy();
    }),

  drain: (release, writes) =>
    writes.during("drain the leader's node", async () => {
      const { pod, node } = await leaderAwayFromWriter(release);
      await release.kubectl('drain', node, `--timeout=${TIMEOUT_SECONDS}s`);
      const other = PODS.find(name => name !== pod)!;
      const path = `/api/v1/namespaces/${release.namespace}/pods/${other}/eviction`;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: other } };
      await assert.rejects(
        release.lab.run(['kubectl', 'create', '--raw', path, '-f-'], JSON.stringify(eviction)),
        /disruption budget/,
      );
      await release.kubectl('uncordon', node);
      await release.healthy();
    }),

  'cut-off': (release, writes) =>
    writes.during(`cut the leader's node off for ${CUT_OFF_MS / 1000} s`, async () => {
      const { node } = await leaderAwayFromWriter(release);
      await release.lab.run(['ip', 'link', 'set', node, 'nomaster']);
      await pause(CUT_OFF_MS);
      await release.lab.run(['ip', 'link', 'set', node, 'master', 'hub']);
      await release.healthy();
    }),

  async resize(release, writes) {
    let from = 3;
    for (const size of [5, 3, 1, 3]) {
      const resize = async () => {
        await release.upgrade(`replicas=${size}`);
        await release.healthy(size);
      };
      // The only member restarts with its new list.
      await writes.during(`resize from ${from} to ${size}`, resize, { losesMajority: size === 1 });
      from = size;
    }
  },

  rollback: (release, writes) =>
    writes.during('resize to 5, and roll that back', async () => {
      await release.upgrade('replicas=5');
      await release.healthy(5);
      await release.helm('rollback', '--wait');
      await release.healthy();
    }),

  'kubectl-scale': (release, writes) =>
    writes.during('kubectl scale, and the way back', async () => {
      await release.kubectl('scale', 'statefulset/kontiki', '--replicas=2');
      await eventually('the status reports the mismatch', async () => {
        const output = await release.kontiki('status', '-o', 'json').catch(error => error.stdout);
        return output.includes('--initial-cluster');
      });
      await release.helm('upgrade', CHART, '--wait', '--reuse-values', '--force-conflicts');
      await release.healthy();
    }),

  recover: (release, writes) =>
    writes.during('lose two volumes, and recover', () => recover(release), OUTAGE),

  'lose-all': (release, writes) =>
    writes.during('lose all volumes, and restore', () => loseAll(release, writes), OUTAGE),

  async restore(release, writes) {
    const backups = await release.volume('kontiki-backups');
    await writes.during('refuse to restore a damaged file', async () => {
      writeFileSync(join(backups, 'damaged.db'), 'x'.repeat(65_536));
      await assert.rejects(release.upgrade('restore.id=first', 'restore.file=damaged.db'));
      assert.match(
        await release.kubectl('logs', 'job/kontiki-restore'),
        /is not an intact snapshot/,
      );
      await release.healthy();
    });
    await writes.during('go back to a chosen backup', () => goBack(release, writes), OUTAGE);
  },
};

/** These need a member on another node than the client's. */
export const NEEDS_NODES = ['drain', 'cut-off', 'manual', 'placement'];

async function leaderAwayFromWriter(release: Release): Promise<{ pod: string; node: string }> {
  const nodes = await Promise.all(PODS.map(pod => release.get(`pod/${pod}`, '{.spec.nodeName}')));
  assert.equal(new Set(nodes).size, PODS.length, 'each member has a node of its own');
  const pod = PODS[nodes.indexOf('node2')]!;
  await release.kontiki('transfer-leader', pod, '--timeout=30s');
  return { pod, node: 'node2' };
}

/** The leader survives, so its log has every acknowledged write. */
async function recover(release: Release): Promise<void> {
  const { clusterId } = await release.healthy();
  await release.kontiki('transfer-leader', 'kontiki-0', '--timeout=30s');
  await release.loseVolumes('kontiki-1', 'kontiki-2');
  await eventually('no pod is ready', async () => (await release.readyPods()).length === 0);
  await release.upgradeWithoutWaiting('recovery.from=kontiki-0');
  const log = await release.kubectl('logs', 'kontiki-0');
  const [value] = /kontiki-0:[0-9a-f]+\b/.exec(log) ?? assert.fail(log);
  await release.upgrade(`recovery.from=${value}`);
  assert.notEqual((await release.healthy()).clusterId, clusterId);
}

async function loseAll(release: Release, writes: Writes): Promise<void> {
  const { clusterId } = await release.healthy();
  const backups = await release.volume('kontiki-backups');
  const marker = await mark(release, 'in the backup');
  const newest = () => backupsIn(backups).findLast(backup => backup.cluster === clusterId);
  await eventually('a backup has the marker', () => newest()!.revision >= marker);
  await release.loseVolumes(...PODS);
  assert.notEqual((await release.healthy()).clusterId, clusterId);
  assert.equal(await release.kontiki('get', 'marker', '--value-only'), 'in the backup');
  writes.undo(newest()!.revision, await restoredRevision(release, newest()!.revision));
}

async function goBack(release: Release, writes: Writes): Promise<void> {
  const backups = await release.volume('kontiki-backups');
  const backupWith = (revision: number) =>
    eventually('a backup is made', () => backupsIn(backups).find(one => one.revision >= revision));
  const chosen = await backupWith(await mark(release, 'right'));
  await backupWith(await mark(release, 'wrong'));
  const history: { revision: number; status: string }[] = JSON.parse(
    await release.lab.run(['helm', '-n', release.namespace, 'history', 'kontiki', '-o', 'json']),
  );
  const before = history.findLast(({ status }) => status === 'deployed')!.revision;
  await release.upgrade('restore.id=first', `restore.file=${chosen.name}`);
  await release.healthy();
  assert.equal(await release.kontiki('get', 'marker', '--value-only'), 'right');
  writes.undo(chosen.revision, await restoredRevision(release, chosen.revision));
  await assert.rejects(release.upgrade('restore.id=', 'restore.file='), /Keep that value/);
  await assert.rejects(release.helm('rollback', `${before}`), /kontiki-scale-down/);
  await release.helm('rollback', `${history.at(-1)!.revision + 1}`);
  await assert.rejects(release.upgrade('replicas=1', 'persistence.size=9Gi'), /edit their claims/);
  await mark(release, 'after the restore');
  await release.upgrade('log.level=info');
  assert.equal(await release.kontiki('get', 'marker', '--value-only'), 'after the restore');
}

/** Resolves to the revision of the write. */
async function mark(release: Release, text: string): Promise<number> {
  return JSON.parse(await release.kontiki('put', 'marker', text, '-o', 'json')).revision;
}

/** A restore moves the revision ahead by millions, and the client has written far fewer keys since. */
async function restoredRevision(release: Release, backupRevision: number): Promise<number> {
  const { revision } = JSON.parse(await release.kontiki('get', 'marker', '-o', 'json'));
  assert.ok(revision - backupRevision > 100_000, 'the revision has moved ahead');
  return revision - 50_000;
}

function backupsIn(directory: string) {
  return readdirSync(directory)
    .sort()
    .flatMap(name => {
      const parsed = parseBackupName(name);
      return parsed === null ? [] : [{ ...parsed, name }];
    });
}
