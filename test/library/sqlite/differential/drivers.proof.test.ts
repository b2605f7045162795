// Sends the same calls to each real driver on a file and to its replacement, and compares all that an application sees. The
// only exceptions are the rows of the manual's table. KONTIKI_SEED=1-200 runs more.

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { textOf } from '../../../compat/docs/pages.ts';
import { removeDirectory, temporaryDirectory } from '../../../support/process-ports.ts';
import { seedRange } from '../../../support/proof.ts';
import { hasProgram } from '../../../support/requirements.ts';
import { seedsIn } from '../../../support/storm-seeds.ts';
import { installIn, PRISMA_VERSION } from '../orms/packages.ts';
import { DIFFERENCES } from './differences.ts';
import { compileSqlite3 } from './native.ts';
import { runnerWith } from './runner.ts';
import { programOf } from './steps.ts';
import { SUBJECTS, type Subject } from './subjects.ts';

const PAGE = 'docs/reference/orm-drivers.md';
const VERSIONS = ['sqlite3@6.0.1', 'sequelize@6.37.8', 'knex@3.3.0'];
const SEEDS = seedsIn(seedRange({ ci: '1-2', proof: '1-40' }));
const LENGTH = 60;

/** The first two cells of each row in the table of differences. */
function documented(): string[][] {
  const section = textOf(PAGE)
    .split('\n## Differences from the real drivers')[1]!
    .split('\n## ')[0]!;
  const rows = section.split('\n').filter(line => line.startsWith('| '));
  return rows.slice(1).map(line => line.slice(2).split(' | ').slice(0, 2));
}

/** Shortens the long values of a failure's message. */
const brief = (text: string): string =>
  text.replace(/(.{1,4}?)\1{50,}/gs, (all, part) => `${part}*${all.length}`);

test('the manual lists the tested versions, and each of its differences has a call', () => {
  for (const one of VERSIONS) expect(textOf(PAGE)).toContain(one.split('@')[1]);
  const called = DIFFERENCES.map(({ name, driver }) => [name, `\`${driver}\``]);
  expect(documented()).toEqual(called);
});

describe.runIf(hasProgram('c++'))('a replacement', { timeout: 600_000 }, () => {
  let packages: string;
  beforeAll(async () => {
    packages = temporaryDirectory();
    const prisma = `@prisma/adapter-libsql@${PRISMA_VERSION}`;
    await installIn(packages, [...VERSIONS, prisma]);
    await compileSqlite3(packages);
  }, 600_000);
  afterAll(() => removeDirectory(packages), 60_000);

  async function outcomesOf(subject: Subject, steps: string[], isOnFile: boolean) {
    const folder = mkdtempSync(join(packages, 'application-'));
    writeFileSync(join(folder, 'main.mjs'), runnerWith(subject.connect));
    writeFileSync(join(folder, 'steps.json'), JSON.stringify(steps));
    const options = { cwd: folder, env: isOnFile ? { ON_FILE: 'true' } : {}, timeout: 500_000 };
    await promisify(execFile)(process.execPath, ['main.mjs'], options);
    return JSON.parse(readFileSync(join(folder, 'outcomes.json'), 'utf8')) as string[];
  }

  test.each(SUBJECTS)('gives the answers of $title', async subject => {
    const { driver, generator } = subject;
    const programs = generator
      ? SEEDS.map(seed => programOf(new Prng(seed, driver), LENGTH, generator))
      : [];
    const differences = DIFFERENCES.filter(one => one.driver === driver).flatMap(
      ({ name, calls }) =>
        (calls[subject.api] ?? []).map(([step, gives]) => ({ name, step, gives })),
    );
    const known = differences.map(({ step }) => step);
    const fixed = subject.steps.filter(step => !known.includes(step));
    const all = [...fixed, ...programs.flat(), ...known];
    const [real, ours] = await Promise.all([true, false].map(one => outcomesOf(subject, all, one)));

    const same = all.length - known.length;
    expect([real!.length, ours!.length]).toEqual([all.length, all.length]);
    const unexpected = all
      .slice(0, same)
      .flatMap((step, at) =>
        real![at] === ours![at] ? [] : brief(`${step}\nfile: ${real![at]}\nours: ${ours![at]}`),
      );
    expect.soft(unexpected.slice(0, 30).join('\n\n')).toBe('');
    expect(
      real!.filter(one => /ReferenceError|SyntaxError/.test(one)),
      'mistakes of the test',
    ).toEqual([]);
    for (const [at, { name, step, gives }] of differences.entries()) {
      expect.soft(ours![same + at], `${name}: ${step}`).not.toBe(real![same + at]);
      expect.soft(ours![same + at], `${name}: ${step}`).toContain(gives);
    }
  });
});
