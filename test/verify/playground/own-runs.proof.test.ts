// What a person does in the playground beside its lessons: the sandbox, a broken rule, and a log of their own.
// With KONTIKI_SCREENSHOTS set to a directory, each checked page is saved there.

import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { type PageServer, servePage } from '../../../src/cli/demo/page-server.ts';
import { Raft } from '../../../src/core/engine/raft/raft.ts';
import { Player } from '../../../ui/engine/player.ts';
import { type Act, USUAL } from '../../../ui/engine/run.ts';
import { EN } from '../../../ui/words/en.ts';
import { ZH } from '../../../ui/words/zh.ts';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { notVisible } from './in-page.ts';

const path = browserPath();
const PATIENCE_MS = 180_000;
const SCREENSHOTS = process.env['KONTIKI_SCREENSHOTS'];
const DESK = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 844 };

/** The link to a sandbox in which S1 was cut off with three writes, and S2 has replaced it and taken one. */
function healedRun(): string {
  const settings = { ...USUAL, seed: 20, timers: false };
  const player = new Player({ settings, acts: [] }, Raft);
  const put = (at: number, command: string): Act => ({ do: 'put', at, client: 'you', command });
  const acts: Act[] = [
    { do: 'timeout', at: 1 },
    { do: 'split', groups: [[1], [2, 3]] },
    put(1, 'x=1'),
    put(1, 'x=2'),
    put(1, 'x=3'),
    { do: 'timeout', at: 2 },
    put(2, 'x=4'),
    { do: 'heal' },
  ];
  for (const act of acts) player.go(player.act(act).frame.n + 40);
  const { run, frame } = player.shown;
  return `#lesson=sandbox&step=${frame.n}&run=${Buffer.from(JSON.stringify(run)).toString('base64url')}`;
}

