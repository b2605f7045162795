// Bugs in the rules by which instances stay one cluster (docs/adr/0031), each with the scene that notices it.

import type { DirectedMutant } from './directed-mutants.ts';

export const INSTANCE_MUTANTS: readonly DirectedMutant[] = [
  {
    name: 'running-cluster-ignored',
    trap: 'founding, rule 1: an instance that has heard of a cluster founds another',
    edits: [
      {
        file: 'src/members/instances/joiner.ts',
        find: 'if (host !== undefined) return this.#join(host);',
        replace: '',
      },
    ],
    scene: ['src/members/instances/core.test.ts', 'hears of a cluster'],
  },
  {
    name: 'too-few-found',
    trap: 'founding, rule 2: the first instances to be listed found by themselves',
    edits: [
      {
        file: 'src/members/instances/joiner.ts',
        find: 'list.length < settings.foundersMin',
        replace: 'false',
      },
    ],
    scene: ['src/members/instances/core.test.ts', 'tooFew'],
  },
  {
    name: 'promise-with-any-list',
    trap: 'founding, rule 3: an instance that sees more than the founder promises',
    edits: [
      {
        file: 'src/members/instances/joiner.ts',
        find: ' || !this.#hasSameList(proposer)',
        replace: '',
      },
    ],
    scene: ['src/members/instances/core.test.ts', 'another list'],
  },
  {
    name: 'voters-promise-alone',
    trap: 'founding, rule 4: the founder does not wait for all promises',
    edits: [
      {
        file: 'src/members/instances/joiner.ts',
        find: 'stage.participants.every(',
        replace: 'stage.voters.every(',
      },
    ],
    scene: ['src/members/instances/core.test.ts', 'majority are not enough'],
  },
  {
    name: 'promise-times-out',
    trap: 'founding, rule 5: silence frees an instance',
    edits: [
      { file: 'src/members/instances/joiner.ts', find: ' && self.isLost(voterSet)', replace: '' },
    ],
    scene: ['src/members/instances/core.test.ts', 'no promise times out'],
  },
  {
    name: 'yields-to-a-ghost',
    trap: 'a working cluster ends for one that a paused process remembers',
    edits: [
      {
        file: 'src/members/instances/split-brain.ts',
        find: '!rival.outlives.includes(this.#self.promisedCluster)',
        replace: 'false',
      },
    ],
    scene: ['src/members/instances/core.test.ts', 'proved its leader'],
  },
  {
    name: 'tokens-not-lifted',
    trap: 'resources that saw a younger cluster refuse the holders of the older',
    edits: [
      {
        file: 'src/members/instances/admit.ts',
        find: 'token > facts.copy.token',
        replace: 'false',
      },
    ],
    scene: ['test/instances/instance.test.ts', 'two clusters that meet'],
  },
  {
    name: 'guest-skips-a-gap',
    trap: 'a guest that missed news goes on with its old table of locks',
    edits: [
      {
        file: 'src/node/instances/guests/guest.ts',
        find: 'update.after > this.index',
        replace: 'this.index === 0',
      },
    ],
    scene: ['test/instances/guests.test.ts', 'missed news'],
  },
  {
    name: 'guest-denies-a-sent-call',
    trap: 'a guest reports a call that the leader may have made as not applied',
    edits: [
      {
        file: 'src/node/instances/guests/guest-calls.ts',
        find: "isHarmless ? 'not-applied' : 'unknown'",
        replace: "'not-applied'",
      },
    ],
    scene: ['test/instances/guests.test.ts', 'sent calls from unsent'],
  },
];
