// `npm run lab` as a process.

import { spawn } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Page } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';
import { commandsIn, samplesOf } from '../../compat/docs/pages.ts';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { NO_FLUSH } from './guide-rules.ts';
import { LOCAL_READ, NO_TABLE_IN_SNAPSHOT, SERVICE } from './service-bugs.ts';
import {
  CLASSIC_BUGS,
  type Edit,
  editedFixture,
  FIXTURE,
  RARE_BUGS,
  SECOND_RAFT,
} from './student-bugs.ts';

const TEST_MS = 300_000;
const PAGE = 'docs/guide/lab.md';
const SERVICE_PAGE = 'docs/guide/lab-service.md';
const STALE_VOTE = CLASSIC_BUGS.find(({ kind }) => kind === 'votedForStale')!.edits;
const directory = suiteDirectory();

function start(args: readonly string[], locale = 'en_US.UTF-8') {
  const env = { ...process.env, INIT_CWD: directory, LC_ALL: locale };
  const child = spawn(process.execPath, [resolve('scripts/lab.mjs'), ...args], { env });
  endWithThisProcess(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', text => (output += text));
  }
  const ended = new Promise<{ code: number | null; output: string }>(done => {
    child.on('close', code => done({ code, output }));
  });
  return { child, ended, output: () => output };
}

const lab = (...args: string[]) => start(args).ended;

function write(source: string | readonly Edit[]): string {
  const text = typeof source === 'string' ? source : editedFixture(source);
  writeFileSync(join(directory, 'my-raft.ts'), text);
  return 'my-raft.ts';
}

function writeService(edits: readonly Edit[]): string {
  writeFileSync(join(directory, 'my-kv.ts'), editedFixture(edits, SERVICE));
  return 'my-kv.ts';
}

/** Returns the arguments of a printed `npm run lab` command. */
const argumentsOf = (command: string) => command.split(' ').slice(4);

