// Each rule that can be taken out does harm, and the page knows where to look for it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { BREAKS_PROPERTY, BROKEN_RULES, hintOf } from '../../../ui/broken.ts';
import { hunt } from '../../../ui/engine/hunt.ts';
import { Player } from '../../../ui/engine/player.ts';
import type { TimedAct } from '../../../ui/engine/run.ts';
import type { CoreClass } from '../../../ui/engine/server.ts';
import { knownRun } from '../../../ui/engine/studio.ts';
import { MUTANTS } from '../mutants/mutants.ts';
import { plant } from '../mutants/plant.ts';

const CORE = resolve('src/core/raft/raft.ts');
/** More than one only where the core has changed since the seed was noted. */
const SEEDS_MAX = 300;

const dir = mkdtempSync(join(tmpdir(), 'kontiki-broken-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function coreWithout(rule: string): Promise<CoreClass> {
  const file = join(dir, `${rule}.mjs`);
  await plant(MUTANTS.find(({ name }) => name === rule)!.edits, CORE, file);
  return ((await import(/* @vite-ignore */ pathToFileURL(file).href)) as { Raft: CoreClass }).Raft;
}

const rules = Object.values(BROKEN_RULES).flatMap(group => Object.keys(group));

test.each(rules)('%s: harm is found where the production core does none', async rule => {
  const core = await coreWithout(rule);
  let seeds = 0;
  const isOver = (hasFound: boolean) => hasFound || ++seeds > SEEDS_MAX;
  const found = hunt(rule, core, isOver, { ...hintOf(rule), ...knownRun(rule) });
  expect(found?.step).toBeGreaterThan(0);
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
