// The sandbox and the field for a log in a browser: what a person has done stays, and no verdict outlives its subject.
// With KONTIKI_SCREENSHOTS set to a directory, the checked pictures are saved there.

import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { describeFailure, WORDS } from '../../../lab/words/words.ts';
import { type PageServer, servePage } from '../../../src/cli/demo/page-server.ts';
import { LAB_RECORDING } from '../../../ui/engine/lab-lines.ts';
import { EN } from '../../../ui/words/en.ts';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { MISTAKEN_ENTRIES } from '../lab-kit/service-bugs.ts';
import { serviceResult } from '../lab-kit/services.ts';
import { notVisible } from './in-page.ts';

const path = browserPath();
const PATIENCE_MS = 90_000;
const SCREENSHOTS = process.env['KONTIKI_SCREENSHOTS'];

async function failedServiceRun(): Promise<string> {
  const { edits, scenario } = MISTAKEN_ENTRIES[1]!;
  const { recording } = await serviceResult({
    edits,
    names: [scenario],
    record: failure => describeFailure(WORDS.en, failure),
  });
  return recording!;
}

describe.skipIf(path === null)('the playground at 1280 by 800', { timeout: PATIENCE_MS }, () => {
  let browser: Browser;
  let server: PageServer;
  let page: Page;

  beforeAll(async () => {
    server = await servePage(0, new Map([[`/${LAB_RECORDING}`, await failedServiceRun()]]));
    browser = await launchBrowser(path!, PATIENCE_MS);
    const viewport = { width: 1280, height: 800 };
    page = await browser.newPage({ locale: 'en-US', reducedMotion: 'reduce', viewport });
    page.setDefaultTimeout(PATIENCE_MS);
  }, PATIENCE_MS);

  afterEach(() => page.evaluate('sessionStorage.clear()'));

  afterAll(async () => {
    await browser?.close();
    server?.close();
  });

  async function open(address: string): Promise<void> {
    await page.goto('about:blank');
    await page.goto(`${server.url}${address}`);
    await page.waitForSelector('.say');
  }

  const press = (name: string) => page.getByRole('button', { name }).click();
  const texts = (selector: string) => page.locator(selector).allTextContents();
  const place = () => page.locator('.fine span').first().textContent();

  /** Presses keys, and waits for the step that each leads to. A digit only chooses a server. */
  async function type(...keys: string[]): Promise<void> {
    for (const key of keys) {
      const before = await place();
      await page.keyboard.press(key);
      if (!/\d/.test(key))
        await expect.poll(place, { timeout: PATIENCE_MS, interval: 5 }).not.toBe(before);
    }
  }

  async function nextUntil(selector: string): Promise<void> {
    for (let i = 0; i < 60 && (await page.locator(selector).count()) === 0; i++)
      await type('ArrowRight');
    expect(await page.locator(selector).count(), selector).toBeGreaterThan(0);
  }

  const untilQuiet = () => nextUntil('.notice:not(:empty)');

  async function screenshot(name: string): Promise<void> {
    if (SCREENSHOTS !== undefined)
      await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
  }

  async function choose(lesson: string): Promise<void> {
    await press(EN.ui.lessons);
    await page.locator('.menu').getByText(EN.lessons[lesson]!.title).click();
    await page.waitForURL(({ hash }) => hash.includes(`lesson=${lesson}&`));
  }

  test('a follower that names its leader is not accused, and other text clears a verdict', async () => {
    await open('#lesson=own');
    await page.fill('.tool textarea', 'n1 became leader for term 1\nn2 term=1 leader=n1');
    await press(EN.ui.readLog);
    await page.waitForSelector('.tool .unsure');
    await page.fill('.tool textarea', 'n1 term=1 role=leader log=[1:a] commit=1');
    await press(EN.ui.readLog);
    await page.waitForSelector('.tool .sound');
    await page.fill('.tool textarea', 'other text');
    await page.waitForSelector('.tool .sound', { state: 'detached' });
    expect(await page.locator('.holds, .stage').count()).toBe(0);
    expect(await page.evaluate('document.activeElement.value')).toBe('other text');
  });

  test('acts after Next has come to rest stay in one run, and 16 writes differ', async () => {
    await open('#lesson=sandbox');
    await untilQuiet();
    await type('w');
    await untilQuiet();
    await type(...Array<string>(15).fill('w'));
    expect(await texts('.branches button')).toEqual([]);
    expect(await texts('.clients td:nth-child(3)')).toEqual(
      [12, 13, 14, 15, 16].map(n => `x=${n}`),
    );
  });

  test('the runs outlast a reload and a lesson', async () => {
    await open('#lesson=sandbox&step=30');
    await type('c', 'ArrowLeft', '2', 'c');
    const state = async () => [
      await texts('.branches button'),
      await texts('.server.down .name'),
      await place(),
    ];
    const left = await state();
    expect(left.slice(0, 2)).toEqual([['Run 1', 'Run 2'], ['S2']]);
    await page.waitForURL(
      ({ hash }) => hash.includes(`step=${/\d+/.exec(String(left[2]))}&`) && hash.includes('run='),
    );
    const ways = [
      () => page.reload(),
      () => choose('election').then(() => page.goBack()),
      () => choose('election').then(() => choose('sandbox')),
    ];
    for (const comeBack of ways) {
      await comeBack();
      await expect.poll(state, { timeout: PATIENCE_MS }).toEqual(left);
    }
    await press('Run 1');
    await expect.poll(() => texts('.server.down .name'), { timeout: PATIENCE_MS }).toEqual(['S1']);
  });

  test('the writes that a healed partition has lost are in view', async () => {
    await open('#lesson=sandbox');
    await untilQuiet();
    const [leader = ''] = await texts('.server.leader .name');
    await type(leader.slice(1), 'x', ...Array<string>(7).fill('w'));
    await untilQuiet();
    await type('x');
    await nextUntil('.clients .lost');
    await screenshot('lost-writes');
    expect((await texts('.clients .lost code')).join(' ')).toBe('x=1 x=2 x=3 x=4 x=5 x=6 x=7');
    expect(await page.evaluate(notVisible(['.clients tr', '.logs table']))).toEqual([]);
  });

  test("the lab's picture has whole commands, and the server that has answered", async () => {
    await open('?lab#lesson=own');
    await page.waitForSelector('.history');
    await screenshot('lab-history');
    expect(await texts('.history small')).toEqual(
      Array(3).fill(expect.stringMatching(/answered by S\d$/)),
    );
    expect(await texts('.logs .entry div span')).toContainEqual(
      expect.stringMatching(/^C\d append\("list", "same;"\)$/),
    );
  });
});
