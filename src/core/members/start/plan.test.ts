// Each row of the manual's table, and the safety rules over all combinations of an empty node's facts.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Introduction } from '../../wire/introduction.ts';
import { encodeEmptyNodeStatus, IMPORT } from '../empty-node-status.ts';
import type { BackupLookup } from '../io.ts';
import type { LineageRecord } from '../lineage.ts';
import type { EmptyFacts } from './empty.ts';
import { planStart, type StartFacts } from './plan.ts';

const member = (id: number, birth = 0) => ({ id, address: `host-${id}`, name: `${id}`, birth });
const settings = { id: 1, birth: 11, peers: [member(1), member(2)], returns: true, restores: true };
const EMPTY = { cluster: 0, index: 0, members: settings.peers } as unknown as Introduction;
const AGREES = {
  ...EMPTY,
  card: encodeEmptyNodeStatus({ restore: { state: 'found', checksum: 'x' } }),
};
const importing = { ...settings, restores: false, imports: 'shop.db' };
const IMPORTS = {
  ...EMPTY,
  card: encodeEmptyNodeStatus({ restore: { state: 'found', checksum: IMPORT } }),
};
const WITH_DATA = { ...EMPTY, cluster: 7, members: [member(1, 10), member(2, 20)] };
const OTHER_LIST = { ...EMPTY, members: [member(2)] };
const FOUND = {
  kind: 'found',
  id: 'x',
  name: 'x',
  checksum: 'x',
  predecessors: [],
  undeclared: [],
  silentMax: 1,
} as const;
const GROWN = { ...FOUND, undeclared: [3, 4, 5].map(id => member(id)), silentMax: 2 };
const NEWER = { cluster: 8 } as LineageRecord;
const DAMAGED = { ...EMPTY, members: [], card: encodeEmptyNodeStatus({ repair: true }) };
const UNREADABLE = { kind: 'unreadable', problem: '' } as const;
const UNDECIDED = { kind: 'undecided', why: 'foreign', candidates: [], toIgnore: [] } as const;

/** @param answers Those of nodes 2, 3 and so on. The others are silent. */
function empty(answers: (Introduction | null)[], more: Partial<EmptyFacts> = {}): StartFacts {
  return {
    ...{
      directory: 'empty',
      settings,
      goal: 'bootstrap',
      lookup: { kind: 'none' },
      waitedMs: 9000,
    },
    answers: new Map(answers.flatMap((answer, i) => (answer ? [[i + 2, answer]] : []))),
    problems: new Map([2, 3, 4, 5].map(id => [id, { problem: 'refused' }])),
    isListOutdated: undefined,
    ...more,
  };
}
const intact = { directory: 'intact', hasLeader: false, successors: [], waitedMs: 0 } as const;
const named = {
  directory: 'named',
  isAccepted: true,
  isUnfinished: false,
  successors: [],
} as const;
const unused = {
  directory: 'unused',
  hasOtherIdentity: true,
  hasInvalidSettings: false,
  hasSetAside: false,
  hasRoom: true,
} as const;

/** A part of the row's text, the facts, and the reason for waiting. */
const ROWS: [string, StartFacts, string?][] = [
  ['It has data', intact],
  ['has not answered', { ...intact, successors: null, waitedMs: 3000 }],
  ['has replaced', { ...intact, successors: [NEWER] }, 'superseded'],
  ['has a leader', { ...intact, successors: [NEWER], hasLeader: true }],
  ['just restored', { ...intact, successors: [NEWER], isJustRestored: true }],
  ['ignore', { ...intact, isIgnored: true }, 'clusterIgnored'],
  ['names it', named],
  ['replaced before', { ...named, successors: [NEWER] }],
  ['damaged', { directory: 'damaged', autoRepair: false }],
  ['--auto-repair', { directory: 'damaged', autoRepair: true }],
  ['removed', { directory: 'removed', autoMembers: false }],
  ['--auto-members', { directory: 'removed', autoMembers: true }],
  ['no room', { ...unused, hasSetAside: true, hasRoom: false }],
  ['locked', { directory: 'unusable' }],
  ['never joined', unused],
  ['invalid', { ...unused, hasInvalidSettings: true }],
  ['has added it', empty([{ ...WITH_DATA, members: [member(1, 11)] }])],
  ['a peer has data', empty([WITH_DATA]), 'dataGone'],
  ['damaged data', empty([DAMAGED]), 'peerNeedsRepair'],
  ['does not answer', empty([]), 'noAnswer'],
  ['may only join', empty([EMPTY], { goal: 'join' }), 'noCluster'],
  ['different members', empty([OTHER_LIST]), 'differentInitialMembers'],
  ['taken its id', empty([], { problems: new Map([[2, { problem: 7 }]]) }), 'noAnswer'],
  ['no backup', empty([EMPTY])],
  [
    'one has [the guard]',
    empty([EMPTY], { settings: { ...settings, refusesEmpty: true } }),
    'emptyRefused',
  ],
  ['all have', empty([IMPORTS], { settings: importing })],
  ['only some', empty([EMPTY], { settings: importing }), 'importsDiffer'],
  [
    'import fails',
    empty([IMPORTS], { settings: importing, lookup: { kind: 'importFailed', problem: '' } }),
    'importFailed',
  ],
  ['the same backup', empty([AGREES], { lookup: FOUND })],
  ['unreadable', empty([EMPTY], { lookup: UNREADABLE }), 'backupUnreadable'],
  ['different backups', empty([EMPTY], { lookup: FOUND }), 'backupsDiffer'],
  ['another cluster', empty([EMPTY], { lookup: UNDECIDED }), 'backupUndecided'],
  ['not declared and has data', empty([AGREES, WITH_DATA], { lookup: GROWN }), 'dataGone'],
  ['do not answer', empty([AGREES], { lookup: GROWN }), 'votersSilent'],
];

