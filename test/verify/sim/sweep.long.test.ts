import { describe, expect, test } from 'vitest';
import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import {
  FAULT_CLASSES,
  NODE_FAULT_CLASSES,
  PROPERTIES,
  sweep,
  workloadFor,
} from '../../../src/verify/sim/simulator.ts';

type Plan = NonNullable<Parameters<typeof sweep>[0]['plan']>;

/** What speaks only when something is broken, and what other stacks look at. */
const ELSEWHERE =
  /^(A-24 undecided|effects|history|caughtUp|repair|A-30|A-3[2-37-9]|A-4[0-5]|A-51|A-53|corruption|own|once|answer|intime|changes|schema|stopped|holder|due|map|founding|handOver|settles|declared|flapping|reportedLoss|chosenBackup|resized|restored|snapshotIsolated|noLoss|outage|readLease)$/;
const OF_SERVERS = [
  'access',
  'released',
  'oneCluster',
  'announcedLoss',
  'lastBackup',
  'retention',
  'ownData',
  'heals',
  'verdict',
];
const NEED_CRASH: readonly string[] = ['held', 'tornWrites'];
const SHORT = { durationMs: 5000 } as const;

/** Runs the seeds, and expects that none fails. */
async function soundSweep(stack: 'core' | 'kv' | 'node', plan: Plan, last: number, first = 1) {
  const summary = await sweep({ first, last, stack, createWorkload: workloadFor(stack), plan });
  expect(summary.failures, JSON.stringify(plan)).toEqual([]);
  return summary;
}

