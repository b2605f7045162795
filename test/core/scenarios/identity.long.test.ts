// Who is who, and where: nodes that come with empty disks, move, return after a long time, or are no
// members any more. The nodes are those that users embed; time is virtual.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Loss } from '../../../src/core/replica/lost-quorum.ts';
import { recoverCluster } from '../../../src/library/entry/recover-cluster.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

let cluster: NodeCluster;
beforeEach(() => {
  cluster = new NodeCluster({ clock: stormClock() });
});
afterEach(() => cluster.close());

/** What a command gets that is given to this node. */
async function add(id: number, step = 1): Promise<number> {
  return cluster.run(cluster.node(id).propose(step));
}

/** Until every running node has this one as a voter. */
async function votes(id: number): Promise<void> {
  const isVoter = () =>
    [...cluster.nodes.values()].every(({ members }) =>
      members.list().some(member => member.id === id && member.votes && !member.isComing),
    );
  await cluster.clock.until(isVoter);
}

describe('founding', () => {
  test('begins when all founders are there, and is quick then', async () => {
    await cluster.start(1, { with: [1, 2, 3] });
    await cluster.start(2, { with: [1, 2, 3] });
    await cluster.clock.advance(5000);
    expect(cluster.node(1).report().raft.currentTerm).toBe(0);
    expect(cluster.node(1).report().waitsFor).toMatch(/no answer from node 3 at host-3:1/);
    await cluster.start(3, { with: [1, 2, 3] });
    const from = cluster.clock.now();
    await cluster.run(Promise.all([1, 2, 3].map(id => cluster.node(id).ready)));
    expect(cluster.clock.now() - from).toBeLessThan(1200);
    expect(await add(2)).toBe(1);
    expect(cluster.node(3).report().waitsFor).toBe(null);
  });

  test('two members that lost their disks found nothing while the third is down', async () => {
    await cluster.found(1, 2, 3);
    for (let i = 1; i <= 10; i++) await add(1);
    await cluster.stop(1, 2, 3);
    cluster.wipe(2, 3);
    for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    const lost = cluster.node(2).propose(100);
    await expect(cluster.run(lost)).rejects.toThrow(/waiting to join.*no answer from node 1/);
    const told = () => cluster.log.filter(line => /^2 warn waiting to join/.test(line)).length;
    await cluster.clock.advance(300_000);
    // After 5 s, 10 s, 20 s, ...
    expect(told()).toBe(5);
    expect(cluster.node(2).report().waitsFor).toContain('no answer from node 1');
    await cluster.start(1, { with: [1, 2, 3] });
    const { last } = cluster.node(1).report().raft;
    expect(last.index).toBeGreaterThan(10);
    await cluster.clock.advance(3000);
    const { state, waitsFor, raft } = cluster.node(1).report();
    expect([state, raft.last]).toEqual(['running', last]);
    expect(waitsFor).toMatch(/^node 2, node 3 came back without data.*recoverCluster\(\)$/);
    // One of three has data: nobody could replace a member.
    expect(cluster.node(2).report().waitsFor).toMatch(/its data is gone.*recoverCluster\(\)/);
  });

  test('a single node with data is joined, and not replaced, by new ones that name it', async () => {
    await cluster.found(1);
    expect(await add(1, 500)).toBe(500);
    await cluster.stop(1);
    for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    expect(await add(1, 0)).toBe(500);
    await cluster.clock.advance(1000);
    expect(cluster.node(2).report().waitsFor).toMatch(/node 2 is not in it/);
    for (const id of [2, 3]) await cluster.run(cluster.node(1).members.add(id));
    expect(await add(3, 1)).toBe(501);
  });

  test('founders with different lists of members are told of it', async () => {
    await cluster.start(1, { with: [1, 2] });
    await cluster.start(2, { with: [1, 2, 3] });
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(6000);
    expect(cluster.node(1).report().waitsFor).toMatch(
      /node 2 was started with node 1, node 2, node 3/,
    );
    expect(cluster.log.some(line => /^1 warn .*the same `peers`/.test(line))).toBe(true);
  });
});

