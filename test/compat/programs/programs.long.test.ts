// The programs in the manual of the last release run with today's package. Those that today's manual still shows are run
// by the tests of their pages, so this file runs only the others.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { PAGE_OF_CLIENT, PAGES, samplesOf } from '../docs/pages.ts';
import { Sandbox } from './sandbox.ts';

/** These programs no longer run, and the changelog has their upgrade step. */
const WITH_UPGRADE_STEP: readonly string[] = [];

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());

const recorded = readFileSync(join(import.meta.dirname, 'last-release.md'), 'utf8')
  .split('\n## ')
  .slice(1)
  .map(part => {
    const [text, prints] = [...part.matchAll(/^```\w*\n(.*?)^```$/gms)].map(match => match[1]);
    return { name: part.slice(0, part.indexOf('\n')), text: text!, prints };
  })
  .filter(({ name }) => !WITH_UPGRADE_STEP.includes(name));

/** Drops comments and layout, which the manual may change freely. */
const codeOf = (text: string) => text.replace(/(^|\s)\/\/ .*/g, '').replace(/\s+/g, '');

const manual = [...PAGES, PAGE_OF_CLIENT]
  .flatMap(page => samplesOf(page, 'js', 'ts'))
  .map(({ text }) => codeOf(text))
  .join('');
const changed = recorded.filter(({ text }) => !manual.includes(codeOf(text)));
for (const { name, text } of changed) sandbox.write(name, text);

// The guide's cluster.js imports a file of another page, and leaves its node open.
const fileOf = (name: string) => recorded.find(({ text }) => text.startsWith(`// ${name}\n`))!.text;
sandbox.write('guide/orms-1/backups.mjs', fileOf('backups.mjs'));
sandbox.write('guide/orms-1/main.js', `${fileOf('cluster.js')}await node.close();`);

// A fragment, or a file of a project, fails here once the manual has changed it. Add its surroundings to the record then.
test.each(changed)(
  '$name of the last release runs',
  async ({ name, prints }) => {
    // Those pages start their programs with this variable.
    const env = /^(readme|guide.orms)/.test(name) ? { KONTIKI_ONE_MACHINE: 'true' } : {};
    expect(await sandbox.start(name, [], env).ended()).toEqual(prints ?? expect.any(String));
  },
  60_000,
);

test('the names and types that the manual of the last release shows are still exported', async () => {
  const typed = changed.map(({ name }) => name).filter(name => name.endsWith('.ts'));
  expect(typed).toContain('names.ts');
  await sandbox.check(typed);
}, 120_000);
