// Themed plans. Most seeds draw every setting independently. Three in ten concentrate on one risky area instead:
// constant snapshots, constant membership changes, or leases at their drift limit. A theme overrides only the settings
// that it names.

import type { Prng } from '../time/prng.ts';
import type { FaultClass, Plan } from '../types.ts';
import { ACTIONS, type Action, TRIGGERS, type Trigger } from './targeted-faults.ts';

export const THEMES = [
  'membership',
  'figure8',
  'lease',
  'snapshots',
  'disks',
  'damage',
  'parts',
] as const;
export type Theme = (typeof THEMES)[number];

/** The share of seeds with a theme, and of each among those. */
const THEMED = 0.3;
const DRAWN: readonly Theme[] = [
  ...THEMES.filter(theme => theme !== 'parts'),
  'membership',
  'lease',
  'snapshots',
];

interface ThemeData {
  readonly always: readonly FaultClass[];
  /** Each of these classes is included with probability one half; one listed twice gets two chances. */
  readonly maybe: readonly FaultClass[];
  readonly triggers: readonly Trigger[];
  readonly actions: readonly Action[];
  readonly plan: (chance: Prng) => Partial<Plan>;
}

const DATA: Record<Theme, ThemeData> = {
  // Even numbers of voters, where majorities of consecutive configurations barely overlap, and leaders that are
  // isolated with an unreplicated change.
  membership: {
    always: ['membership', 'ambush'],
    maybe: ['partition', 'crash', 'transfer', 'flap', 'loss', 'duplicate', 'held', 'lostDisk'],
    triggers: ['configured', 'configured', 'elected', 'elected', 'committed', 'truncated'],
    actions: ['alone', 'few', 'crash', 'crashSoon', 'crashAll', 'change', 'changeAlone'],
    plan: chance => ({
      nodes: chance.pick([2, 3, 3, 4, 4, 4, 5]),
      ...fast(chance),
      operationsPerSecond: chance.pick([4, 8, 16]),
    }),
  },
  // Leaders crash right after a minority has their entries (§5.4.2).
  figure8: {
    always: ['ambush'],
    maybe: ['crash', 'transfer', 'slowDisk', 'reorder', 'tornWrites'],
    triggers: ['elected', 'appended', 'appended', 'committed', 'truncated'],
    actions: ['alone', 'few', 'few', 'few', 'crash', 'crashSoon', 'die', 'pause', 'stall'],
    plan: chance => ({
      nodes: chance.pick([3, 5, 5, 5]),
      ...fast(chance),
      operationsPerSecond: chance.pick([4, 8, 16]),
    }),
  },
  // Maximum clock drift, with leaders that are paused, isolated or deposed.
  lease: {
    always: ['ambush'],
    maybe: ['pause', 'partition', 'transfer', 'crash', 'delay', 'clock', 'campaign'],
    triggers: ['elected', 'appended', 'committed', 'voted', 'handedOver', 'handedOver'],
    actions: ['alone', 'few', 'deaf', 'deaf', 'pause', 'pause', 'stall'],
    plan: chance => ({
      nodes: chance.pick([2, 3, 3, 5]),
      ...fast(chance),
      electionTicks: chance.pick([10, 20, 20]),
      leaseReads: true,
      readShare: 0.6,
      clients: chance.between(5, 10),
      operationsPerSecond: chance.pick([32, 64]),
      clientTimeoutMs: 2000,
    }),
  },
  // Logs of a few entries, snapshots in tiny chunks, followers that diverge before they get one.
  snapshots: {
    always: ['snapshot', 'ambush'],
    maybe: ['partition', 'flap', 'crash', 'crashAtOperation', 'reset', 'slowDisk', 'slowDisk'],
    triggers: ['elected', 'appended', 'committed', 'truncated', 'installed'],
    actions: [
      'alone',
      'few',
      'few',
      'flood',
      'flood',
      'stall',
      'stall',
      'crash',
      'crashSoon',
      'die',
    ],
    plan: chance => ({
      nodes: chance.pick([2, 3, 3, 4, 5]),
      ...fast(chance),
      snapshotCount: Math.round(chance.logUniform(2, 20)),
      trailingEntries: chance.pick([0, 0, 2, 10]),
      snapshotChunkBytes: chance.pick([64, 256, 4096]),
      operationsPerSecond: chance.pick([8, 16, 32]),
    }),
  },
  // Writes that are in flight for longer than leaders last.
  disks: {
    always: ['slowDisk', 'ambush'],
    maybe: ['crash', 'crashAtOperation', 'fsyncError', 'tornWrites', 'partition', 'fullDisk'],
    triggers: ['elected', 'appended', 'voted', 'truncated'],
    actions: ['stall', 'stall', 'die', 'crash', 'crashSoon', 'alone', 'flood'],
    plan: chance => ({
      nodes: chance.pick([1, 3, 3, 5]),
      ...fast(chance),
      operationsPerSecond: chance.pick([16, 32]),
    }),
  },
  // Disks that corrupt or lose data, in nodes that restart often.
  damage: {
    always: ['crash'],
    maybe: ['bitRot', 'staleSector', 'misdirected', 'lostDisk', 'tornWrites', 'crashAtOperation'],
    triggers: TRIGGERS,
    actions: ACTIONS,
    plan: chance => ({
      nodes: chance.pick([3, 5, 5]),
      beyondAtlas: chance.chance(0.3),
      faultEveryMs: Math.round(chance.logUniform(300, 1500)),
      operationsPerSecond: chance.pick([8, 16, 32]),
    }),
  },
  // Frequent leader changes send snapshots to followers with longer logs, and every log write is split into parts.
  parts: {
    always: ['snapshot', 'ambush', 'flap', 'transfer', 'campaign'],
    maybe: [],
    triggers: ['elected', 'appended', 'committed', 'truncated', 'installed'],
    actions: [
      'alone',
      'few',
      'few',
      'flood',
      'flood',
      'stall',
      'stall',
      'crash',
      'crashSoon',
      'die',
    ],
    plan: () => ({
      nodes: 5,
      durationMs: 20_000,
      tickMs: 10,
      electionTicks: 6,
      heartbeatTicks: 1,
      faultEveryMs: 50,
      appendEntriesMax: 4096,
      snapshotCount: 2,
      trailingEntries: 0,
      snapshotChunkBytes: 4096,
      batchBytesTarget: 100,
      syncMs: 10,
      clients: 10,
      operationsPerSecond: 128,
      readShare: 0.1,
      probeEveryMs: 50,
    }),
  },
};

export function drawTheme(chance: Prng): Theme | null {
  return chance.chance(THEMED) ? chance.pick(DRAWN) : null;
}

/** Returns the settings that the theme overrides. */
export function themedPlan(theme: Theme, chance: Prng): Partial<Plan> {
  const { always, maybe, plan } = DATA[theme];
  const drawn = maybe.filter(() => chance.chance(0.5));
  const classes = [...new Set([...always, ...drawn])];
  return { classes, ...plan(chance) };
}

/** Draws the trigger and the action of a targeted fault. */
export function drawTargetedFault(
  theme: Theme | null,
  chance: Prng,
): { trigger: Trigger; action: Action } {
  const { triggers, actions } =
    theme === null ? { triggers: TRIGGERS, actions: ACTIONS } : DATA[theme];
  return { trigger: chance.pick(triggers), action: chance.pick(actions) };
}

/** Short elections and frequent faults: much happens in a short run. */
function fast(chance: Prng): Partial<Plan> {
  return {
    durationMs: chance.between(15, 30) * 1000,
    tickMs: chance.pick([10, 20, 50]),
    electionTicks: chance.pick([6, 10]),
    faultEveryMs: Math.round(chance.logUniform(150, 800)),
  };
}
