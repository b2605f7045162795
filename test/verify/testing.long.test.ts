import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { objectMachine } from '../../src/library/node/machine/object-machine.ts';
import { checkMachine, forSeeds, testCluster } from '../../src/verify/testing/index.ts';
import { readText } from '../../ui/engine/log-file.ts';

class Bank {
  accounts = new Map([['ann', 100]]);
  apply({ from, to, amount }: { from: string; to: string; amount: number }): number {
    const left = (this.accounts.get(from) ?? 0) - amount;
    if (left < 0) throw new Error('not enough money');
    this.accounts.set(from, left);
    this.accounts.set(to, (this.accounts.get(to) ?? 0) + amount);
    return left;
  }
  get total(): number {
    return [...this.accounts.values()].reduce((a, b) => a + b, 0);
  }
  snapshot = () => this.accounts;
  restore = (accounts: Map<string, number>) => void (this.accounts = accounts);
}

const machine = () => new Bank();
const pay = (amount: number) => ({ from: 'ann', to: 'bob', amount });

afterEach(() => {
  delete process.env['KONTIKI_SEED'];
});

test('a cluster in virtual time is partitioned, crashed and started again', async () => {
  await forSeeds(3, async seed => {
    await using cluster = await testCluster(3, { machine, seed });
    const leader = await cluster.leader();
    cluster.partition(
      [leader.id],
      [1, 2, 3].filter(id => id !== leader.id),
    );
    await cluster.tick(2000);
    const next = await cluster.leader();
    expect(next.id).not.toBe(leader.id);
    expect(await cluster.run(next.propose(pay(10)))).toBe(90);
    expect(leader.localRead(bank => bank.total)).toBe(100);
    cluster.heal();
    await cluster.crash(next);
    expect(await cluster.propose(pay(20))).toBe(70);
    await cluster.restart(next.id);
    expect(await cluster.run(next.closed.catch(() => 'over'))).toBeUndefined();
    expect(await cluster.read(bank => [bank.accounts.get('bob'), bank.total])).toEqual([30, 100]);
  });
});

test('who awaits a call of a node directly is told that time stands still for it', async () => {
  await using cluster = await testCluster(3, { machine });
  const waiting = cluster.node(1).propose(pay(1));
  const [{ message }] = await once(process, 'warning');
  expect(message).toContain('cluster.run(node.propose(...))');
  expect(await cluster.run(waiting)).toBe(99);
});

test('the same seed gives the same run', async () => {
  const story = async (seed: number) => {
    await using cluster = await testCluster(3, { machine, seed });
    const leader = await cluster.leader();
    await cluster.crash(leader);
    await cluster.propose(pay(1));
    return [leader.id, (await cluster.leader()).id, cluster.now.getTime()];
  };
  expect(await story(5)).toEqual(await story(5));
  const others = await Promise.all([1, 2, 3, 4].map(story));
  expect(new Set(others.map(String)).size).toBeGreaterThan(1);
});

test('jobs, locks and refusals work in virtual time', async () => {
  await using cluster = await testCluster(3, {
    machine,
    startAt: new Date('2026-03-29T00:59:30Z'),
  });
  const runs: string[] = [];
  const options = { cron: '0 3 * * *', timeZone: 'Europe/Berlin' };
  for (const node of cluster.nodes) node.schedule('job', options, run => void runs.push(run.key));
  await cluster.until(() => runs.length === 1, 60_000);
  expect(runs).toEqual(['job@2026-03-29T01:00:00.000Z']);
  const lock = await cluster.run(cluster.node(2).lock('a'));
  await cluster.run(lock.release());
  await expect(cluster.propose(pay(1000))).rejects.toThrow('not enough money');
});

test('a failure names its seed, and the command that runs it again', async () => {
  const failing = forSeeds(5, seed => expect(seed).toBeLessThan(3));
  await expect(failing).rejects.toThrow(
    /less than 3[\s\S]*seed 3\. [\s\S]*KONTIKI_SEED=3 npx vitest run test\/verify\/testing\.long\.test\.ts/,
  );
  process.env['KONTIKI_SEED'] = '4';
  const seeds: number[] = [];
  await forSeeds(5, seed => void seeds.push(seed));
  expect(seeds).toEqual([4]);
  process.env['KONTIKI_SEED'] = 'four';
  await expect(forSeeds(5, () => {})).rejects.toThrow('must be a whole number');
});

test('a machine is held against faults, and what breaks can be run again', async () => {
  const command = (random: () => number) => pay(Math.floor(random() * 10));
  await checkMachine({ create: machine, command }, { seeds: 3 });
  class Forgetful extends Bank {
    override restore = () => undefined;
  }
  const plan = { classes: ['crash', 'snapshot'], faultEveryMs: 1000, snapshotCount: 20 } as const;
  const checked = checkMachine({ create: () => new Forgetful(), command }, { seeds: 20, plan });
  const { message } = await checked.then(
    () => new Error('nothing was found'),
    (error: Error) => error,
  );
  expect(message).toMatch(
    /NON_DETERMINISTIC_APPLY[\s\S]*replay: KONTIKI_SEED=\d+ npx vitest run test\/verify\/testing/,
  );
  const [, file] = /watch: {2}npx kontiki playground, and drop (\S+) on the page/.exec(message)!;
  const { finding } = readText(readFileSync(file!, 'utf8'), '');
  rmSync(dirname(file!), { recursive: true });
  expect(finding.broken?.text).toContain('NON_DETERMINISTIC_APPLY');
  expect(finding.broken?.step).toBe(finding.steps);
}, 120_000);

test('a schedule is tested without a state machine', async () => {
  await using cluster = await testCluster(3, { startAt: new Date('2026-03-01T02:59:55Z') });
  const keys: string[] = [];
  for (const node of cluster.nodes)
    node.schedule('nightly', { cron: '0 3 * * *' }, run => keys.push(run.key));
  await cluster.tick(10_000);
  expect(keys).toEqual(['nightly@2026-03-01T03:00:00.000Z']);
  await expect(testCluster(1, { machine: undefined } as never)).rejects.toThrow('a function');
});

test('checkMachine() applies the rules of a new cluster, and so finds a write through a kept object', async () => {
  const create = () => {
    let kept: { cents: number } | undefined;
    return objectMachine({
      state: { account: { cents: 0 } },
      commands: { deposit: state => ((kept ??= state.account).cents += 1) },
    });
  };
  const command = () => ({ type: 'deposit' }) as const;
  await expect(checkMachine({ create, command }, { seeds: 1 })).rejects.toThrow(
    'kept from an earlier command',
  );
  await expect(checkMachine({ create, command }, { seed: 1 } as object)).rejects.toThrow(
    'Did you mean seeds?',
  );
});
