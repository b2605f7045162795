// Each situation of a starting member, and the safety rules over all combinations of an empty node's facts.

import { expect, test } from 'vitest';
import type { Introduction } from '../../engine/wire/introduction.ts';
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
    directory: 'empty',
    settings,
    goal: 'bootstrap',
    lookup: { kind: 'none' },
    waitedMs: 9000,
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

/** The situation, the action, the facts, and the reason for waiting. */
const ROWS: [string, string, StartFacts, string?][] = [
  ['it has data', 'open', intact],
  [
    'it has data, and the backup location is missing or has not answered for 3 seconds',
    'open',
    { ...intact, successors: null, waitedMs: 3000 },
  ],
  [
    'it has data that a restored or recovered cluster has replaced',
    'wait',
    { ...intact, successors: [NEWER] },
    'superseded',
  ],
  [
    'it has such replaced data, but its cluster still has a leader',
    'open',
    { ...intact, successors: [NEWER], hasLeader: true },
  ],
  [
    'it was just restored by hand, and an earlier attempt with the same id was replaced',
    'open',
    { ...intact, successors: [NEWER], isJustRestored: true },
  ],
  [
    'it has the data of a cluster that its --backup-ignore-clusters names',
    'wait',
    { ...intact, isIgnored: true },
    'clusterIgnored',
  ],
  ['--recover-from names it and its cluster', 'recover', named],
  ['--recover-from names data that was replaced before', 'open', { ...named, successors: [NEWER] }],
  ['its data is damaged', 'refuse', { directory: 'damaged', autoRepair: false }],
  [
    'its data is damaged, with --auto-repair',
    'replace',
    { directory: 'damaged', autoRepair: true },
  ],
  ['it was removed', 'refuse', { directory: 'removed', autoMembers: false }],
  ['it was removed, with --auto-members', 'replace', { directory: 'removed', autoMembers: true }],
  [
    'it was replaced, and has no room for a new copy',
    'refuse',
    { ...unused, hasSetAside: true, hasRoom: false },
  ],
  [
    "its directory is locked, forbidden, another node's, or from a newer release",
    'refuse',
    { directory: 'unusable' },
  ],
  ['it has never joined, and its id, address or cluster token has changed', 'replace', unused],
  [
    'it has never joined, and its --initial-* flags are invalid',
    'refuse',
    { ...unused, hasInvalidSettings: true },
  ],
  [
    'it is empty, and a cluster has added it',
    'join',
    empty([{ ...WITH_DATA, members: [member(1, 11)] }]),
  ],
  ['it is empty, and a peer has data', 'wait', empty([WITH_DATA]), 'dataGone'],
  [
    'it is empty, and only a peer with damaged data answers',
    'wait',
    empty([DAMAGED]),
    'peerNeedsRepair',
  ],
  ['it is empty, and an initial member does not answer', 'wait', empty([]), 'noAnswer'],
  [
    'it is empty, and may only join, as with --initial-cluster-state existing',
    'wait',
    empty([EMPTY], { goal: 'join' }),
    'noCluster',
  ],
  [
    'all are empty, but list different members',
    'wait',
    empty([OTHER_LIST]),
    'differentInitialMembers',
  ],
  [
    'all are empty, but one has taken its id from a cluster that is now gone',
    'wait',
    empty([], { problems: new Map([[2, { problem: 7 }]]) }),
    'noAnswer',
  ],
  ['all are empty, and there is no backup', 'bootstrap', empty([EMPTY])],
  [
    'all are empty, there is no backup, and one has the guard',
    'wait',
    empty([EMPTY], { settings: { ...settings, refusesEmpty: true } }),
    'emptyRefused',
  ],
  [
    'all are empty, there is no backup, and all have importFrom',
    'restore',
    empty([IMPORTS], { settings: importing }),
  ],
  [
    'all are empty, there is no backup, and only some would import',
    'wait',
    empty([EMPTY], { settings: importing }),
    'importsDiffer',
  ],
  [
    'all are empty, there is no backup, and the import fails',
    'wait',
    empty([IMPORTS], { settings: importing, lookup: { kind: 'importFailed', problem: '' } }),
    'importFailed',
  ],
  ['all are empty, and choose the same backup', 'restore', empty([AGREES], { lookup: FOUND })],
  [
    'all are empty, and the location is unreadable or the backup damaged',
    'wait',
    empty([EMPTY], { lookup: UNREADABLE }),
    'backupUnreadable',
  ],
  [
    'all are empty, and choose different backups',
    'wait',
    empty([EMPTY], { lookup: FOUND }),
    'backupsDiffer',
  ],
  [
    'all are empty, and the backups belong to another cluster, or to several',
    'wait',
    empty([EMPTY], { lookup: UNDECIDED }),
    'backupUndecided',
  ],
  [
    'all are empty, and the backup names a voter that is not declared and has data',
    'wait',
    empty([AGREES, WITH_DATA], { lookup: GROWN }),
    'dataGone',
  ],
  [
    'all are empty, and most voters that the backup names are not declared and do not answer',
    'wait',
    empty([AGREES], { lookup: GROWN }),
    'votersSilent',
  ],
];

test.for(ROWS)('%s: %s', ([, action, facts, code]) => {
  expect(planStart(facts)).toMatchObject({ action, ...(code && { reason: { code } }) });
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