describe.skipIf(path === null)('the playground', { timeout: PATIENCE_MS }, () => {
  let browser: Browser;
  let server: PageServer;
  let page: Page;

  beforeAll(async () => {
    server = await servePage();
    browser = await launchBrowser(path!, PATIENCE_MS);
    const permissions = ['clipboard-read', 'clipboard-write'];
    const context = await browser.newContext({ reducedMotion: 'reduce', permissions });
    context.setDefaultTimeout(PATIENCE_MS);
    page = await context.newPage();
  }, PATIENCE_MS);

  // The tab keeps the sandbox's runs.
  afterEach(() => page.evaluate('sessionStorage.clear()'));

  afterAll(async () => {
    await browser?.close();
    server?.close();
  });

  async function open(fragment: string, viewport = DESK, language = 'en'): Promise<void> {
    await page.goto('about:blank');
    await page.setViewportSize(viewport);
    await page.goto(`${server.url}?lang=${language}${fragment}`);
    await page.waitForSelector('.say');
  }

  const press = (name: string) => page.getByRole('button', { name }).click();
  const see = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText }).first().waitFor();

  async function expectVisible(name: string, ...selectors: string[]): Promise<void> {
    const hidden = await page.evaluate(notVisible(selectors));
    if (SCREENSHOTS !== undefined)
      await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
    expect(hidden, name).toEqual([]);
  }

  async function check(...lines: string[]): Promise<void> {
    await page.fill('.tool textarea', lines.join('\n'));
    await press(EN.ui.readLog);
  }

  test('a server that names its leader is not accused of leading', async () => {
    await open('#lesson=own');
    await check('[0] became leader in term 1', '[1] got heartbeat, now leader is 0, term 1');
    await see('.tool .unsure', 'may be about another server');
    await expectVisible('unclear', '.holds');
    expect(await page.locator('.broken, .harm').count()).toBe(0);
  });

  test('the readers of logs are loaded on demand, and again after a failure', async () => {
    await page.route('**/log-readers.js', route => route.abort());
    await open('#lesson=election');
    await page.evaluate(`location.hash = 'lesson=own'`);
    await see('.problem', EN.problems.notLoaded);
    await page.unroute('**/log-readers.js');
    await press(EN.ui.lessons);
    await page.locator('.menu').getByText(EN.lessons['own']!.title).click();
    await page.waitForSelector('.tool .broken');
  });

  test('a step before the fault is undecided in a log that tells no commits, and holds in a complete one', async () => {
    await open('#lesson=own');
    for (const [told, term, verdict] of [
      ['', 7, `? ${EN.ui.undecided}`],
      [' log=[] commit=0', 8, `✓ ${EN.ui.sound}`],
    ] as const) {
      await check(...['S0', 'S1'].map(name => `${name} term=${term} role=leader${told}`));
      await see('.tool .broken', `both lead term ${term}`);
      await press(EN.ui.stepBack);
      expect(await page.textContent('.holds')).toBe(verdict);
    }
  });

  test('a long file is replaced by what is pasted, and can be cleared', async () => {
    const buffer = Buffer.from('S1 term=1 role=follower and some more words\n'.repeat(2_500));
    const choose = async () => {
      await page.setInputFiles('[type=file]', { name: 'a.log', mimeType: 'text/plain', buffer });
      await see('.tool .unsure', '2500 lines');
    };
    await open('#lesson=own');
    await choose();
    await page.evaluate(`navigator.clipboard.writeText('S4 term=2')`);
    await page.press('.tool textarea', 'ControlOrMeta+v');
    await expect
      .poll(() => page.inputValue('.tool textarea'), { timeout: PATIENCE_MS })
      .toBe('S4 term=2');
    await press(EN.ui.readLog);
    await see('.tool .unsure', '1 server, 1 line');
    await choose();
    await press(EN.ui.clearLog);
    expect(await page.inputValue('.tool textarea')).toBe('');
    expect(await page.locator('.unsure, .stage').count()).toBe(0);
  });

  test('a run of the sandbox outlasts an arrow key in a list, a new cluster and Figure 3', async () => {
    const place = () => page.locator('.fine span').first().textContent();
    await open('#lesson=sandbox&step=30');
    await press(EN.ui.crash);
    await page.waitForSelector('.server.down');
    const left = await place();
    await page.press('select[name=servers]', 'ArrowDown');
    expect([await page.inputValue('select[name=servers]'), await place()]).toEqual(['6', left]);
    await press(EN.ui.startCluster);
    await page.locator('.server').nth(5).waitFor();
    expect(await page.textContent('.say')).not.toMatch(/five/i);
    await expectVisible('new-cluster', '.branches');
    await press('Run 1');
    await page.waitForSelector('.server.down');
    expect([await page.inputValue('select[name=servers]'), await place()]).toEqual(['5', left]);
    const ways = [
      () => press(EN.ui.toRun),
      () => page.goBack(),
      () => press(EN.ui.lessons).then(() => page.locator('.menu').getByText('Sandbox').click()),
    ];
    for (const goBack of ways) {
      await press(EN.ui.sound);
      await page.waitForURL(/figure-3/);
      await expectVisible('way-back', 'footer button');
      await goBack();
      await page.waitForURL(/sandbox/);
      await page.waitForSelector('.server.down');
      expect([await page.locator('.branches button').count(), await place()]).toEqual([2, left]);
    }
  });

  test("the browser's Back leads to a run that the menu has restarted", async () => {
    await open('#lesson=sandbox&step=30');
    await press(EN.ui.lessons);
    await page.locator('.menu').getByText('Sandbox').click();
    await page.waitForURL(/step=0&/);
    await page.goBack();
    await see('.fine', 'Step 30');
  });

  test('all writes to a leader that was cut off are lost', async () => {
    await open(healedRun());
    const states = await page
      .locator('.clients tr')
      .evaluateAll(rows => rows.map(row => row.className));
    expect(states).toEqual(['lost', 'lost', 'lost', 'done']);
  });

  describe.each([
    { name: 'desk', viewport: DESK, language: 'en', words: EN, loses: /S\d loses entry \d/ },
    { name: 'phone', viewport: PHONE, language: 'zh', words: ZH, loses: /S\d 丢失了.*条目 \d/ },
  ])('on a $name in $language', ({ name, viewport, language, words, loses }) => {
    test('a follower that drops entries is shown at that step, with the rule and the property', async () => {
      await open('#lesson=break', viewport, language);
      await page.locator('.tool summary').nth(1).click();
      await press(words.broken['truncate-always']);
      await see('.verdict .broken', loses);
      expect(await page.textContent('.verdict .broken')).toContain('True Acknowledgements');
      expect(await page.textContent('.taken-out')).toContain(words.broken['truncate-always']);
      await expectVisible(`${name}-dropped`, '.taken-out', '.verdict .broken', '.logs table');
    });

    test('a refusal is said in words', async () => {
      await open('#lesson=sandbox', viewport, language);
      await press(`${words.ui.put} x=1`);
      await see('.clients', words.ui.refused);
      expect(await page.textContent('.clients')).not.toContain('noLeader');
    });

    test.each(['sandbox', 'figure-3'])('the notice of a copied link is visible in %s', async id => {
      await open(`#lesson=${id}`, viewport, language);
      await press(words.ui.share);
      await see('.notice', words.ui.shared);
      await expectVisible(`${name}-copied-${id}`, '.notice');
    });
  });
});
