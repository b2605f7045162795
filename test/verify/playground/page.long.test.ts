// The playground as people have it: the built page in a real browser.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, ConsoleMessage, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type PageServer, servePage } from '../../../src/cli/demo/page-server.ts';
import { Raft } from '../../../src/core/engine/raft/raft.ts';
import { prepare } from '../../../ui/engine/lesson.ts';
import { Player } from '../../../ui/engine/player.ts';
import { USUAL } from '../../../ui/engine/run.ts';
import { LESSONS } from '../../../ui/lessons/index.ts';
import { browserPath, launchBrowser } from '../../support/browser.ts';
import { sampledInCi } from '../../support/proof.ts';
import { CUT_OFF, dropped, hashesBack, KEEP_WORKER, walkThrough } from './in-page.ts';

const path = browserPath();
const root = join(import.meta.dirname, '../../..');
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
interface Screen {
  readonly viewport: { readonly width: number; readonly height: number };
  readonly colorScheme?: 'light' | 'dark';
  readonly reducedMotion?: 'reduce' | 'no-preference';
}

const DESK: Screen = { viewport: { width: 1280, height: 800 } };
const PHONE: Screen = { viewport: { width: 390, height: 844 } };

const BACK = 1_000;

/** For any wait and for a whole test: on a busy machine a page that takes half a second may take half a minute. */
const PATIENCE_MS = 180_000;

