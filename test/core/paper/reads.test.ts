// Linearizable reads (§6.4) and leases (§6.4.1).

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { DEFAULTS } from '../../../src/core/engine/raft/config.ts';
import { CoreCluster } from '../../support/core-cluster.ts';

describe('ReadIndex', () => {
  test('§6.4: a read is good once a quorum has confirmed the leadership', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    const read = c.read(1);
    assert.equal(c.readState(1, read), undefined);
    c.deliverAll();
    assert.equal(c.readState(1, read)?.index, c.report(1).commitIndex);
  });

  test('§6.4: answers to older rounds do not confirm a newer read', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.tick(1);
    c.deliverAll(m => m.kind === 'append');
    const old = c.take();
    const read = c.read(1);
    for (const m of old) c.deliver(m);
    assert.equal(c.readState(1, read), undefined);
    c.deliverAll();
    assert.ok(c.readState(1, read));
  });

  test('§6.4: an early read of a new leader waits for the first commit of the term', () => {
    const c = new CoreCluster([1, 2, 3], { checkQuorum: false, preVote: false });
    c.elect(1);
    c.propose(1, 'a');
    c.deliverAll();
    c.campaign(2);
    c.deliverAll(m => m.kind === 'voteRequest' || m.kind === 'voteReply');
    assert.equal(c.report(2).role, 'leader');
    const read = c.read(2);
    assert.equal(c.report(2).pendingReads, 1);
    c.deliverAll();
    assert.equal(c.readState(2, read)?.index, 3);
  });

  test('§6.4: a deposed leader answers none of its reads', () => {
    const c = new CoreCluster([1, 2, 3], { checkQuorum: false, preVote: false });
    c.elect(1);
    c.isolate(1);
    c.campaign(2);
    c.deliverAll();
    const read = c.read(1);
    c.run(5);
    assert.equal(c.readState(1, read), undefined);
    c.heal();
    c.run(5);
    assert.equal(c.readState(1, read)?.index, null);
  });

  test('§6.4: a follower reads at the leader’s index', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.propose(1, 'a');
    c.deliverAll();
    const read = c.read(3);
    c.deliverAll();
    assert.equal(c.readState(3, read)?.index, 2);
  });

  test('§6.4: a read without a leader is sent back at once', () => {
    const c = new CoreCluster([1, 2, 3]);
    assert.equal(c.readState(1, c.read(1))?.index, null);
  });

  test('§6.4: a single node confirms itself', () => {
    const c = new CoreCluster([1]);
    c.elect(1);
    assert.equal(c.readState(1, c.read(1))?.index, 1);
  });
});

describe('A follower’s request for a read index', () => {
  /** The kinds of the messages with which node 1, the leader, reacts to a read on node 3. */
  function reaction(c: CoreCluster, change = {}): string[] {
    c.read(3);
    const [request, ...more] = c.take();
    assert.deepEqual([request!.kind, more], ['readIndex', []]);
    c.deliver({ ...request!, ...change });
    return [...new Set(c.take().map(({ kind }) => kind))];
  }

  function led(ids: number[]): CoreCluster {
    const c = new CoreCluster(ids);
    c.elect(1);
    c.run(2);
    return c;
  }

  test('§6.4: is answered with one message if the two are a quorum', () => {
    assert.deepEqual(reaction(led([1, 2, 3])), ['readIndexReply']);
  });

  test('§6.4: needs a round if they are no quorum, or its term is older', () => {
    assert.deepEqual(reaction(led([1, 2, 3, 4])), ['append']);
    assert.deepEqual(reaction(led([1, 2, 3]), { term: 0 }), ['append']);
  });

  test('§6.4: needs a round after a broken link, and from a learner', () => {
    const broken = led([1, 2, 3]);
    broken.step(1, { kind: 'unreachable', peer: 3 });
    broken.take();
    assert.deepEqual(reaction(broken), ['append']);
    const c = led([1, 2, 3]);
    c.change(1, [{ kind: 'addLearner', node: 3 }]);
    c.run(2);
    assert.deepEqual(reaction(c), ['append']);
  });

  test('§6.4: confirms no other read', () => {
    const c = led([1, 2, 3]);
    const own = c.read(1);
    c.take();
    assert.deepEqual(reaction(c), ['readIndexReply']);
    assert.equal(c.readState(1, own), undefined);
  });
});

