// The fault `restoreOnPurpose`: the operator of a healthy cluster goes back to earlier backups, twice and out of order.
// Each restore has to give that backup, or to say why not, with advice that works the first time.

import type { Prng } from '../../time/prng.ts';
import { until } from '../context.ts';
import type { Strike } from '../faults/fault.ts';
import { healthProblem } from '../oracles/health.ts';
import type { KnownBackup } from '../platform/backup-volume.ts';
import type { Deployment } from '../platform/deployment.ts';
import { settle } from '../settle.ts';
import { choose, moveDataAway, restart } from './maintenance.ts';
import { restoreAtStart, restoreMember } from './restore.ts';

/** The attempts, as positions in a pair of backups. */
const ORDERS = [[0], [0, 0], [0, 0], [1, 0], [1, 0, 1], [1, 0, 1]];
const REPORT_MS = 10_000;

export async function tryBackups(strike: Strike): Promise<void> {
  const { random, platform } = strike;
  const { main } = platform;
  const intact = () => main.backups.good().filter(({ owner }) => owner === main.namespace);
  if (main.values.config.backup === null || intact().length === 0) return;
  const pair = [random.pick(intact()), intact().at(-1)!];
  const attempt = random.pick([withSetting, withSetting, byHand]);
  for (const backup of random.pick(ORDERS).map(i => pair[i]!)) {
    if (!intact().includes(backup)) continue;
    await attempt(strike, backup);
    if (main.context.judge.violation !== null) return;
    strike.lineage.beginEpisode();
  }
}

async function withSetting(strike: Strike, { name }: KnownBackup): Promise<void> {
  const { main, context } = strike.platform;
  const keepsData = strike.random.chance(0.25);
  strike.record(`--restore-from=${name}${keepsData ? ', with the data in place' : ''}`);
  const start = async (prepare: () => void): Promise<boolean> => {
    const before = main.leader!.member!.membership.cluster;
    await restart(main.pods, () => {
      const backup = { ...main.values.config.backup!, restores: true };
      main.configure({ backup, recoverFrom: null });
      prepare();
    });
    await settle(strike, strike.episode);
    if (healthProblem(main) !== null) return true;
    const { cluster, predecessors: [source] = [] } =
      main.leader!.member!.membership.newestVersion();
    // While the members wait, the operator may choose another backup, or retention may remove this one.
    const isWanted = main.values.config.backup!.choices.restoreFrom === name;
    const isThere = main.backups.all().some(one => one.name === name);
    return (cluster !== before && source?.backup === name) || !isWanted || !isThere;
  };
  const isDone = await start(() => {
    if (!keepsData) moveDataAway(main.pods);
    choose(main, { restoreFrom: name });
  });
  if (isDone) return context.judge.count('chosenBackup');
  const pod = strike.random.pick(main.pods);
  const advised = () => pod.loggedAdvice.get('restoreOnPurpose');
  await until(context, () => advised() !== undefined, REPORT_MS);
  const advice = advised();
  if (advice?.action !== 'restoreOnPurpose')
    return context.judge.fail('chosenBackup', pod.node, `${name} is ignored in silence`);
  context.judge.mark('operator.restoreOnPurpose');
  const hasHelped = await start(() => {
    moveDataAway(main.pods);
    if (advice.clusters.length > 0) choose(main, { ignoredClusters: advice.clusters });
  });
  context.judge.check('chosenBackup', pod.node, hasHelped, () => {
    return `the advice to restore ${name} has given other data`;
  });
}

/** With a new token, the machines may afterwards be lost, and be rebuilt with the earlier one. */
async function byHand(strike: Strike, backup: KnownBackup): Promise<void> {
  const { platform, random, lineage, images } = strike;
  const { main, context } = platform;
  const { initialClusterToken } = main.values.config;
  const hasNewToken = random.chance(0.4);
  strike.record(`snapshot restore ${backup.name}${hasNewToken ? ', with a new token' : ''}`);
  let isThere = false;
  await restart(main.pods, async () => {
    isThere = main.backups.good().includes(backup);
    if (!isThere) return;
    moveDataAway(main.pods);
    configureRestore(main, hasNewToken ? random : null);
    // The manual asks to delete the directories of an attempt whose id may be used again.
    for (const cluster of lineage.expectRestore(main.values.config.initialClusterToken)) {
      images.splice(0, Infinity, ...images.filter(one => one.cluster !== cluster));
      moveDataAway(main.slots.slice(main.values.replicas));
    }
    for (const pod of main.pods) {
      pod.values = main.values;
      await restoreMember(pod, backup.name);
    }
  });
  const isServed = await until(context, () => main.pods.every(pod => pod.isReady), 6 * REPORT_MS);
  const isIgnored = main.pods.some(pod => pod.member?.membership.waitCode === 'clusterIgnored');
  context.judge.check('chosenBackup', 0, isServed || isIgnored, () => {
    return `the data that was restored from ${backup.name} does not serve:\n${healthProblem(main)}`;
  });
  await settle(strike, strike.episode);
  if (!isThere || !hasNewToken || context.judge.violation !== null || random.chance(0.4)) return;
  strike.record('all machines are rebuilt with the earlier token');
  await restart(main.pods, () => {
    main.configure({ initialClusterToken });
    return restoreAtStart({ deployment: main });
  });
  await settle(strike, strike.episode);
}

function configureRestore(main: Deployment, forToken: Prng | null): void {
  const token = forToken && { initialClusterToken: `restore-${forToken.u32()}` };
  main.configure({ recoverFrom: null, ...token });
}