describe.skipIf(path === null)('the playground in a browser', { timeout: PATIENCE_MS }, () => {
  let browser: Browser;
  let server: PageServer;
  let window: Page;

  beforeAll(async () => {
    server = await servePage();
    browser = await launchBrowser(path!, PATIENCE_MS);
    window = await openPage();
  }, PATIENCE_MS);

  afterAll(async () => {
    await browser?.close();
    server?.close();
  });

  /** Somebody who has never been here. */
  async function openPage(): Promise<Page> {
    // Drawing motion takes most of the time.
    const context = await browser.newContext({ locale: 'en-US', reducedMotion: 'reduce' });
    context.setDefaultTimeout(PATIENCE_MS);
    const page = await context.newPage();
    await page.addInitScript(KEEP_WORKER);
    return page;
  }

  /** What the page throws or complains about fails the test. */
  async function look<T>(page: Page, address: string, see: (page: Page) => Promise<T>): Promise<T> {
    const problems: string[] = [];
    const onError = (error: Error) => problems.push(error.message);
    const onConsole = (message: ConsoleMessage) => {
      if (['error', 'warning'].includes(message.type())) problems.push(message.text());
    };
    page.on('pageerror', onError).on('console', onConsole);
    try {
      // Another fragment alone would not load the page anew.
      await page.goto('about:blank');
      await page.goto(`${server.url}${address}`);
      await page.waitForSelector('.page');
      const seen = await see(page);
      expect(problems).toEqual([]);
      return seen;
    } finally {
      page.off('pageerror', onError).off('console', onConsole);
    }
  }

  /** All in one window: another browser of one's own costs as much as twenty steps. */
  async function visit<T>(
    address: string,
    see: (page: Page) => Promise<T>,
    { viewport, colorScheme = 'light', reducedMotion = 'reduce' }: Screen = DESK,
  ): Promise<T> {
    await window.setViewportSize(viewport);
    await window.emulateMedia({ colorScheme, reducedMotion });
    try {
      return await look(window, address, see);
    } finally {
      await window.evaluate('localStorage.clear()');
    }
  }

  /** In a fresh browser, which remembers nothing of what the others have opened. */
  async function visitAfresh<T>(address: string, see: (page: Page) => Promise<T>): Promise<T> {
    const page = await openPage();
    try {
      return await look(page, address, see);
    } finally {
      await page.context().close();
    }
  }

  const text = (page: Page, selector: string) => page.locator(selector).first().textContent();

  /** Until the address, which names lesson and step, has this in it. */
  const reach = (page: Page, part: string) => page.waitForURL(({ hash }) => hash.includes(part));

  const TAUGHT = sampledInCi(
    LESSONS.filter(({ scenes }) => scenes.length > 0),
    (_, i) => i < 5,
  );
  type Walk = Record<'stops' | 'hidden' | 'left' | 'arrived', unknown[]>;

  async function walk(screen: Screen): Promise<Walk[]> {
    const script = walkThrough(TAUGHT.length);
    const walks = await visit('#lesson=election', page => page.evaluate<Walk[]>(script), screen);
    const stops = TAUGHT.map(({ scenes }) => [...scenes.keys(), scenes.length]);
    expect(walks.map(one => one.stops)).toEqual(stops);
    expect(
      walks.flatMap(({ hidden }, i) => hidden.map(what => `${TAUGHT[i]!.id}: ${what}`)),
    ).toEqual([]);
    return walks;
  }

  test('Next leads through all stops of the lessons, and each message is seen to leave and to arrive', async () => {
    const walks = await walk({
      viewport: { width: 1024, height: 768 },
      reducedMotion: 'no-preference',
    });
    for (const [i, lesson] of TAUGHT.entries()) {
      if (lesson.settings?.broken !== undefined) continue;
      const { run, stops } = prepare(lesson, Raft);
      const player = new Player(run, Raft);
      const causes = Array.from(
        { length: stops.at(-1)! },
        (_, n) => player.go(n + 1).steps.at(-1)!.cause,
      );
      const ids = causes.flatMap(cause => (cause.kind === 'message' ? [cause.flight.id] : []));
      const { left, arrived } = walks[i]!;
      expect(ids.length).toBeGreaterThan(0);
      expect(
        ids.filter(id => !left.includes(id) || !arrived.includes(id)),
        lesson.id,
      ).toEqual([]);
    }
  });

  test('on a phone each question is in sight with its picture', async () => {
    await walk(PHONE);
  });

  test('a server is touched where it stands, and then the words are about that run', async () => {
    await visit('#lesson=election&step=7', async page => {
      await page.locator('.server.leader').click();
      await page.locator('.touch').getByRole('button', { name: 'Crash' }).click();
      await page.waitForSelector('.server.down');
      expect(await text(page, '.say')).toMatch(/S1 crashes.*No server leads\. Down: S1\.$/);
      await page.keyboard.press('r');
      await page.locator('.say', { hasText: 'S1 starts again' }).waitFor();
      await page.getByRole('button', { name: 'Return to the lesson' }).click();
      await page.waitForSelector('.server.leader');
    });
  });

  test('Play waits while the menu of a server is open, and Back ends it', async () => {
    const see = async (page: Page) => {
      // Each picture is a second after the one before, and comes only when the test draws it.
      await page.evaluate(`{
        let now = 0;
        const waiting = [];
        window.requestAnimationFrame = draw => waiting.push(draw);
        window.draw = async count => {
          while (count-- > 0) await new Promise(done => setTimeout(done, 0, waiting.shift()?.(now += 1000)));
        };
      }`);
      await page.keyboard.press(' ');
      await page.locator('.walk .main', { hasText: 'Skip' }).waitFor();
      await page.locator('.server').nth(1).dispatchEvent('click');
      await page.evaluate('draw(5)');
      const step = await text(page, '.fine span');
      await page.evaluate('draw(30)');
      expect([await text(page, '.touch b'), await text(page, '.fine span')]).toEqual(['S2', step]);
      await page.keyboard.press('ArrowLeft');
      expect(await text(page, '.walk [aria-pressed]')).toBe('Play');
    };
    await visit('#lesson=figure-8', see, { ...DESK, reducedMotion: 'no-preference' });
  });

  test('a core without the rule of §5.4.2 does not cite it for its commit', async () => {
    await visit('#lesson=figure-8-broken', async page => {
      await page.locator('.stops button').nth(7).click();
      expect(await text(page, '.rules .disobeyed')).toContain('The rule is taken out here');
      expect(await text(page, '.rules')).not.toContain('Leaders 4');
    });
  });

  test('a log in unknown words is read after three clicks on them, also by its link', async () => {
    await visit('#lesson=own', async page => {
      await page.evaluate(dropped('epoch 3: machine 1 rules\nepoch 3: machine 0 rules'));
      for (const [word, means] of [
        ['3', 'term'],
        ['rules', 'is leader'],
        ['1', 'server'],
      ] as const) {
        await page.getByText('No line of this log names a server').waitFor();
        for (const name of [word, means]) {
          await page.locator('.reading details').getByRole('button', { name, exact: true }).click();
        }
      }
      await page.getByText('Broken in line 2: S1 and S0 both lead term 3').waitFor();
      await reach(page, 'step=2&');
      await page.reload();
      await page.getByText('Broken in line 2:').waitFor();
    });
  });

  test('1,000 steps back in the worker give the hashes that the way forward has in Node', async () => {
    const run = { settings: { ...USUAL, servers: 3, seed: 20 }, acts: [] };
    const player = new Player(run, Raft);
    const forward = Array.from({ length: BACK + 1 }, (_, n) => player.go(n).frame.hash);
    const back = await visit('#lesson=sandbox', page => page.evaluate(hashesBack(BACK)));
    expect(back).toEqual(forward.toReversed());
  });

  test('a link opens the same run of the same cluster at the same step in a fresh browser', async () => {
    const link = await visit('#lesson=sandbox', async page => {
      await page.selectOption('.founding select', '7');
      await page.getByRole('button', { name: 'Start this cluster' }).click();
      await page.locator('.server').nth(6).waitFor();
      await page.getByRole('button', { name: 'Crash' }).click();
      await page.waitForSelector('.server.down');
      await reach(page, 'step=1&');
      await page.keyboard.press('ArrowRight');
      await page.waitForURL(({ hash }) => !hash.includes('step=1&'));
      return new URL(page.url()).hash;
    });
    await visitAfresh(link, async page => {
      expect(await text(page, '.notice')).toBe('Same run as shared');
      expect(new URL(page.url()).hash).toBe(link);
      expect(await page.locator('.server').count()).toBe(7);
      expect(await page.locator('.server.down').count()).toBe(1);
      await page.evaluate(
        `location.hash = ${JSON.stringify(link.replace(/hash=\w+/, 'hash=00000000'))}`,
      );
      await page.getByText('This is not quite the run').waitFor();
    });
  });

  test('the page works from a folder, without any server', async () => {
    const page = await browser.newPage({ locale: 'en-US' });
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(`${pathToFileURL(join(root, 'dist/ui/index.html'))}#lesson=election&step=7`);
    await page.waitForSelector('.page');
    expect(await text(page, '.server.leader .name')).toBe('S1');
    await page.goto(`${pathToFileURL(join(root, 'dist/ui/index.html'))}#lesson=own`);
    await page.waitForSelector('.tool .broken, .problem');
    expect(await page.locator('.problem').allTextContents()).toEqual([]);
    await page.close();
  });

  test('a link that leads nowhere says so and opens the first lesson; one cut short opens its own', async () => {
    const run = (own: unknown) => Buffer.from(JSON.stringify(own)).toString('base64url');
    const crash = run({ acts: [{ after: 3, act: { do: 'crash', at: 1 } }] });
    const links = [
      ['#lesson=nonsense&step=3', 'There is no such lesson. (nonsense)', 'The first election'],
      ['#lesson=sandbox&step=999999999', 'It was cut or changed. (step)', 'The first election'],
      [`#lesson=sim&run=${run({ seed: 5 })}`, 'It was cut or changed.', 'The first election'],
      [`#lesson=sandbox&hash=1&run=${crash.slice(0, 20)}`, 'This link is cut short.', 'Sandbox'],
    ] as const;
    await visit('#lesson=figure-6', async page => {
      for (const [link, why, title] of links) {
        await page.evaluate(`location.hash = ${JSON.stringify(link)}`);
        await page.locator('.notice', { hasText: why }).waitFor();
        expect(await text(page, 'h1')).toBe(title);
      }
    });
  });

  test('Figure 8 (c) is drawn as in the paper, and its entry of term 2 is not committed', async () => {
    await visit('#lesson=figure-8&step=70', async page => {
      const rows = page.locator('.logs tbody tr');
      const drawn = await rows.evaluateAll(list =>
        list.map(row => [...row.querySelectorAll('.entry b')].map(b => b.textContent).join(' ')),
      );
      expect(drawn).toEqual(['1 2 4', '1 2', '1 2', '1', '1 3']);
      expect(await page.locator('.entry.committed').count()).toBe(0);
      expect(await text(page, '.rules')).toContain('not committed: entry term 2, current term 4');
    });
  });

  test('a snapshot appends nothing, and a split names all its sides', async () => {
    await visit('#lesson=snapshot&step=81', async page => {
      expect(await text(page, '.cause')).toMatch(
        / The snapshot takes the place of all entries up to 5\.$/,
      );
      await page.evaluate(`location.hash = 'lesson=snapshot&step=22'`);
      await page.getByText('The network is split: S1 S2 | S3.').first().waitFor();
    });
  });

  test('a rule is taken out, and the run in which that does harm is shown', async () => {
    await visit('#lesson=break', async page => {
      await page.getByRole('button', { name: 'Half of the servers count as a majority.' }).click();
      await page.waitForSelector('.verdict .broken');
      expect(await text(page, '.why')).toMatch(
        /^Harm is done at step \d+, the clearest case in \d+ runs?\.$/,
      );
      await reach(page, '&run=');
      await page.reload();
      await page.getByRole('button', { name: /^Half of the servers/, pressed: true }).waitFor();
      // Whoever leaves a search is not called back when it ends.
      await page.getByRole('button', { name: /^The longer log wins/ }).click();
      await page.getByText('Searching …').waitFor();
      await page.keyboard.press('l');
      await page.getByRole('button', { name: /^Figure 6/ }).click();
      await reach(page, 'lesson=figure-6&');
      await page.keyboard.press('ArrowRight');
      await page.waitForURL(({ hash }) => !hash.includes('step=0&'));
      expect(await text(page, 'h1')).toBe('Figure 6: logs and commits');
    });
  });

  test('a log of another Raft is dropped, and its fault is named with its line', async () => {
    await visit('#lesson=own', async page => {
      expect(await text(page, '.tool .broken button')).toContain(
        'Broken in line 18: S2 leads term 2',
      );
      await page.keyboard.press('Home');
      await reach(page, 'step=0&');
      await page.reload();
      await page.getByText('Broken in line 18').waitFor();
      expect(await text(page, '.fine span')).toContain('Step 0');
      const log = '1 S1 term=1 role=leader\n2 S2 term=1 role=follower\n3 S3 term=1 role=leader\n';
      const file = { name: 'lab.log', mimeType: 'text/plain', buffer: Buffer.from(log) };
      await page.setInputFiles('.tool input[type=file]', file);
      await page.getByText('Broken in line 3').waitFor();
      expect(await text(page, '.verdict .broken')).toContain('Election Safety');
      // Short enough to go along with a link, so that a reload shows it as well.
      await reach(page, 'run=');
      await page.reload();
      await page.getByText('Broken in line 3').waitFor();
      // What can not be read takes the verdict on the log before away.
      await page.setInputFiles('.tool input[type=file]', {
        ...file,
        buffer: Buffer.from('{"a":1}'),
      });
      await page.getByText('No line of this log names a server').waitFor();
      expect(await page.locator('.tool .broken').count()).toBe(0);
    });
  });

  test('a log can be dropped on any lesson, and one that says nothing leaves a page that works', async () => {
    await visit('#lesson=break', async page => {
      // The search is given up for it, and with it whatever the engine had open.
      await page.getByRole('button', { name: /^The longer log wins/ }).click();
      await page.getByText('Searching …').waitFor();
      await page.evaluate(dropped('nothing'));
      await page.getByText('No line of this log names a server').waitFor();
      expect(await page.locator('.tool textarea').inputValue()).toBe('nothing');
      // The picture of another log would be taken for one of this.
      expect(await page.locator('.stage').count()).toBe(0);
      const log = '1 S1 term=1 role=leader log=[1] commit=1\n';
      await page.evaluate(dropped(log));
      await page.getByText('All five properties hold.').waitFor();
      // Too long for the address: still there after a reload, and nobody else is shown another one for it.
      await page.evaluate(dropped(log.repeat(200)));
      await page.getByText('200 lines').waitFor();
      await reach(page, `run=${Buffer.from('{"left').toString('base64url')}`);
      const link = page.url();
      await page.reload();
      await page.getByText('200 lines').waitFor();
      await page.evaluate('sessionStorage.clear()');
      await page.reload();
      await page.getByText('This log was too long for a link.').waitFor();
      expect(page.url()).toBe(link);
    });
  });

  test('the browser leads back to the lesson and the step before', async () => {
    await visit('#lesson=figure-8&step=70', async page => {
      await reach(page, 'step=70&hash=');
      await page.keyboard.press('l');
      await page.getByRole('button', { name: /^Figure 6/ }).click();
      await reach(page, 'lesson=figure-6&');
      await page.goBack();
      await page.getByText('Figure 8: not committed').first().waitFor();
      expect(await text(page, '.fine span')).toContain('Step 70');
      expect(await text(page, '.notice')).toBe('');
    });
  });

  test('a seed of the simulator opens where it breaks something', async () => {
    const plan = { durationMs: 500, nodes: 3, classes: [], turnUs: 60_000_000 };
    const run = Buffer.from(JSON.stringify({ seed: { seed: 11, plan } })).toString('base64url');
    await visit(`#lesson=sim&run=${run}`, async page => {
      expect(await text(page, '.tool .broken')).toContain('A-46');
    });
  });

  test('a small step does not take back the one that is being played', async () => {
    const hurry = async (page: Page) => {
      for (let i = 0; i < 10; i++) await page.keyboard.press('Shift+ArrowRight', { delay: 100 });
      await page.waitForURL(/step=([2-9]|\d\d)/, { timeout: 30_000 });
    };
    await visit('#lesson=sandbox', hurry, { ...DESK, reducedMotion: 'no-preference' });
  });

  test('everything can be done by keyboard', async () => {
    await visit('#lesson=election', async page => {
      const focused = () => page.evaluate('document.activeElement.textContent');
      // A key that is held does not run over the question.
      for (let i = 0; i < 5; i++) await page.keyboard.down('ArrowRight');
      await page.keyboard.up('ArrowRight');
      expect(await text(page, '.notice')).toContain('Choose an answer first');
      await page.keyboard.press('Enter');
      expect(await text(page, '.why')).toContain('Not quite.');
      await page.keyboard.press('Shift+ArrowRight');
      await reach(page, 'step=1&');
      await page.keyboard.press('2');
      expect(await page.locator('.choice :checked + span').textContent()).toBe('S2');
      await page.evaluate(`document.querySelectorAll('.server')[2].focus()`);
      await page.keyboard.press(' ');
      expect(await page.locator('.choice :checked + span').textContent()).toBe('S3');
      expect(await page.getByRole('button', { name: 'Pause' }).count()).toBe(0);
      await page.keyboard.press('l');
      await page.waitForSelector('.menu :focus');
      expect(await focused()).toContain('The first election');
      await page.keyboard.press('Escape');
      await page.waitForSelector('header :focus');
      await page.keyboard.press('l');
      await page.getByRole('button', { name: /^Pre-vote/ }).press('Enter');
      await reach(page, 'lesson=pre-vote&');
      expect(await focused()).toBe('Pre-vote');
    });
  });

  async function expectAccessible(page: Page): Promise<void> {
    // The lessons open above the page, which stays as it is.
    await page.keyboard.press('l');
    await page.waitForSelector('.menu');
    // Evaluated, not added as a script: the page's own policy forbids what is not from there.
    const found = await page.evaluate(
      `(() => { ${AXE}; return axe.run({ resultTypes: ['violations'] }); })()`,
    );
    const { violations } = found as { violations: { id: string; nodes: { html: string }[] }[] };
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([]);
  }

  test.each([
    ['light', DESK, '#lesson=figure-7&step=40'],
    ['dark', { ...DESK, colorScheme: 'dark' as const }, '#lesson=cut-off&step=62'],
    ['a log of another Raft', DESK, '#lesson=own'],
  ])('axe-core finds nothing: %s', async (_, screen, address) => {
    await visit(address, expectAccessible, screen);
  });

  test('a phone shows everything in Chinese without scrolling sideways, reduced motion moves nothing, and axe-core finds nothing', async () => {
    const sideways = 'document.documentElement.scrollWidth - document.documentElement.clientWidth';
    await visit(
      '?lang=zh#lesson=figure-8-broken&step=91',
      async page => {
        expect(await text(page, '.broken')).toContain('Leader Completeness');
        await expectAccessible(page);
        const motion = "getComputedStyle(document.querySelector('.entry div')).animationDuration";
        expect(await page.evaluate(motion)).toBe('0s');
        for (const [place, seen] of [
          ['figure-7&step=40', '.server:nth-of-type(7)'],
          ['fidelity', '.article'],
        ] as const) {
          await page.evaluate(`location.hash = 'lesson=${place}'`);
          await page.waitForSelector(seen);
          expect(await page.evaluate(sideways)).toBe(0);
          if (place !== 'fidelity') expect(await page.evaluate(`(${CUT_OFF})()`)).toEqual([]);
        }
      },
      PHONE,
    );
  });
});