test('each row of the table in the manual is what the decision does', () => {
  const page = readFileSync('docs/operate/startup.md', 'utf8');
  const rows = [...page.matchAll(/^\| (.*?) \| ([a-z]+) \|/gm)];
  expect(rows).toHaveLength(ROWS.length);
  for (const [i, [text, facts, code]] of ROWS.entries()) {
    const [, situation, action] = rows[i]!;
    expect(situation).toContain(text);
    expect(planStart(facts), situation).toMatchObject({
      action,
      ...(code && { reason: { code } }),
    });
  }
});

test('of all combinations, only those in which nothing can be lost start a cluster', () => {
  const answers = [null, EMPTY, AGREES, WITH_DATA, OTHER_LIST, DAMAGED];
  const lookups: (BackupLookup | null)[] = [
    null,
    { kind: 'none' },
    FOUND,
    GROWN,
    UNREADABLE,
    UNDECIDED,
  ];
  const pairs = answers.flatMap(peer => answers.map(unlisted => [peer, unlisted]));
  const choices = lookups.flatMap(lookup =>
    [true, false].map(refusesEmpty => ({ lookup, refusesEmpty })),
  );
  for (const [peer = null, unlisted = null] of pairs) {
    for (const { lookup, refusesEmpty } of choices) {
      const more = { lookup, settings: { ...settings, refusesEmpty } };
      const { action } = planStart(empty([peer, unlisted], more));
      const isNew = peer === EMPTY && lookup?.kind === 'none' && !refusesEmpty;
      const isLost =
        peer === AGREES && (lookup === FOUND || (lookup === GROWN && unlisted !== null));
      expect(action === 'bootstrap').toBe(isNew && unlisted !== WITH_DATA);
      expect(action === 'restore').toBe(isLost && unlisted !== WITH_DATA);
      expect(planStart(empty([peer, unlisted], { ...more, goal: 'regainState' })).action).toBe(
        'wait',
      );
    }
  }
});

test('an import never comes before data, a backup or refuseEmptyCluster, and no empty cluster before an import', () => {
  const refuses = { ...EMPTY, card: encodeEmptyNodeStatus({ restore: { state: 'required' } }) };
  const answers = [null, EMPTY, AGREES, IMPORTS, refuses, WITH_DATA, OTHER_LIST, DAMAGED];
  for (const peer of answers)
    for (const unlisted of answers)
      for (const lookup of [null, { kind: 'none' } as const, FOUND, UNREADABLE, UNDECIDED])
        for (const refusesEmpty of [true, false]) {
          const { action } = planStart(
            empty([peer, unlisted], { lookup, settings: { ...importing, refusesEmpty } }),
          );
          const imports = peer === IMPORTS && lookup?.kind === 'none' && !refusesEmpty;
          const restores = peer === AGREES && lookup === FOUND;
          expect(action).toBe((imports || restores) && unlisted !== WITH_DATA ? 'restore' : 'wait');
        }
  expect(planStart(empty([IMPORTS]))).toMatchObject({ reason: { code: 'importsDiffer' } });
});

test('a member that declares only itself first gives the members of a scale-up time to dial it', () => {
  const alone = { ...settings, peers: [member(1)], declares: ['host-1'], restores: false };
  expect(planStart(empty([], { settings: alone, waitedMs: 0 })).action).toBe('wait');
  expect(planStart(empty([WITH_DATA], { settings: alone })).action).toBe('wait');
  expect(planStart(empty([], { settings: alone })).action).toBe('bootstrap');
});

test('a replaced replica keeps the identity that its cluster has given it', () => {
  expect(planStart({ ...unused, hasSetAside: true })).toEqual({ action: 'open' });
});