describe('npm run lab', { timeout: TEST_MS }, () => {
  test('prints one line for each scenario that Kontiki passes', async () => {
    const { code, output } = await lab('2a', 'write-latency');
    const lines = output.match(/^✓ (2A|3A) [\w-]+ +\d+\.\d s +\d+ messages +\d+ kB$/gm);
    expect(lines).toHaveLength(SCENARIOS.filter(({ part }) => part === '2A').length + 1);
    expect(code).toBe(0);
  });

  test('prints one line for each seed', async () => {
    const { code, output } = await lab(write([]), 'burst', '--seed', '7', '--seeds', '3');
    expect(output.match(/seed \d+/g)).toEqual(['seed 7', 'seed 8', 'seed 9']);
    expect(code).toBe(0);
  });

  test('prints the failure of the page, and its command repeats it', async () => {
    const { code, output } = await lab(write(STALE_VOTE), '2B');
    const [failure] = samplesOf(PAGE, 'text');
    expect(output).toContain(failure!.text);
    expect(code).toBe(1);
    const again = await lab(...argumentsOf(/repeat +(.*)/.exec(output)![1]!));
    expect(again.output).toContain(failure!.text);
  });

  test('prints the smallest case of the page', async () => {
    const { edits, scenario } = RARE_BUGS.find(({ kind }) => kind === 'snapshotDroppedEntries')!;
    const { code, output } = await lab(write(edits), scenario);
    expect(output).toContain(samplesOf(PAGE, 'text')[1]!.text);
    expect(code).toBe(1);
  });

  test('says that it has not run the small cases if it cannot fill a field', async () => {
    const file = write([['candidateId: me,', 'candidateId: me, sentAt: Date.now(),']]);
    const { code, output } = await lab(file, 'stable-leader', 'election-cases');
    expect(output).toMatch(/not run: .* requestVote.sentAt.*passed 1 scenario/s);
    expect(code).toBe(0);
  });

  test('runs the first commands of the page, and the skeleton fails at its first task', async () => {
    const [copy, first] = commandsIn(samplesOf(PAGE, 'sh'));
    const [, from, to] = copy!.split(' ');
    copyFileSync(from!, join(directory, to!));
    const { code, output } = await lab(...argumentsOf(first!));
    expect(output).toMatch(/S0 has heard no leader for \d+ ms, and has not started an election/);
    expect(code).toBe(1);
  });

  test('speaks Chinese by option or by locale', async () => {
    const args = [write(STALE_VOTE), 'longer-older-log'];
    expect((await lab(...args, '--lang', 'zh')).output).toContain('把票投给了');
    expect((await start(args, 'zh_CN.UTF-8').ended).output).toContain('把票投给了');
  });

  test('lists all scenarios in its help', async () => {
    const words = (await lab('--help')).output.split(/\s+/);
    expect(words).toEqual(expect.arrayContaining(SCENARIOS.map(({ name }) => name)));
  });

  test.each([
    ['a loop', 'for (;;);'],
    ['a loop of awaits', 'void (async () => { for (;;) await null; })();'],
    ['a loop that allocates', 'for (const all = []; ; ) all.push({ all });'],
  ])('ends %s', async (_, loop) => {
    const file = write([['if (voteGranted) {', `if (voteGranted) { ${loop}`]]);
    const { code, output } = await lab(file);
    expect(output).toMatch(/S\d is in an endless loop.*requestVote from S\d.*--seed 1/s);
    expect(code).toBe(1);
  });

  test.each([
    ['an exception', 'null.x;', 'TypeError'],
    ['an unhandled rejection', 'void (async () => { await null; null.x; })();', 'TypeError'],
    ['real randomness', 'crypto.randomUUID();', 'crypto.randomUUID is not available in the lab'],
  ])('reports %s with its line and the last prints', async (_, code, text) => {
    const file = write([
      ['if (voteGranted) {', `if (voteGranted) { console.log('%d!', 7); ${code}`],
    ]);
    const lines = readFileSync(join(directory, file), 'utf8').split('\n');
    const { output } = await lab(file);
    expect(output).toContain(text);
    expect(output).toContain(`(my-raft.ts:${lines.findIndex(line => line.includes(code)) + 1})`);
    expect(output).toMatch(/S\d 7!.*requestVote from S\d/s);
  });

  test.each([
    [['missing.ts'], 'There is no file missing.ts'],
    [['2E'], '2E is no part or scenario'],
    [[resolve(FIXTURE), resolve(SECOND_RAFT)], 'The lab runs one Raft and one service'],
    [[resolve(SERVICE), '2A'], '2A runs only on a Raft of your own'],
    [['election-cases'], 'election-cases runs only on a Raft of your own'],
    [['--seeds', '0'], '--seeds needs a whole number'],
    [['--seed'], '--seed needs a whole number'],
    [['--lang', 'fr'], '--lang must be en or zh'],
    [['--fast'], 'Unknown option --fast'],
  ])('refuses the arguments %j', async (args, text) => {
    expect(await lab(...args)).toEqual({ code: 2, output: expect.stringContaining(text) });
  });

  test.each([
    ['export class Raft {\n  start( {\n', 'my-raft.ts:3:1 does not compile'],
    ['export default class {}', 'must export a class named Raft'],
    ['export class KvClient {}', 'must export a class named KvServer'],
    ['export class Raft {}', 'has no method requestVote()'],
    ["export { Stats as Raft } from 'node:fs';", 'my-raft.ts imports node:fs'],
  ])('refuses the file %j', async (source, text) => {
    expect(await lab(write(source))).toEqual({ code: 2, output: expect.stringContaining(text) });
  });

  test('runs the first commands of part 3, and the skeleton fails at its first task', async () => {
    const [copy, first] = commandsIn(samplesOf(SERVICE_PAGE, 'sh'));
    const [, from, to] = copy!.split(' ');
    copyFileSync(from!, join(directory, to!));
    const { code, output } = await lab(...argumentsOf(first!));
    expect(output).toMatch(/get\(\) is not implemented \(my-kv.ts:\d+\)/);
    expect(code).toBe(1);
  });

  test('prints the failure of part 3 that its pages show', async () => {
    const { code, output } = await lab(writeService(LOCAL_READ.edits));
    for (const page of [SERVICE_PAGE, 'docs/zh/guide/lab-service.md']) {
      expect(output).toContain(samplesOf(page, 'text')[0]!.text);
    }
    expect(code).toBe(1);
  });

  test('runs part 3 on a slow Raft, with or without a service, and names that layer', async () => {
    for (const files of [[write([NO_FLUSH])], [writeService([]), write([NO_FLUSH])]]) {
      const { code, output } = await lab(...files, '3');
      expect(output).toMatch(/✗ 3A write-latency.*Raft took \d+ ms.*Raft, in my-raft.ts/s);
      expect(output).toContain(`npm run lab -- ${files.join(' ')} write-latency --seed 1`);
      expect(code).toBe(1);
    }
  });

  test('ends a loop of a client', async () => {
    const { output } = await lab(writeService([['for (;;) {', 'for (;;); {']]));
    expect(output).toMatch(/C0 is in an endless loop.*its client, in my-kv.ts/s);
  });

  const browser = browserPath();

  /** Runs the lab with `--open`, and gives its page to `check`. */
  async function opened(
    args: readonly string[],
    check: (page: Page) => Promise<void>,
  ): Promise<void> {
    const run = start([...args, '--open']);
    const chromium = await launchBrowser(browser!, TEST_MS);
    try {
      await expect.poll(run.output, { timeout: TEST_MS }).toContain('http://127.0.0.1');
      const page = await chromium.newPage({ locale: 'en' });
      page.setDefaultTimeout(TEST_MS);
      await page.goto(/http:\S+/.exec(run.output())![0]);
      await check(page);
    } finally {
      run.child.kill('SIGTERM');
      await Promise.all([chromium.close(), run.ended]);
    }
  }

  test.skipIf(browser === null)('--open shows the failure in the playground', () =>
    opened([write(STALE_VOTE), 'longer-older-log'], async page => {
      expect(await page.textContent('form.tool .broken')).toContain('Its own log ends at index');
      await page.waitForURL(/step=/);
      await page.reload();
      expect(await page.textContent('.cause')).toMatch(/S\d ← S\d voteRequest/);
    }),
  );

  test.skipIf(browser === null)('--open draws a stale get after the write that it lacks', () =>
    opened([writeService(LOCAL_READ.edits), LOCAL_READ.scenario], async page => {
      expect(await page.textContent('form.tool .broken')).toContain('from its own state');
      const put = (await page.locator('.history p', { hasText: 'append(' }).boundingBox())!;
      const get = (await page.locator('.history .wrong', { hasText: 'get(' }).boundingBox())!;
      expect(get.x).toBeGreaterThan(put.x + put.width);
      expect(get.y).toBeGreaterThan(put.y + put.height);
    }),
  );

  test.skipIf(browser === null)(
    '--open shows the entries of the message, and fits the window',
    () =>
      opened(
        [writeService(NO_TABLE_IN_SNAPSHOT.edits), NO_TABLE_IN_SNAPSHOT.scenario],
        async page => {
          const message = (await page.textContent('form.tool .broken'))!;
          const [, first, last, snapshot] = /indexes (\d+) and (\d+).* index (\d+)/.exec(message)!;
          expect(await page.locator('.logs thead th').allTextContents()).toEqual([
            first,
            snapshot,
            last,
          ]);
          expect(await page.textContent('.entry')).toContain('append("list", "a;")');
          const overflowOf = (name: string) =>
            page.locator(name).evaluate(one => one.scrollWidth - one.clientWidth);
          for (const width of [1280, 375]) {
            await page.setViewportSize({ width, height: 800 });
            expect(
              await Promise.all(['html', '.scroll', '.history > div'].map(overflowOf)),
            ).toEqual([0, 0, 0]);
            for (const text of await page.locator('.history code').all())
              expect((await text.boundingBox())!.height, 'one line').toBeLessThan(20);
          }
          await page.getByRole('button', { name: '← Back' }).click();
          await page.waitForSelector('.logs:not(.named)');
          expect(await overflowOf('html')).toBe(0);
        },
      ),
  );
});