describe('a member that lost its disk', () => {
  test('waits beside a living quorum, and votes again once it was taken back', async () => {
    await cluster.found(1, 2, 3);
    expect(await add(1, 7)).toBe(7);
    await cluster.stop(3);
    cluster.wipe(3);
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(1000);
    expect(cluster.node(3).report().raft.currentTerm).toBe(0);
    expect(cluster.node(3).report().waitsFor).toMatch(/members\.replace\(3\)/);
    await cluster.run(cluster.node(2).members.replace(3));
    await cluster.stop(1);
    await cluster.leader();
    expect(await add(3)).toBe(8);
  });

  test('is taken back by itself if it asks for it, also when all lose theirs one after the other', async () => {
    await cluster.found(1, 2, 3);
    expect(await add(1, 9)).toBe(9);
    for (const node of [1, 2, 3]) {
      await cluster.stop(node);
      cluster.wipe(node);
      await cluster.start(node, { with: [1, 2, 3], rejoin: true });
      await votes(node);
    }
    expect(await add(2, 0)).toBe(9);
  });
});

describe('members without volumes that are restarted one after the other', () => {
  async function restartEmpty(id: number): Promise<void> {
    await cluster.stop(id);
    cluster.wipe(id);
    await cluster.start(id, { with: [1, 2, 3], rejoin: true });
  }

  test('keep the data when the next one waits until the last one is ready', async () => {
    await cluster.found(1, 2, 3);
    expect(await add(1, 9)).toBe(9);
    for (const id of [3, 2, 1]) {
      await restartEmpty(id);
      const problems = new Set<string | null>();
      await cluster.clock.until(() => {
        const { isReady, problem } = cluster.node(id).health();
        problems.add(problem);
        return isReady;
      });
      expect(problems).toContain('the node is catching up before it becomes a full member');
    }
    expect(await add(2, 0)).toBe(9);
  });

  test.each([[[1, 2, 3]], [[3, 2, 1]]])(
    'in the order %j, lose it when nobody waits, and say so',
    async order => {
      await cluster.found(1, 2, 3);
      await add(1, 9);
      for (const id of order) {
        await restartEmpty(id);
        await cluster.clock.advance(200);
      }
      await cluster.leader();
      expect(await add(2, 0)).toBe(0);
      const losses = cluster.log.filter(line =>
        /error the data of the cluster of node 1/.test(line),
      );
      expect(losses.length).toBeGreaterThan(0);
    },
  );
});

describe('a member that comes back with its data', () => {
  test.each(['started again', 'cut off'])('is ready once it has caught up: %s', async how => {
    await cluster.found(1, 2, 3);
    const { id: leader } = await cluster.leader();
    const id = leader === 3 ? 2 : 3;
    if (how === 'cut off') cluster.network.isolate(id);
    else await cluster.stop(id);
    for (let i = 0; i < 40; i++) await add(leader);
    await cluster.clock.advance(1000);
    cluster.network.healAll();
    // It hears the leader, and what it lacks takes its time.
    cluster.network.stall(leader, id, 'snapshot');
    if (how === 'started again') await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.until(() => cluster.node(id).leader !== 0);
    await cluster.clock.advance(30_000);
    expect(cluster.node(id).health()).toEqual({
      isLive: true,
      isReady: false,
      problem: 'the node is catching up with the others',
    });
    cluster.network.resume(leader, id, 'snapshot');
    await cluster.clock.until(() => cluster.node(id).health().isReady);
    expect(cluster.node(id).localRead(({ value }) => value)).toBe(40);
  });
});

describe('a member that moved and then lost its disk', () => {
  test.each(['host-2:1', 'third:1'])('is taken back in one go at %s', async address => {
    await cluster.found(1, 2, 3);
    const from = await cluster.leader();
    const id = [2, 3, 1].find(other => other !== from.id)!;
    await cluster.stop(id);
    await cluster.start(id, { with: [1, 2, 3], address: 'second:1' });
    await cluster.clock.advance(1000);
    await cluster.stop(id);
    cluster.wipe(id);
    await cluster.start(id, { with: [1, 2, 3], rejoin: true, address });
    await votes(id);
    expect(await add(id)).toBe(1);
    const steps = cluster.log.filter(line => /members: .* as requested/.test(line));
    expect(steps.map(line => line.replace(/^.*members: (\w+) .*$/, '$1'))).toEqual([
      'remove',
      'addLearner',
      'addVoter',
    ]);
  });
});