describe('Leases', () => {
  const leased = { leaseReads: true, electionTicks: 20, heartbeatTicks: 1 };

  function leasedLeader(): CoreCluster {
    const c = new CoreCluster([1, 2, 3], leased);
    c.tickAll(20);
    c.take();
    c.elect(1);
    c.run(2);
    return c;
  }

  test('§6.4.1: with a fresh lease a read needs no round', () => {
    const c = leasedLeader();
    assert.ok(c.readState(1, c.read(1)));
  });

  test('§6.4.1: the lease ends before a quorum could elect another leader', () => {
    const c = leasedLeader();
    c.isolate(1);
    c.tick(1, 18);
    assert.equal(c.report(1).role, 'leader');
    assert.equal(c.readState(1, c.read(1)), undefined);
  });

  test('§6.4.1: a lease lasts no longer than the others are patient, whose settings may differ', () => {
    const c = leasedLeader();
    const { electionTicks, tickMs } = DEFAULTS;
    const patienceMs = (electionTicks * tickMs) / 2;
    c.tick(1);
    c.deliverAll(m => m.kind === 'append');
    for (const m of c.take()) c.deliver(m.kind === 'appendAccepted' ? { ...m, patienceMs } : m);
    assert.ok(c.readState(1, c.read(1)), 'it has a lease');
    c.isolate(1);
    c.tick(1, electionTicks / 2);
    assert.equal(c.readState(1, c.read(1)), undefined);
  });

  test('§6.4.1: a node that does not wait for leases gives none', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.tick(1);
    c.deliverAll(m => m.kind === 'append');
    const acks = c.take();
    assert.ok(acks.length > 0);
    for (const m of acks) assert.ok(m.kind === 'appendAccepted' && m.patienceMs === 0);
  });

  test('§6.4.1: no lease holds that began before the machine was suspended', () => {
    const c = leasedLeader();
    assert.ok(c.readState(1, c.read(1)), 'it has a lease');
    c.step(1, { kind: 'suspended' });
    const read = c.read(1);
    assert.equal(c.readState(1, read), undefined);
    c.deliverAll();
    assert.ok(c.readState(1, read), 'a new round confirms it');
  });

  test('§6.4.1: a hand-over ends the lease for the rest of the term', () => {
    const c = leasedLeader();
    c.step(1, { kind: 'transfer', to: 2 });
    c.take(m => m.kind === 'timeoutNow');
    c.run(21);
    assert.equal(c.report(1).role, 'leader');
    assert.equal(c.readState(1, c.read(1)), undefined);
  });

  // A voter must not vote within a leader's lease, whichever message or restart has raised its term.
  describe('a newer term that comes with a late answer', () => {
    const last = { term: 9, index: 9 };
    const ask = { kind: 'voteRequest', from: 2, to: 3, term: 2, last, preVote: false } as const;

    /** Node 3 has confirmed the leader's lease, and then adopts term 2. */
    function deposed(): CoreCluster {
      const c = leasedLeader();
      const refusal = { kind: 'voteReply', from: 2, to: 3, term: 2, preVote: true } as const;
      c.deliver({ ...refusal, granted: false });
      assert.equal(c.report(3).currentTerm, 2);
      c.take();
      return c;
    }

    function isGranted(c: CoreCluster, transfer = false): boolean {
      c.deliver({ ...ask, transfer });
      return c.take().some(m => m.kind === 'voteReply' && m.granted);
    }

    test('does not end the wait for the lease of the leader before', () => {
      const c = deposed();
      assert.equal(isGranted(c), false);
      c.tick(3, 19);
      assert.equal(isGranted(c), false);
      c.tick(3);
      assert.equal(isGranted(c), true);
    });

    test('does not end it for a restarted node either', () => {
      const c = deposed();
      c.crash(3);
      c.restart(3);
      assert.equal(isGranted(c), false);
      c.tick(3, 20);
      assert.equal(isGranted(c), true);
    });

    test('does not keep a node from voting for whom the leader hands over to', () => {
      assert.equal(isGranted(deposed(), true), true);
    });

    test('does not make a node campaign within the lease because it is told to', () => {
      const c = deposed();
      c.campaign(3);
      assert.deepEqual(c.take(), []);
    });
  });

  test('§6.4.1: a restarted node votes for nobody within the lease it may have confirmed', () => {
    const c = leasedLeader();
    c.crash(2);
    c.restart(2);
    const last = { term: 9, index: 9 };
    const ask = { kind: 'voteRequest' as const, from: 3, to: 2, term: 9, preVote: false };
    c.deliver({ ...ask, last, transfer: false });
    assert.deepEqual(
      c.take(m => m.kind === 'voteReply'),
      [],
    );
  });
});
