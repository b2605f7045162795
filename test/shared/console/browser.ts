// Opens consoles in Chromium. A script error, a violation of the page's policy or a request elsewhere fails the test.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { onQuietMachine } from '../../support/proof.ts';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const PATIENCE = { timeout: 90_000, interval: 50 };
const path = browserPath();

export const hasBrowser = path !== null;
export const PHONE = { viewport: { width: 390, height: 844 } };
export const MARKUP = '</script><img src=x onerror=alert(1)>\x1b[2J\u202e';
export const MARKUP_SHOWN = '</script><img src=x onerror=alert(1)>\\x1b[2J\\u{202e}';

/** Starts a browser for the tests of this file. */
export function useBrowser(): (url: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser;
  beforeAll(async () => {
    if (path !== null) browser = await launchBrowser(path, 120_000);
  }, 120_000);
  afterAll(() => browser?.close(), 60_000);
  return async (url, options = {}) => {
    const page = await browser.newPage({ locale: 'en-US', ...options });
    const faults: string[] = [];
    page.setDefaultTimeout(PATIENCE.timeout);
    page.on('pageerror', error => faults.push(error.message));
    page.on('dialog', dialog => faults.push(dialog.message()));
    page.on('console', line => /Security Policy/.test(line.text()) && faults.push(line.text()));
    page.on('request', request => {
      if (!request.url().startsWith(url.replace(/[?#].*/, ''))) faults.push(request.url());
    });
    onTestFinished(async () => {
      await page.close();
      expect(faults).toEqual([]);
    });
    await page.goto(url);
    return page;
  };
}

/** Waits until the element shows all the texts. */
export async function shows(page: Page, selector: string, ...texts: string[]): Promise<void> {
  const shown = async () => (await page.locator(selector).allInnerTexts()).join('\n');
  for (const text of texts) await expect.poll(shown, PATIENCE).toContain(text);
}

/** Waits until all pages show the texts after a fault. `boundMs` is the fault's own delay plus three seconds. */
export async function allShow(
  fault: string,
  pages: readonly Page[],
  texts: readonly string[],
  boundMs = 3000,
): Promise<void> {
  const from = performance.now();
  await Promise.all(pages.map(page => shows(page, 'main', ...texts)));
  const tookMs = Math.round(performance.now() - from);
  onQuietMachine(() => {
    console.log(`${fault}: shown after ${tookMs} ms`);
    expect(tookMs, fault).toBeLessThan(boundMs);
  });
}

export function press(page: Page, name: string, within = 'body'): Promise<void> {
  return page.locator(within).getByRole('button', { name, exact: true }).click();
}

export function follow(page: Page, name: string | RegExp): Promise<void> {
  return page.getByRole('link', { name }).first().click();
}

/** Moves the focus with the Tab key to the control that begins with this text, and presses Enter. */
export async function pressByKeyboard(page: Page, text: string): Promise<void> {
  const focused =
    'document.activeElement.matches("a, button, summary") ? document.activeElement.innerText : ""';
  for (let i = 0; i < 200; i++) {
    if (String(await page.evaluate(focused)).startsWith(text)) return page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
  }
  throw new Error(`the keyboard does not reach ${text}`);
}

/** As on a busy machine, keys arrive before the page's timers and frames. Resolves to a function that ends this. */
export async function delayFrames(page: Page): Promise<() => Promise<unknown>> {
  await page.evaluate(`{
    const later = setTimeout;
    window.undelayed = { setTimeout, requestAnimationFrame };
    window.setTimeout = window.requestAnimationFrame = (run, ms = 0) => later(run, Math.max(ms, 500));
    undefined;
  }`);
  return () => page.evaluate('void Object.assign(window, undelayed)');
}

/** Also checks that no text has become markup, and that the page does not scroll sideways. */
export async function expectAccessible(page: Page): Promise<void> {
  // Evaluated, because the page's policy allows no other script.
  const found = await page.evaluate(
    `(() => { ${AXE}; return axe.run({ resultTypes: ['violations'] }); })()`,
  );
  const { violations } = found as { violations: { id: string; nodes: { html: string }[] }[] };
  expect(violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([]);
  expect(await page.locator('img').count()).toBe(0);
  expect(await page.locator('body').textContent()).not.toMatch(/[\x1b\u202e]/);
  const sideways = 'document.documentElement.scrollWidth - document.documentElement.clientWidth';
  expect(await page.evaluate(sideways)).toBe(0);
}