describe('a node without data at the address of a member that is gone', () => {
  test('takes its place under another id if it asks to be taken back', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(3);
    await cluster.start(9, { with: [1, 2, 9], rejoin: true, address: cluster.address(3) });
    await cluster.clock.advance(1000);
    expect(cluster.node(9).report().waitsFor).toMatch(/is a member of its cluster/);
    await votes(9);
    expect((await cluster.leader()).members.list().map(({ id }) => id)).toEqual([1, 2, 9]);
    expect(await add(9)).toBe(1);
  });

  test('waits to be added if it only joins', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(3);
    const address = cluster.address(3);
    await cluster.start(9, { with: [1, 2, 9], rejoin: true, join: true, address });
    await cluster.clock.advance(10_000);
    expect(cluster.node(9).report().waitsFor).toMatch(/node 9 is not in it/);
    await cluster.start(3, { with: [1, 2, 3], address: 'host-3:2' });
    expect(await add(3)).toBe(1);
  });
});

describe('a member on its way', () => {
  test('goes on when the leader dies that was leading it', async () => {
    await cluster.found(1, 2, 3);
    await cluster.start(4, { join: true });
    await cluster.clock.advance(300);
    const leader = await cluster.leader();
    const asked = [1, 2, 3].find(id => id !== leader.id)!;
    const added = cluster.node(asked).members.add(4);
    await cluster.clock.until(() =>
      cluster
        .node(asked)
        .members.list()
        .some(({ isComing }) => isComing),
    );
    await cluster.stop(leader.id);
    await cluster.run(added);
    await votes(4);
    expect(await add(4)).toBe(1);
  });

  test('that loses its disk once more on the way is led again from the beginning', async () => {
    await cluster.found(1, 2, 3);
    const back = async () => {
      await cluster.stop(3);
      cluster.wipe(3);
      await cluster.start(3, { with: [1, 2, 3], rejoin: true });
    };
    // What the leaders send waits, so it does not catch up.
    for (const id of [1, 2]) cluster.network.stall(id, 3, 'messages');
    await back();
    await cluster.clock.until(() =>
      cluster
        .node(1)
        .members.list()
        .some(m => m.isComing),
    );
    await back();
    for (const id of [1, 2]) cluster.network.resume(id, 3, 'messages');
    await votes(3);
    expect(await add(3)).toBe(1);
  });

  test('stays a learner until it is added with a vote', async () => {
    await cluster.found(1, 2, 3);
    await cluster.start(4, { join: true });
    await cluster.clock.advance(300);
    const { members } = cluster.node(1);
    for (const votes of [false, true]) {
      await cluster.run(members.add(4, { votes }));
      expect(members.list().at(-1)).toMatchObject({ id: 4, votes });
    }
    await expect(cluster.run(members.add(4))).rejects.toThrow('is a member already');
  });

  test('may come later when that is said', async () => {
    await cluster.found(1, 2, 3);
    const added = cluster.node(1).members.add(4, { address: 'host-4:1', force: true });
    await cluster.clock.advance(2000);
    expect(cluster.node(1).report().raft.config).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await cluster.start(4, { join: true });
    await cluster.run(added);
    expect(await add(4)).toBe(1);
  });

  test.each([1, 2, 3])('is refused when it has the id of member %i, which lives', async id => {
    await cluster.found(1, 2, 3);
    const impostor = new NodeCluster(cluster, 8);
    await impostor.start(id, { with: [1, 2, 3], rejoin: true, address: 'elsewhere:1' });
    await cluster.clock.advance(10_000);
    expect(cluster.node(id).report().state).toBe('running');
    expect(impostor.node(id).report().waitsFor).toMatch(/its data is gone/);
    expect(await add(id)).toBe(1);
    await impostor.close();
  });

  test('does not keep a removal waiting, and whoever waited for it is told', async () => {
    await cluster.found(1, 2, 3);
    const { members } = cluster.node(1);
    const added = members.add(4, { address: 'host-4:1', force: true });
    await cluster.clock.until(() => members.list().some(({ isComing }) => isComing));
    const told = expect(added).rejects.toMatchObject({ code: 'MEMBERSHIP_CONFLICT' });
    await cluster.run(members.remove(4));
    await told;
    expect(members.list().map(({ id }) => id)).toEqual([1, 2, 3]);
  });
});

