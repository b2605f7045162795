// Snapshots, retries, restarts and blocked services with `thread`, from a seed and in virtual time.

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { Dice } from '../../support/dice.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { Clients, checkQueries } from './clients.ts';
import { ELECTION_MS, IDS, type Member, ThreadedCluster } from './threaded-cluster.ts';

interface Stage {
  readonly dice: Dice;
  readonly cluster: ThreadedCluster;
  readonly clients: Clients;
  /** Makes calls on these members, or on all, for about 10 ms a step. */
  load(steps: number, members?: readonly Member[]): Promise<void>;
}

const SCENARIOS: Record<string, (stage: Stage, member: Member) => Promise<void>> = {
  async 'a node that was cut off gets a snapshot, and then the retries'(
    { cluster, clients, load },
    member,
  ) {
    const others = cluster.members.filter(other => other !== member);
    cluster.network.isolate(member.id);
    await load(5);
    await cluster.clock.advance(4 * ELECTION_MS);
    const raftOf = ({ node }: Member) => node.report().raft;
    const { index } = raftOf(member).last;
    for (let rounds = 0; others.some(other => raftOf(other).compacted.index <= index); rounds++) {
      assert.ok(rounds < 100, 'the others compact their logs');
      await load(10, others);
    }
    cluster.network.healAll();
    await cluster.clock.until(() => raftOf(member).appliedIndex > index);
    clients.retryAll(member.node);
  },
  async 'a node restarts after close() or a crash, and then gets the retries'(
    { dice, cluster, clients, load },
    member,
  ) {
    const others = cluster.members.filter(other => other !== member);
    for (const crashes of [true, false]) {
      await load(5);
      if (crashes) member.node.driver.kill();
      await cluster.run(member.node.close());
      if (crashes) cluster.disk(member.id).crash({ unsynced: 'random', random: dice.random });
      await load(dice.between(0, 25), others);
      await cluster.start(member.id, { with: IDS });
      clients.retryAll(member.node);
    }
  },
  async 'a blocked service causes no election, and catches up'({ dice, cluster, load }, member) {
    const { term } = member.node.driver;
    member.service.freeze();
    await load(dice.between(40, 70));
    assert.equal((await cluster.leader()).driver.term, term);
    member.service.resume();
  },
  async 'a busy worker answers queries late'({ load }, member) {
    for (const isBusy of [true, false, true, false]) {
      member.isWorkerBusy = isBusy;
      checkQueries(member.node, isBusy);
      await load(3);
    }
  },
};

async function play(seed: number, isDurable: boolean): Promise<void> {
  const dice = new Dice(seed);
  const cluster = new ThreadedCluster(dice, isDurable);
  const clients = new Clients(dice);
  const { members, clock } = cluster;
  async function load(steps: number, callers: readonly Member[] = members): Promise<void> {
    for (let step = 0; step < steps; step++) {
      for (let calls = dice.between(1, 2); calls > 0; calls--) clients.call(dice.pick(callers));
      await clock.advance(dice.between(0, 20));
      assert.ifError(clients.failures[0]);
    }
  }
  const settle = async () => {
    await clock.until(() => clients.pending === 0);
    const node = await cluster.leader();
    const items = await cluster.run(node.read(machine => [...machine.items]));
    const lists = () => members.map(({ node }) => node.localRead(machine => machine.items));
    await clock.until(() => lists().every(list => list.length >= items.length));
    assert.ifError(clients.failures[0]);
    for (const list of lists()) assert.deepEqual(list.slice(0, items.length), items);
    return items;
  };

  for (const member of members) await cluster.start(member.id, { with: IDS });
  await cluster.run(Promise.all(members.map(({ node }) => node.ready)));
  await settle();
  const scenarios = Object.entries(SCENARIOS);
  while (scenarios.length > 0) {
    const [[name, scenario]] = scenarios.splice(dice.between(0, scenarios.length - 1), 1) as [
      (typeof scenarios)[0],
    ];
    try {
      await load(5);
      await scenario(
        { dice, cluster, clients, load },
        dice.chance(0.3) ? members[(await cluster.leader()).id - 1]! : dice.pick(members),
      );
      await load(10);
      await settle();
    } catch (cause) {
      throw new Error(`${name}: ${cause}`, { cause });
    }
  }
  clients.check(await settle());
  for (const { node } of members) await cluster.run(node.close());
  assert.deepEqual(
    cluster.log.filter(line => /^\d+ error /.test(line)),
    [],
  );
}

describe.each([
  ['in memory', false],
  ['on disk', true],
])('a state machine %s', (_, isDurable) => {
  const seeds = seedsIn(seedRange({ ci: '1-2', proof: '1-200' }));
  test.each(seeds)('applies each command once through all scenarios, seed %i', seed =>
    play(seed, isDurable),
  );
});
