// A node that loses the cluster between claiming a run and learning that it has it.

import { afterEach, expect, test, vi } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { ScheduleOptions } from '../../../shared/coordination/schedules/definition.ts';
import { RunTaker } from '../../../shared/coordination/schedules/run-taker.ts';
import { Runner } from '../../../shared/coordination/schedules/runner.ts';

const IDS = [1, 2, 3];
const TTL_MS = 1000;
let cluster: NodeCluster;

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

/** Only one follower has the function. It is isolated during each of its first claims. */
async function start(crashed: NonNullable<ScheduleOptions['crashed']>, outages: number) {
  cluster = new NodeCluster();
  for (const id of IDS) await cluster.start(id, { with: IDS });
  const { clock, network } = cluster;
  const leader = await cluster.leader();
  const follower = cluster.node((leader.id % 3) + 1);
  const attempts: number[] = [];
  const options = { cron: '2 0 * * * *', ttlMs: TTL_MS, crashed };
  const handle = follower.schedule('job', options, run => attempts.push(run.attempt));
  const { runNext } = Runner.prototype;
  const { take } = RunTaker.prototype;
  let claims = 0;
  const onClaim = () => {
    if (++claims <= outages) clock.after(2, () => network.isolate(follower.id));
  };
  vi.spyOn(RunTaker.prototype, 'take').mockImplementation(function (this: RunTaker, ...args) {
    onClaim();
    return take.apply(this, args);
  });
  vi.spyOn(Runner.prototype, 'runNext').mockImplementation(function (this: Runner, ...args) {
    const [, , finish] = args;
    if (finish === undefined) onClaim();
    return runNext.apply(this, args);
  });
  const claimed = (claim: number) => clock.until(() => claims === claim);
  const outage = async (claim: number) => {
    await claimed(claim);
    await clock.advance(5 * TTL_MS);
    const [info] = await cluster.run(leader.schedules.list());
    expect([info!.running?.node, attempts]).toEqual([follower.id, []]);
  };
  return { leader, follower, handle, attempts, options, claimed, outage };
}

test.each([
  ['skip', 1],
  ['run-again', 3],
] as const)("with crashed: '%s', a run outlasts %i long outages", async (crashed, outages) => {
  const { attempts, outage } = await start(crashed, outages);
  for (let claim = 1; claim <= outages; claim++) {
    await outage(claim);
    cluster.network.healAll();
  }
  await cluster.clock.advance(5 * TTL_MS);
  expect(attempts).toEqual([1]);
});

test.each(['stop', 'close'])('%s() does not wait for the end of the outage', async call => {
  const { follower, handle, outage } = await start('run-again', 1);
  await outage(1);
  const ended = call === 'stop' ? handle.stop() : follower.close();
  await expect(cluster.run(ended, 2.2 * TTL_MS)).resolves.toBeUndefined();
});

test.each(['stop', 'close'])('%s() gives back a run whose claim has no answer', async call => {
  const { leader, follower, handle, attempts, options, claimed } = await start('skip', 1);
  await claimed(1);
  await cluster.clock.advance(10);
  const ended = call === 'stop' ? handle.stop() : follower.close();
  await cluster.clock.advance(TTL_MS / 2);
  cluster.network.healAll();
  await cluster.run(ended);
  leader.schedule('job', options, run => attempts.push(run.attempt));
  await cluster.clock.advance(10 * TTL_MS);
  expect(attempts).toEqual([1]);
});