describe('addresses', () => {
  // A voter that refuses new members still counts for the quorum, so the next failure would leave no leader.
  test('a voter that was away finds members that it never heard of', async () => {
    await cluster.found(1, 2, 3);
    await add(1);
    await cluster.stop(3);
    for (const [old, node] of [
      [1, 4],
      [2, 5],
    ] as const) {
      await cluster.start(node, { join: true });
      const { members } = cluster.node(node === 4 ? 2 : 4);
      await cluster.run(members.add(node, { address: cluster.address(node) }));
      await cluster.run(members.remove(old));
      await cluster.stop(old);
    }
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(2000);
    await cluster.stop((await cluster.leader()).id);
    await cluster.leader();
    expect(await add(3)).toBe(2);
  });

  test('a member that moved is found by what it says of itself, and the book says so too', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(3);
    await cluster.start(3, { with: [1, 2, 3], address: 'new-host:1' });
    await cluster.clock.advance(1000);
    expect(await add(3)).toBe(1);
    await cluster.stop(1);
    await cluster.start(1, { with: [1, 2] });
    await cluster.clock.advance(1000);
    const links = cluster.node(1).report().links;
    expect(links.find(({ id }) => id === 3)).toMatchObject({
      address: 'new-host:1',
      state: 'connected',
    });
  });

  test('all members moved at once find each other by their settings', async () => {
    await cluster.found(1, 2, 3);
    await add(1);
    await cluster.stop(1, 2, 3);
    const address = (id: number) => `other-${id}:9`;
    for (const id of [1, 2, 3]) cluster.move(id, address(id));
    for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    expect(await add(2)).toBe(2);
  });

  test('a member that moved, and finds nobody where they were, is found once one of them is told', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(3);
    for (const id of [1, 2]) {
      await cluster.stop(id);
      await cluster.start(id, { with: [1, 2], address: `new-${id}:1` });
      await cluster.leader();
    }
    await cluster.start(3, { with: [3], address: 'third:1' });
    await cluster.clock.advance(5000);
    expect(cluster.node(3).leader).toBe(0);
    await cluster.run(cluster.node(1).members.move(3, 'third:1'));
    await cluster.clock.until(() => cluster.node(3).leader !== 0);
  });

  // If the quorum needed its vote, the cluster could not even remove it again.
  test('a new member that does not answer is refused before anything is changed', async () => {
    await cluster.found(1, 2, 3);
    const leader = await cluster.leader();
    const before = leader.report().raft.configIndex;
    const typo = leader.changeMembership([{ kind: 'addVoter', node: 4, address: 'typo:1' }]);
    await expect(cluster.run(typo)).rejects.toMatchObject({ code: 'MEMBER_NOT_FOUND' });
    const other = leader.changeMembership([{ kind: 'addVoter', node: 4, address: 'host-1:1' }]);
    await expect(cluster.run(other)).rejects.toThrow(/node 1 answers there/);
    const nowhere = leader.changeMembership([{ kind: 'addVoter', node: 4 }]);
    await expect(cluster.run(nowhere)).rejects.toMatchObject({ code: 'INVALID_OPTION' });
    expect(leader.report().raft.configIndex).toBe(before);
  });
});

