// Bugs in what notices disks that go back in time: see mutants.ts.

import type { Mutant } from './mutant.ts';

const loss = (name: string, trap: string, file: string, find: string, replace: string): Mutant => {
  return { name, trap, edits: [{ file: `src/${file}`, find, replace }], stack: 'core' };
};

export const LOSS_MUTANTS: readonly Mutant[] = [
  loss(
    'loss-unnoticed',
    '§3.8, PAR (FAST 18): a node that lost what it acknowledged goes on voting',
    'core/engine/raft/extensions/evidence.ts',
    "return m.kind === 'append' && m.acknowledged > 0 && hasLost(core, m);",
    'return false;',
  ),
  loss(
    'match-not-sent',
    'nobody is told what was counted',
    'core/engine/raft/replication.ts',
    'acknowledged: progress.matchIndex,',
    'acknowledged: 0,',
  ),
  loss(
    'next-sent-as-match',
    'what was sent is taken for acknowledged: healthy nodes stop',
    'core/engine/raft/replication.ts',
    'acknowledged: progress.matchIndex,',
    'acknowledged: progress.nextIndex - 1,',
  ),
  {
    ...loss(
      'loss-by-older-leader',
      'a leader of an older term is believed, whose entries a newer one took back',
      'core/engine/raft/extensions/evidence.ts',
      '  if (m.term < core.currentTerm) return false;\n',
      '',
    ),
    scene: ['test/core/paper/evidence.test.ts', 'deposed leader'],
  },
  {
    ...loss(
      'late-ack-of-reused-id',
      'tikv/raft-rs#571: a member that is added again is credited with an earlier acknowledgement',
      'core/engine/raft/extensions/rounds.ts',
      ' || (round !== 0 && round < progress.firstRound)',
      '',
    ),
    plan: 'reused-ids',
  },
  {
    ...loss(
      'late-install-of-reused-id',
      'a member that is added again is credited with a snapshot that it installed earlier',
      'core/engine/raft/snapshot.ts',
      'if (m.round >= progress.firstRound) ',
      '',
    ),
    plan: 'reused-ids',
  },
  loss(
    'halt-not-obeyed',
    'the core stops and the node around it stays up, mute',
    'core/engine/driver/loop.ts',
    '    if (ready.halt !== null) return this.#fail(haltError(ready.halt, this.#options.words));\n',
    '',
  ),
  loss(
    'condemned-opened',
    'a supervisor starts the node again, and it votes',
    'core/engine/storage/open.ts',
    '    await checkNoDataLossMarker(disk, names);\n',
    '',
  ),
  {
    ...loss(
      'state-ahead-of-log',
      'a state machine that holds more than the log is not noticed',
      'core/engine/driver/recovery.ts',
      '  if (applied.index > lastIndex) {',
      '  if (applied.index < 0) {',
    ),
    scene: [
      'src/core/engine/driver/driver-cluster.long.test.ts',
      'a log that is older than its state',
    ],
  },
  loss(
    'lost-state-not-asked-for',
    'a node whose state is damaged votes and stores, and answers never again',
    'core/engine/raft/append-entries.ts',
    'lacksState: core.log.lacksState,',
    'lacksState: false,',
  ),
  loss(
    'lost-state-refused',
    'a node whose snapshot is damaged refuses to start, though the others have the state',
    'core/engine/driver/recovery.ts',
    'if (!isLost || !hasOtherVoters(store.identity.nodeId, recovered)) throw error;',
    'throw error;',
  ),
];
