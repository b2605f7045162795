// Each rule that can be taken out does harm, and the page knows where to look for it.

import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { BREAKS_PROPERTY, BROKEN_RULES, hintOf } from '../../../ui/broken.ts';
import { hunt } from '../../../ui/engine/hunt.ts';
import { Player } from '../../../ui/engine/player.ts';
import type { TimedAct } from '../../../ui/engine/run.ts';
import type { CoreClass } from '../../../ui/engine/server.ts';
import { knownRun } from '../../../ui/engine/studio.ts';
import { EN } from '../../../ui/words/en.ts';
import { ZH } from '../../../ui/words/zh.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { MUTANTS } from '../mutants/mutants.ts';
import { plant } from '../mutants/plant.ts';

const CORE = resolve('src/core/engine/raft/raft.ts');
/** More than one only where the core has changed since the seed was noted. */
const SEEDS_MAX = 300;

const dir = suiteDirectory();

async function coreWithout(rule: string): Promise<CoreClass> {
  const file = join(dir, `${rule}.mjs`);
  await plant(MUTANTS.find(({ name }) => name === rule)!.edits, CORE, file);
  return ((await import(/* @vite-ignore */ pathToFileURL(file).href)) as { Raft: CoreClass }).Raft;
}

const rules = Object.values(BROKEN_RULES).flatMap(group => Object.keys(group));

const LOSES = /^S\d loses entry \d+, which it has acknowledged/;
const DIFFER = /^S\d acknowledges entry \d+ to S\d, although their logs differ/;
/** Rules whose mistake would otherwise show only later, when a server stops. */
const SAID: Readonly<Record<string, RegExp>> = {
  'truncate-always': LOSES,
  'ack-before-durable': LOSES,
  'heartbeat-acks-unstable': LOSES,
  'heartbeat-not-checked': DIFFER,
  'conflict-kept': DIFFER,
  'ack-whole-log': DIFFER,
  'match-from-next': /^S\d counts entry \d+ for S\d, which has not acknowledged it/,
  'next-sent-as-match': /^S\d stops for good, because S\d says that it has acknowledged/,
  'old-vote-replies': /both lead term/,
};

test.each(rules)('%s: harm is found where the production core does none', async rule => {
  const core = await coreWithout(rule);
  let seeds = 0;
  const isOver = (hasFound: boolean) => hasFound || ++seeds > SEEDS_MAX;
  const found = hunt(rule, core, isOver, { ...hintOf(rule), ...knownRun(rule) });
  const { broken, failure } = new Player(found!.run, core).go(found!.step).steps.at(-1)!;
  const said = failure?.replace('raft: assertion failed: ', '') ?? broken[0]!.message;
  expect(ZH.remark(said)).toMatch(/\p{Script=Han}/u);
  // An assertion alone would name no property.
  if (failure !== null) expect(EN.remark(said)).toMatch(/Safety|Completeness/);
  expect(said).toMatch(SAID[rule] ?? /^(?!.*stops for good)/);
});

test.each(BREAKS_PROPERTY)(
  'the first harm of $rule is to $property',
  async ({ rule, property }) => {
    const core = await coreWithout(rule);
    const { run, step } = hunt(rule, core, hasFound => hasFound, {
      ...hintOf(rule),
      ...knownRun(rule),
    })!;
    expect(new Player(run, core).go(step).steps.at(-1)!.broken).toMatchObject([{ property }]);
  },
);

test('a run is shown without what changes nothing in it', async () => {
  const core = await coreWithout('learners-counted');
  const { known } = knownRun('learners-counted');
  const find = (acts: readonly TimedAct[]) =>
    hunt('learners-counted', core, () => true, { known: { ...known!, acts } })!.run.acts;
  const acts = known!.acts.map(({ after, act }) => ({ after: after + 1, act }));
  expect(find([{ after: 0, act: { do: 'heal' } }, ...acts])).toEqual(find(known!.acts));
});

test('a second vote in a term is shown by two leaders, not by a server that finds a mistake in itself', async () => {
  const core = await coreWithout('vote-twice');
  let seeds = 0;
  const found = hunt('vote-twice', core, () => ++seeds > 60);
  expect(found?.rank).toBe(0);
});