describe('a copy of a member', () => {
  test('stays outside while its original is there, and is found out to be old when that is gone', async () => {
    await cluster.found(1, 2, 3);
    expect(await add(3)).toBe(1);
    await cluster.stop(3);
    const others = new NodeCluster(cluster);
    others.copyDisk(cluster, 3);
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(500);
    const copy = await others.start(3, { with: [1, 2, 3], address: 'clone:1' });
    await cluster.clock.advance(10_000);
    expect(others.log.some(line => /two processes claim to be node 3/.test(line))).toBe(true);
    expect([await add(3), copy.leader]).toEqual([2, 0]);
    await cluster.stop(3);
    await expect(cluster.run(copy.closed)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  });

  test('that was there first takes nobody along when it is stopped', async () => {
    await cluster.found(1, 2, 3);
    expect(await add(3)).toBe(1);
    await cluster.stop(1, 2, 3);
    const others = new NodeCluster(cluster);
    others.copyDisk(cluster, 1);
    // Somebody has put the data of node 1 into the place of node 2.
    await others.start(1, { with: [1, 2, 3], address: 'host-2:1' });
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(2000);
    await cluster.start(1, { with: [1, 2, 3] });
    await cluster.clock.advance(5000);
    await others.stop(1);
    const from = cluster.clock.now();
    await cluster.clock.until(() => [1, 3].every(id => cluster.node(id).leader !== 0));
    expect(cluster.clock.now() - from).toBeLessThan(8000);
    expect(cluster.log.filter(line => /processes claim to be node 3/.test(line))).toEqual([]);
  });
});

describe('a removed member', () => {
  test('is told, ends with its reason, and is not dialed any more', async () => {
    await cluster.found(1, 2, 3);
    const leader = await cluster.leader();
    const gone = [1, 2, 3].find(id => id !== leader.id)!;
    const node = cluster.node(gone);
    await cluster.change({ kind: 'remove', node: gone });
    await expect(cluster.run(node.closed)).rejects.toMatchObject({ code: 'REMOVED' });
    expect(leader.report().links.map(({ id }) => id)).not.toContain(gone);
    expect(await add(leader.id)).toBe(1);
  });

  test('that asked for its own removal gets its answer', async () => {
    await cluster.found(1, 2, 3, 4);
    const leader = await cluster.leader();
    const asked = [1, 2, 3, 4].find(id => id !== leader.id)!;
    const from = cluster.clock.now();
    const call = cluster.node(asked).changeMembership([{ kind: 'remove', node: asked }]);
    expect((await cluster.run(call)).voters).not.toContain(asked);
    expect(cluster.clock.now() - from).toBeLessThan(1000);
  });

  test('may be the leader, which tells the others before it ends', async () => {
    await cluster.found(1, 2, 3);
    const leader = await cluster.leader();
    const call = leader.changeMembership([{ kind: 'remove', node: leader.id }]);
    expect((await cluster.run(call)).voters).toHaveLength(2);
    await expect(cluster.run(leader.closed)).rejects.toMatchObject({ code: 'REMOVED' });
    const rest = [1, 2, 3].find(id => id !== leader.id)!;
    expect(await add(rest)).toBe(1);
  });
});

describe('a quorum that is lost', () => {
  /** Asks for the data of node 1, and answers `isAccepted`. */
  async function recover(isAccepted: boolean): Promise<{ loss: Loss | null; isDone: boolean }> {
    let loss: Loss | null = null;
    const accept = (known: Loss) => {
      loss = known;
      return isAccepted;
    };
    const isDone = await cluster.run(recoverCluster(cluster.settings(1, [1, 2, 3]), accept));
    return { loss, isDone };
  }

  test('is given up only when a person accepts the loss; the data then goes on alone', async () => {
    await cluster.found(1, 2, 3);
    for (let i = 0; i < 5; i++) await add(1);
    const { last } = cluster.node(1).report().raft;
    await cluster.stop(1, 2, 3);
    const asked = await recover(false);
    expect(asked.isDone).toBe(false);
    expect(asked.loss?.last.index).toBeGreaterThanOrEqual(last.index);
    expect(asked.loss?.others[0]).toMatchObject({ id: 2, hasData: false });
    await cluster.start(1, { with: [1, 2, 3] });
    await cluster.clock.advance(3000);
    expect(cluster.node(1).leader).toBe(0);
    await cluster.stop(1);
    expect((await recover(true)).isDone).toBe(true);
    await cluster.start(1, { with: [1, 2, 3] });
    expect(await add(1)).toBe(6);
    // With its old data a former member is none; without it gets its place back.
    await cluster.start(2, { with: [1, 2, 3] });
    cluster.wipe(3);
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.until(() =>
      cluster
        .node(1)
        .members.list()
        .some(m => m.id === 3 && m.votes),
    );
    expect(cluster.node(2).leader).toBe(0);
    expect(await add(3)).toBe(7);
  });

  test('is not found again by members that come with their old data beside the new cluster', async () => {
    await cluster.found(1, 2, 3);
    await add(1, 5);
    await cluster.stop(1, 2, 3);
    await recover(true);
    await cluster.start(1, { with: [1, 2, 3] });
    for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.advance(60_000);
    expect([2, 3].map(id => cluster.node(id).leader)).toEqual([0, 0]);
    const refused = cluster.run(cluster.node(2).propose(1));
    await expect(refused).rejects.toThrow(/the data of node 1 was turned into a new cluster/);
    await expect(refused).rejects.toMatchObject({ outcome: 'not-applied' });
    expect(cluster.log.some(line => /^3 warn .*empty its data directory/.test(line))).toBe(true);
    expect(await add(1)).toBe(6);
    for (const id of [2, 3]) {
      await cluster.stop(id);
      cluster.wipe(id);
      await cluster.start(id, { with: [1, 2, 3] });
      await votes(id);
    }
    expect(await add(3)).toBe(7);
  });

  test('is not found again by restarts while the new cluster is out of reach, for the disks know of it', async () => {
    await cluster.found(1, 2, 3);
    await add(1, 5);
    await cluster.stop(1, 2, 3);
    await recover(true);
    await cluster.start(1, { with: [1, 2, 3] });
    for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.advance(1000);
    await cluster.stop(1, 2, 3);
    for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.advance(60_000);
    expect([2, 3].map(id => cluster.node(id).leader)).toEqual([0, 0]);
    // The old cluster shall go on instead: that takes the same decision as the new one took.
    expect(cluster.node(2).report().waitsFor).toMatch(
      /use recoverCluster\(\) on the old member with/,
    );
    await cluster.stop(2);
    const back = () => cluster.run(recoverCluster(cluster.settings(2, [1, 2, 3]), () => true));
    await expect(back()).rejects.toThrow(/has node 3 at host-3:1 .*Stop them first/);
    await cluster.stop(3);
    expect(await back()).toBe(true);
    await cluster.start(2, { with: [1, 2, 3] });
    expect(await add(2)).toBe(6);
  });

  test('is not found again by members of which one was told of the new cluster: it tells the others', async () => {
    await cluster.found(1, 2, 3);
    await add(1, 5);
    await cluster.stop(1, 2, 3);
    await recover(true);
    for (const id of [1, 2]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.advance(1000);
    await cluster.stop(1);
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(60_000);
    expect([2, 3].map(id => cluster.node(id).leader)).toEqual([0, 0]);
    expect(cluster.node(3).report().waitsFor).toMatch(
      /data of node 1 was turned into .*\(node 2 says so\).*stop all members of both, and use recoverCluster/,
    );
    // As it says: the old cluster shall go on instead.
    await cluster.stop(3);
    const seen: Loss[] = [];
    const back = () => {
      const accept = (loss: Loss) => seen.push(loss) > 0;
      return cluster.run(recoverCluster(cluster.settings(3, [1, 2, 3]), accept));
    };
    await expect(back()).rejects.toThrow(/has node 2 at host-2:1 .*Stop them first/);
    expect(seen[0]!.others[1]).toMatchObject({ id: 2, hasData: true, standsAside: true });
    await cluster.stop(2);
    expect(await back()).toBe(true);
    await cluster.start(3, { with: [1, 2, 3] });
    expect(await add(3)).toBe(6);
  });

  test('is not found again by a majority beside one member that was told', async () => {
    const all = [1, 2, 3, 4, 5];
    await cluster.found(...all);
    await cluster.stop(...all);
    await cluster.run(recoverCluster(cluster.settings(1, all), () => true));
    for (const id of [1, 2]) await cluster.start(id, { with: all });
    await cluster.clock.advance(1000);
    await cluster.stop(1);
    for (const id of [3, 4, 5]) await cluster.start(id, { with: all });
    await cluster.clock.advance(60_000);
    expect([2, 3, 4, 5].map(id => cluster.node(id).leader)).toEqual([0, 0, 0, 0]);
  });

  test('is told to its old members by the new cluster, which they cannot find any more', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(1, 2, 3);
    cluster.move(1, 'elsewhere:1');
    await recover(true);
    await cluster.start(1, { with: [1, 2, 3] });
    cluster.move(1, 'host-1:1');
    await cluster.start(2, { with: [1, 2, 3] });
    await cluster.clock.advance(500);
    await cluster.start(3, { with: [1, 2, 3] });
    await cluster.clock.advance(60_000);
    expect([2, 3].map(id => cluster.node(id).leader)).toEqual([0, 0]);
  });

  test('that went on as the old cluster before it met the new one: both say so, again and again', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await recover(true);
    for (const id of [2, 3]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.leader();
    await cluster.start(1, { with: [1, 2, 3] });
    await cluster.clock.advance(150_000);
    const warnings = cluster.log.filter(line => /error there are two clusters with/.test(line));
    const by = (id: number) => warnings.filter(line => line.startsWith(`${id} `));
    expect([1, 2, 3].map(id => by(id).length)).toEqual([3, 3, 3]);
    expect(by(1)[0]).toMatch(
      /data of node 1 was turned into a new one.*node [23] is a member of the old/,
    );
    expect(by(2)[0]).toMatch(/this one is the old one.*stop all members of the other/);
    // Once one of them is gone, nothing is left to say.
    await cluster.stop(2, 3);
    await cluster.clock.advance(150_000);
    expect(cluster.log.filter(line => /error there are two clusters with/.test(line))).toEqual(
      warnings,
    );
  });

  test('that two members were made to go on from, each alone: both say so, and one can be given up', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await recover(true);
    await cluster.run(recoverCluster(cluster.settings(2, [1, 2, 3]), () => true));
    for (const id of [1, 2]) await cluster.start(id, { with: [1, 2, 3] });
    await cluster.clock.advance(10_000);
    const told = cluster.log.filter(line => /error there are two clusters with/.test(line));
    expect(told).toEqual([
      expect.stringMatching(/recoverCluster\(\) made both, and node [12] is in the other one/),
      expect.stringMatching(/recoverCluster\(\) made both, and node [12] is in the other one/),
    ]);
    expect(new Set(told.map(line => line[0]))).toEqual(new Set(['1', '2']));
    await cluster.stop(2);
    cluster.wipe(2);
    await cluster.start(2, { with: [1, 2, 3], rejoin: true });
    await votes(2);
    await cluster.clock.advance(120_000);
    expect(cluster.log.filter(line => /error there are two clusters with/.test(line))).toEqual(
      told,
    );
  });

  test('leaves a cluster alone that has a leader, though one of its members went on elsewhere', async () => {
    await cluster.found(1, 2, 3, 4, 5);
    await cluster.stop(1);
    const copy = new NodeCluster(cluster, 8);
    copy.copyDisk(cluster, 1);
    // The recovery could not reach the others, which live.
    cluster.network.isolate(1);
    const asked = recoverCluster(copy.settings(1, [1, 2, 3, 4, 5]), () => true);
    expect(await cluster.run(asked)).toBe(true);
    cluster.network.healAll();
    await copy.start(1, { with: [1, 2, 3, 4, 5] });
    await cluster.clock.advance(10_000);
    expect(cluster.log.some(line => /there are two clusters with the same past/.test(line))).toBe(
      true,
    );
    for (const id of [2, 3, 4, 5]) {
      await cluster.stop(id);
      expect(await add(id === 2 ? 3 : 2, 0)).toBe(0);
      await cluster.start(id, { with: [1, 2, 3, 4, 5] });
      await cluster.clock.advance(1000);
    }
    await cluster.stop((await cluster.leader()).id);
    expect((await cluster.leader()).report().state).toBe('running');
    await copy.close();
  });

  test('is given up once: where another member has gone on, the way there is told', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(1, 2, 3);
    expect((await recover(true)).isDone).toBe(true);
    await cluster.start(1, { with: [1, 2, 3] });
    const second = recoverCluster(cluster.settings(2, [1, 2, 3]), () => true);
    await expect(cluster.run(second)).rejects.toThrow(
      /host-1:1 runs in a cluster that goes on wit/,
    );
    cluster.wipe(2);
    await cluster.start(2, { with: [1, 2, 3], rejoin: true });
    await votes(2);
  });

  test('is not given up while another member runs, unless that danger is accepted by name', async () => {
    await cluster.found(1, 2, 3, 4, 5);
    await cluster.stop(1, 2, 3, 4);
    const settings = cluster.settings(1, [1, 2, 3, 4, 5]);
    const refused = cluster.run(recoverCluster(settings, () => true));
    await expect(refused).rejects.toThrow(/has node 5 at host-5:1 .*acceptSecondCluster/);
    const forced = recoverCluster({ ...settings, acceptSecondCluster: true }, () => true);
    expect(await cluster.run(forced)).toBe(true);
  });

  test('is not given up while a majority lives where the settings do not say', async () => {
    await cluster.found(1, 2, 3);
    for (const id of [2, 3]) {
      await cluster.stop(id);
      await cluster.start(id, { with: [1, 2, 3], address: `new-${id}:1` });
      await cluster.clock.advance(1000);
    }
    for (let i = 0; i < 20; i++) await add(1);
    await cluster.stop(1);
    const settings = cluster.settings(1, [1]);
    for (const peers of [settings.peers, { ...settings.peers, 2: 'host-2:1', 3: 'host-3:1' }]) {
      const asked = recoverCluster({ ...settings, peers }, () => true);
      await expect(cluster.run(asked)).rejects.toThrow(/the quorum is not lost/);
    }
  });

  test('is not given up while a majority has its data', async () => {
    await cluster.found(1, 2, 3);
    await cluster.stop(1);
    await expect(recover(true)).rejects.toThrow(/the quorum is not lost/);
  });
});