describe('a sweep', { timeout: 120_000 }, () => {
  test('100 short seeds of the core break nothing', async () => {
    const summary = await soundSweep('core', SHORT, 100);
    expect(summary.seeds).toBe(100);
    // A sweep that never commits or never elects proves nothing.
    expect(summary.acknowledged).toBeGreaterThan(1500);
    expect(summary.elections).toBeGreaterThan(100);
    for (const id of Object.keys(PROPERTIES)) {
      if (!ELSEWHERE.test(id) && !OF_SERVERS.includes(id))
        expect(summary.checks[id] ?? 0, id).toBeGreaterThan(0);
    }
  });

  test('seeds of servers check their own properties', async () => {
    const plan = {
      servers: true,
      nodes: 1,
      durationMs: 100_000,
      operationsPerSecond: 4,
      classes: [],
    };
    const summary = await soundSweep('core', plan, 2);
    for (const id of OF_SERVERS) expect(summary.checks[id] ?? 0, id).toBeGreaterThan(0);
  });

  test('seeds that restore on purpose check the chosen backup', async () => {
    const plan = { nodes: 1, durationMs: 1000, classes: ['restoreOnPurpose'] } as const;
    const summary = await soundSweep('core', plan, 4);
    expect(summary.checks['chosenBackup']).toBeGreaterThan(0);
  });

  test('30 seeds with the key-value store break nothing', async () => {
    const summary = await soundSweep('kv', SHORT, 30);
    expect(summary.acknowledged).toBeGreaterThan(300);
    // Leases, and reads of the past beside compactions, which no history of clients judges.
    for (const id of ['A-32', 'A-33', 'caughtUp'])
      expect(summary.checks[id], id).toBeGreaterThan(20);
    expect(summary.marks['leaseWithKeysRevoked']).toBeGreaterThan(0);
  });

  test('10 seeds with nodes as users embed them break nothing', async () => {
    const summary = await soundSweep('node', SHORT, 10);
    expect(summary.acknowledged).toBeGreaterThan(150);
    for (const id of ['A-13', 'A-22', 'A-24', 'answer', 'changes', 'once']) {
      expect(summary.checks[id] ?? 0, id).toBeGreaterThan(0);
    }
    expect(summary.faults['close']).toBeGreaterThan(0);
    for (const mark of ['mistakeRefused', 'keyRetried', 'changeAfterResume'])
      expect(summary.marks[mark], mark).toBeGreaterThan(0);
  });

  test('3 seeds with stored schedules break nothing', async () => {
    const summary = await soundSweep('node', NAMED_PLANS.stored!('node'), 3);
    expect(summary.checks.due).toBeGreaterThan(100);
  });

  test('3 seeds with migrations in rolling updates break nothing', async () => {
    const summary = await soundSweep('node', NAMED_PLANS.migrations!('node'), 3);
    // The first of each run creates the schema.
    expect(summary.marks['migrated']).toBeGreaterThan(3);
    expect(summary.checks.schema).toBeGreaterThan(100);
  });

  test('every kind of state changes while a snapshot is written', async () => {
    const busy = { nodes: 3, sessionShare: 1, operationsPerSecond: 20, snapshotCount: 20 };
    const calm = { classes: ['snapshot' as const], durationMs: 6000, liveness: false };
    const plan = { ...NAMED_PLANS.stored!('node'), ...busy, ...calm };
    // Seed 5 is the first whose nodes also use locks and maps.
    const summary = await soundSweep('node', plan, 5, 5);
    for (const kind of ['machine', 'maps', 'locks', 'stored-schedules', 'sessions'])
      expect(summary.marks[`changedDuringSnapshot.${kind}`], kind).toBeGreaterThan(0);
  });

  test('nodes that come back empty, or elsewhere, harm nobody', async () => {
    const classes = [...NODE_FAULT_CLASSES, 'crash' as const, 'lostDisk' as const];
    const plan = { nodes: 3, durationMs: 15_000, faultEveryMs: 1500, classes, emptyDiskShare: 1 };
    const summary = await soundSweep('node', plan, 6);
    for (const name of NODE_FAULT_CLASSES) expect(summary.faults[name], name).toBeGreaterThan(0);
    expect(summary.marks['startedEmpty']).toBeGreaterThan(0);
  });

  test('every class of fault happens when it is asked for', async () => {
    const rate = (name: string, wanted: string) => (name === wanted ? 0.05 : 0);
    for (const name of FAULT_CLASSES) {
      const plan = {
        durationMs: 4000,
        liveness: false,
        nodes: 3,
        // Both need a restart, and messages or writes that are under way then.
        classes: NEED_CRASH.includes(name) ? [name, 'crash' as const] : [name],
        delayMs: name === 'held' || name === 'delay' ? 40 : 1,
        syncMs: name === 'tornWrites' ? 40 : 1,
        faultEveryMs: 500,
        operationsPerSecond: 20,
        encode: name === 'corrupt',
        lossRate: rate(name, 'loss'),
        duplicateRate: rate(name, 'duplicate'),
        reorderRate: rate(name, 'reorder'),
        corruptRate: rate(name, 'corrupt'),
      };
      const summary = await soundSweep('core', plan, 3);
      expect(summary.faults[name] ?? 0, name).toBeGreaterThan(0);
    }
  });

  test('damage beyond what a cluster can survive stops it, and makes it say nothing wrong', async () => {
    const plan = {
      durationMs: 10_000,
      nodes: 3,
      classes: ['bitRot', 'staleSector', 'misdirected', 'lostDisk', 'crash'],
      faultEveryMs: 500,
      beyondAtlas: true,
    } as const;
    const { marks } = await soundSweep('core', plan, 12);
    for (const mark of ['beyondAtlas', 'refusedDamage']) {
      expect(marks[mark], mark).toBeGreaterThan(0);
    }
  });

  test('a damaged copy of the state costs no node its life', async () => {
    const plan = {
      durationMs: 20_000,
      nodes: 3,
      classes: ['bitRot', 'snapshot', 'partition', 'crash', 'slowDisk'],
      durableMachine: true,
      faultEveryMs: 400,
      snapshotCount: 10,
      trailingEntries: 2,
      snapshotChunkBytes: 256,
      operationsPerSecond: 32,
    } as const;
    const { marks } = await soundSweep('core', plan, 30);
    expect(marks.copyRotted).toBeGreaterThan(0);
  });

  test('a lost disk that an empty one replaces under the old id is found out, and harms nobody', async () => {
    const plan = {
      durationMs: 10_000,
      nodes: 5,
      // A leader that lives on tells the node; a new one would fill it again.
      classes: ['lostDisk'],
      faultEveryMs: 2000,
      emptyDiskShare: 1,
    } as const;
    const { marks } = await soundSweep('core', plan, 12);
    for (const mark of ['startedEmpty', 'lossDetected', 'refusedCondemned']) {
      expect(marks[mark], mark).toBeGreaterThan(0);
    }
  });

  test('what should happen now and then does', async () => {
    const plan = {
      durationMs: 15_000,
      nodes: 3,
      classes: ['membership', 'snapshot', 'crash', 'transfer', 'fullDisk', 'fsyncError'],
      faultEveryMs: 600,
      snapshotCount: 20,
      trailingEntries: 0,
      operationsPerSecond: 30,
    } as const;
    const { marks } = await soundSweep('core', plan, 12);
    const wanted = [
      'membershipChanged',
      'outsiderHeard',
      'recoveredLog',
      'recoveredSnapshot',
      'jointConfiguration',
      'snapshotInstalled',
      'leadershipTransferred',
      'stoppedBySyncError',
      'stoppedByFullDisk',
    ];
    for (const mark of wanted) expect(marks[mark], mark).toBeGreaterThan(0);
  });
});
