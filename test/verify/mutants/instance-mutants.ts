// Bugs in the rules by which instances stay one cluster (docs/adr/0031), each with the scene that notices it.

import type { DirectedMutant } from './directed-mutants.ts';

const TRANSCRIPTS = 'test/library/transcripts/instances.long.test.ts';
const CHECKPOINTS = 'test/library/instances/checkpoints.long.test.ts';

/** A bug of one edit, in a file below src/. */
export function bug(
  name: string,
  trap: string,
  [file, find, replace]: readonly [string, string, string],
  scene: DirectedMutant['scene'],
): DirectedMutant {
  return { name, trap, edits: [{ file: `src/${file}.ts`, find, replace }], scene };
}

export const INSTANCE_MUTANTS: readonly DirectedMutant[] = [
  bug(
    'silence-counts-as-refusal',
    'a listed instance that is only cut off is left out of a bootstrap',
    ['library/instances/core/peer-table', 'isRefused !== true ||', 'problem === null ||'],
    [TRANSCRIPTS, 'refusing-addresses'],
  ),
  bug(
    'stale-refusal-counts',
    'an instance that has just dialed in is left out because of an older probe',
    ['library/instances/core/peer-table', ' || probe.isOvertaken', ''],
    [TRANSCRIPTS, 'refusal-overtaken'],
  ),
  bug(
    'first-refusal-counts',
    'a process that is just starting is left out',
    ['library/instances/core/peer-table', 'contact.refusingMs >= REFUSAL_MS_MIN', 'true'],
    [TRANSCRIPTS, 'refusal-too-short'],
  ),
  bug(
    'refusal-always-proves-a-crash',
    'a firewall that rejects splits a cluster that has not opted in',
    [
      'library/instances/core/local-instance',
      'trustsRefusals === true && this.peers',
      'this.peers',
    ],
    [TRANSCRIPTS, 'refusal-is-no-proof'],
  ),
  bug(
    'refusal-predates-the-voter',
    'a voter counts as dead because its address refused before it started',
    ['library/instances/core/peer-table', '?.includes(id) === true', '?.includes !== undefined'],
    ['src/library/instances/core/peer-table.test.ts', 'after the voter was known'],
  ),
  bug(
    'port-closes-before-the-last-save',
    'the next cluster starts from an older checkpoint',
    ['library/instances/clients/client-links', 'this.#inner.suspend?.() ?? ', ''],
    [CHECKPOINTS, 'keeps its address'],
  ),
  bug(
    'capped-answer-proves-death',
    'voters that a resolver leaves out count as dead',
    ['library/instances/core/discovery-list', 'this.#isCapped ? [', 'false ? ['],
    [TRANSCRIPTS, 'capped-answer-is-no-proof'],
  ),
  bug(
    'slow-proposer-is-refused',
    'voters give up on a cluster whose first election is slow',
    ['library/instances/core/joiner', 'if (this.#hearsPromisedCluster) this.#stalledMs = 0;', ''],
    [TRANSCRIPTS, 'slow-election'],
  ),
  bug(
    'restarted-voter-is-awaited',
    'a bootstrap waits for the promise of a voter that has restarted',
    ['library/instances/core/joiner', 'self.peers.isSuperseded(voter)', 'false'],
    ['src/library/instances/core/core.test.ts', 'voter that has restarted'],
  ),
  bug(
    'failed-load-starts-empty',
    'a store that cannot be read passes for an empty one',
    [
      'library/instances/core/checkpoint-load',
      "kind === 'loaded') return",
      "kind === 'loaded' || kind === 'failed') return",
    ],
    [CHECKPOINTS, 'blocks an empty start'],
  ),
  bug(
    'claim-conflict-ignored',
    'a bootstrap goes on from a checkpoint that has been replaced',
    [
      'library/instances/core/joiner',
      "outcome === 'saved'",
      "outcome === 'saved' || outcome === 'conflict'",
    ],
    [TRANSCRIPTS, 'checkpoint.txt'],
  ),
  bug(
    'older-checkpoint-wins',
    "a checkpoint replaces a survivor's newer state",
    ['library/instances/core/bootstrap-plan', ' && checkpoint.index > ownIndex', ''],
    [TRANSCRIPTS, 'checkpoint-and-survivor'],
  ),
  bug(
    'stale-writer-overwrites',
    'a late save of an earlier cluster replaces a newer checkpoint',
    [
      'library/instances/state/checkpoints',
      '.content(), version);',
      '.content(), { ...version, generation: Infinity });',
    ],
    [CHECKPOINTS, 'a late save'],
  ),
  bug(
    'no-save-at-the-last-stop',
    'a graceful stop leaves no checkpoint of the latest writes, and does not release the lease',
    ['library/instances/host/instance', 'mayBeLast && !this.#lacksState', 'false'],
    ['test/library/instances/lease.long.test.ts', 'the last save outlasts'],
  ),
  {
    name: 'running-cluster-ignored',
    trap: 'bootstrap: an instance that has heard of a cluster founds another',
    edits: [
      {
        file: 'src/library/instances/core/joiner.ts',
        find: 'if (host !== undefined) return this.#join(host);',
        replace: '',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'hears of a cluster'],
  },
  {
    name: 'too-few-found',
    trap: 'bootstrap: the first instances to be listed found by themselves',
    edits: [
      {
        file: 'src/library/instances/core/bootstrap-plan.ts',
        find: 'list.length < settings.foundersMin',
        replace: 'false',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'tooFew'],
  },
  {
    name: 'promise-with-any-list',
    trap: 'bootstrap: an instance that sees more than the founder promises',
    edits: [
      {
        file: 'src/library/instances/core/joiner.ts',
        find: ' || !hasSameList(self.peers.list, proposer)',
        replace: '',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'another list'],
  },
  {
    name: 'voters-promise-alone',
    trap: 'bootstrap: the founder does not wait for all promises',
    edits: [
      {
        file: 'src/library/instances/core/joiner.ts',
        find: 'draft.participants.every(',
        replace: 'draft.voters.every(',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'majority are not enough'],
  },
  {
    name: 'promise-times-out',
    trap: 'bootstrap: silence frees an instance',
    edits: [
      {
        file: 'src/library/instances/core/joiner.ts',
        find: ' && self.isLost(voterSet)',
        replace: '',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'no promise times out'],
  },
  {
    name: 'yields-to-a-ghost',
    trap: 'a working cluster ends for one that a paused process remembers',
    edits: [
      {
        file: 'src/library/instances/core/split-brain.ts',
        find: '!rival.outlives.includes(this.#self.promisedCluster)',
        replace: 'false',
      },
    ],
    scene: ['src/library/instances/core/core.test.ts', 'proved its leader'],
  },
  {
    name: 'tokens-not-lifted',
    trap: 'resources that saw a younger cluster refuse the holders of the older',
    edits: [
      {
        file: 'src/library/instances/core/admit.ts',
        find: 'token > copy.token',
        replace: 'false',
      },
    ],
    scene: ['test/library/instances/instance.long.test.ts', 'two clusters that meet'],
  },
  {
    name: 'guest-skips-a-gap',
    trap: 'a client that missed news goes on with its old table of locks',
    edits: [
      {
        file: 'src/library/instances/guests/guest.ts',
        find: 'update.after > this.index',
        replace: 'this.index === 0',
      },
    ],
    scene: ['test/library/instances/clients.long.test.ts', 'missed an update'],
  },
  {
    name: 'guest-denies-a-sent-call',
    trap: 'a client reports a call that the leader may have made as not applied',
    edits: [
      {
        file: 'src/library/instances/calls/pending-calls.ts',
        find: "isHarmless ? 'not-applied' : 'unknown'",
        replace: "'not-applied'",
      },
    ],
    scene: ['test/library/instances/clients.long.test.ts', 'sent calls from unsent'],
  },
];
