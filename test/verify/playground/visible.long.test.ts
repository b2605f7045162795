// What a reader of the playground sees without scrolling, on a laptop and on a phone.
// With KONTIKI_SCREENSHOTS set to a directory, each checked page is saved there.

import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runStudent } from '../../../lab/run.ts';
import { describeFailure, WORDS } from '../../../lab/words/words.ts';
import { type PageServer, servePage } from '../../../src/cli/demo/page-server.ts';
import { BREAKS_PROPERTY } from '../../../ui/broken.ts';
import { LAB_RECORDING } from '../../../ui/engine/lab-lines.ts';
import { LESSONS } from '../../../ui/lessons/index.ts';
import { EN } from '../../../ui/words/en.ts';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { sampledInCi } from '../../support/proof.ts';
import { CLASSIC_BUGS } from '../lab-kit/student-bugs.ts';
import { moduleOf, scenarioNamed } from '../lab-kit/students.ts';
import { notVisible, readLesson } from './in-page.ts';

const path = browserPath();
const PATIENCE_MS = 300_000;
const SCREENSHOTS = process.env['KONTIKI_SCREENSHOTS'];

async function failedLabRun(): Promise<string> {
  const { scenario, edits } = CLASSIC_BUGS.find(({ kind }) => kind === 'votedForStale')!;
  const { recording } = await runStudent(scenarioNamed(scenario), await moduleOf(edits), {
    seed: 1,
    record: failure => describeFailure(WORDS.en, failure),
  });
  return recording!;
}

describe.skipIf(path === null)('the playground', { timeout: PATIENCE_MS }, () => {
  let browser: Browser;
  let server: PageServer;
  let page: Page;

  beforeAll(async () => {
    server = await servePage(0, new Map([[`/${LAB_RECORDING}`, await failedLabRun()]]));
    browser = await launchBrowser(path!, PATIENCE_MS);
    const context = await browser.newContext({ locale: 'en-US', reducedMotion: 'reduce' });
    context.setDefaultTimeout(PATIENCE_MS);
    page = await context.newPage();
  }, PATIENCE_MS);

  afterAll(async () => {
    await browser?.close();
    server?.close();
  });

  async function open(address: string): Promise<void> {
    // Another fragment alone would keep the scroll position.
    await page.goto('about:blank');
    await page.goto(`${server.url}${address}`);
    await page.waitForSelector('.say');
  }

  async function screenshot(name: string): Promise<void> {
    if (SCREENSHOTS === undefined) return;
    await page.screenshot({ path: join(SCREENSHOTS, `${page.viewportSize()!.width}-${name}.png`) });
  }

  async function expectVisible(name: string, ...selectors: string[]): Promise<void> {
    for (const selector of selectors) await page.waitForSelector(selector);
    const hidden = await page.evaluate(notVisible(selectors));
    await screenshot(name);
    expect(hidden, name).toEqual([]);
  }

  const viewports = [
    { width: 1366, height: 768 },
    { width: 390, height: 844 },
  ];
  describe.each(sampledInCi(viewports, ({ width }) => width === 390))(
    'at $width by $height',
    viewport => {
      beforeAll(() => page.setViewportSize(viewport));

      test.each(LESSONS)('shows the text and the verdict at each stop of $id', async lesson => {
        const { id, scenes } = lesson;
        await open(`#lesson=${id}`);
        await expectVisible(`${id}-start`, 'h1', '.say', '.holds');
        const { stops, hidden, verdicts } = await page.evaluate<Record<string, unknown[]>>(
          readLesson(scenes.length),
        );
        await screenshot(`${id}-end`);
        expect({ stops, hidden }).toEqual({ stops: scenes.map((_, i) => i + 1), hidden: [] });
        if (lesson.settings?.broken !== undefined) expect(verdicts).not.toEqual([]);
      });

      test('shows the verdict on a rule from the end of the list', async () => {
        await open('#lesson=break');
        await expectVisible('rule-list', '.tool details:first-of-type .answers :first-child');
        await page.getByText(EN.brokenGroups.members).click();
        await page.getByRole('button', { name: EN.broken['learners-counted'] }).click();
        await expectVisible(
          'broken-rule',
          '.taken-out',
          '.verdict .broken',
          '.server .body',
          '.logs table',
        );
      });

      test('explains Figure 3, and shows a run that breaks each property', async () => {
        for (const { property, rule } of BREAKS_PROPERTY) {
          await open('#lesson=election');
          await page.getByRole('button', { name: EN.ui.sound }).click();
          await page.getByText(EN.properties[property]).waitFor();
          await expectVisible('figure-3', 'h1', '.say');
          await page.getByRole('button', { name: EN.broken[rule] }).click();
          await expectVisible(rule, '.verdict .broken', '.server .body');
          expect(await page.textContent('.verdict')).toContain(property);
        }
      });

      test('shows the verdict on a log', async () => {
        await open('#lesson=own');
        await expectVisible('own', '.say', '.verdict .broken');
      });

      test("captions the lab's run, and zooms to its last message", async () => {
        await open('?lab#lesson=own');
        await expectVisible('lab', '.tool .broken', '.say');
        expect(await page.textContent('h1')).toBe('Your run in the lab');
        const slant = await page
          .locator('.lanes .line line:not(.ahead)')
          .evaluateAll(lines =>
            lines.map(line => +line.getAttribute('x2')! - +line.getAttribute('x1')!),
          );
        expect(Math.max(...slant)).toBeGreaterThan(30);
        await page.evaluate(`location.hash = 'lesson=election'`);
        await page.getByRole('heading', { name: 'The first election' }).waitFor();
      });
    },
  );

  test('the sandbox keeps each timing that was chosen, also in its link', async () => {
    await open('#lesson=sandbox');
    const chosen = { delayMs: '200', lossPercent: '10', electionMs: '1000' };
    for (const [name, value] of Object.entries(chosen)) {
      const before = page.url();
      await page.selectOption(`select[name=${name}]`, value);
      await page.getByRole('button', { name: EN.ui.startCluster }).click();
      await page.waitForURL(({ href }) => href !== before && href.includes('&run='));
    }
    await page.reload();
    for (const [name, value] of Object.entries(chosen)) {
      expect(await page.inputValue(`select[name=${name}]`)).toBe(value);
    }
  });

  test('a cited rule links to its row, and each rule of the paper has one', async () => {
    await open('#lesson=figure-8&step=70');
    const link = page.locator('.rules li', { hasText: 'Leaders 4' }).getByRole('link');
    const [rules] = await Promise.all([page.waitForEvent('popup'), link.click()]);
    expect(await rules.textContent(':target')).toMatch(
      /^Lead4.*src\/core\/engine\/raft\/commit\.ts$/,
    );
    for (const rule of Object.keys(EN.rules)) {
      const id = rule.startsWith('§') ? 'divergences' : rule;
      expect(await rules.locator(`#${id}`).count(), rule).toBe(1);
    }
    expect(await rules.textContent('main')).not.toMatch(/\]\(|\*\*|`|\|/);
    if (SCREENSHOTS !== undefined) await rules.screenshot({ path: join(SCREENSHOTS, 'rules.png') });
    await rules.close();
  });
});
