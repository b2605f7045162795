// The console of `kontiki run` in a browser, while its backups, its node and its application fail.

import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { kontiki, Launchers, type Member } from '../../library/run/launchers.ts';
import { testDirectory } from '../../support/directories.ts';
import { pause } from '../../support/process-wait.ts';
import { sampledInCi } from '../../support/proof.ts';
import { allShow, expectAccessible, hasBrowser, press, shows, useBrowser } from './browser.ts';

const open = useBrowser();
const linkOf = async (member: Member) => (await member.admin(['console'])).out.trim();

/** The counter in an export of the time that the page shows; null if it shows none. */
async function exportedCounter(page: Page, location: string): Promise<unknown> {
  const time = /\S+T\S+Z/.exec(await page.locator('.application').innerText())?.[0];
  if (time === undefined) return null;
  const file = join(testDirectory(), 'export.db');
  expect(await kontiki(['backup', 'export', location, time, file])).toMatchObject({ code: 0 });
  const db = new (sqlite().DatabaseSync)(file);
  using _ = { [Symbol.dispose]: () => db.close() };
  return db.prepare('SELECT value FROM counters').all().flatMap(Object.values)[0];
}

/** Writes once, and waits until the page has a time from then on. */
async function backedUpWrite(page: Page, member: Member): Promise<number> {
  const from = new Date().toISOString();
  const counter = await member.call('add', 'a');
  const shown = async () => /\S+T\S+Z/.exec(await page.locator('.application').innerText())?.[0];
  await expect.poll(async () => ((await shown()) ?? '') >= from, { timeout: 60_000 }).toBe(true);
  return counter;
}

test.runIf(hasBrowser)(
  'the time of the backups is true, and the page outlives its node',
  async () => {
    const location = testDirectory();
    await using cluster = await Launchers.start(1, () => ({ flags: ['--backup', location] }));
    const member = await cluster.active();
    const page = await open((await linkOf(member)).replace('#', '?lang=zh#'));
    await shows(page, 'h1', '健康');
    await press(page, 'English');
    expect(await backedUpWrite(page, member)).toBe(await exportedCounter(page, location));

    fs.rmSync(location, { recursive: true });
    fs.writeFileSync(location, '');
    const unreadable = ["the backup location can't be read", 'no time can be restored'];
    await allShow('a file in place of the idle location', [page], unreadable, 60_000);
    await press(page, '中文');
    await shows(page, '.problem .detail', '无法读取备份位置：无法读取');
    await press(page, 'English');

    fs.rmSync(location);
    fs.mkdirSync(location);
    await allShow('an empty location', [page], ['the backup location has lost data'], 10_000);
    expect(await backedUpWrite(page, member)).toBe(await exportedCounter(page, location));
    await shows(page, 'h1', 'its backups fail or have lost data');

    await member.stop('SIGKILL');
    await shows(page, '.old .application', 'not known');
    expect(await page.locator('.nodes').innerText()).not.toContain('active');
    await expectAccessible(page);
    member.start();
    await shows(page, '.tab-content:not(.old) .nodes', 'active');
    await shows(page, 'h1', 'Healthy');

    for (const name of fs.readdirSync(location))
      fs.rmSync(join(location, name), { recursive: true });
    await member.call('add', 'a');
    await allShow('an emptied location', [page], ['the backup location has lost data'], 6000);
  },
  300_000,
);

// test/library/run/status.long.test.ts has these reports in CI.
test.runIf(hasBrowser).each(sampledInCi([3], () => false))(
  'a first node, a release that crashes, an unfinished rollout and a hang, with %i nodes',
  async size => {
    const flags = ['--backup', testDirectory()];
    const env = { KONTIKI_RELEASE: 'v1' };
    await using cluster = await Launchers.create(size, () => ({ flags, env }));
    const [watcher, one, two] = cluster.members as [Member, Member, Member];
    const deploy = async (member: Member, KONTIKI_RELEASE: string, more = {}) => {
      await member.stop();
      member.start({ env: { KONTIKI_RELEASE, ...more } });
    };
    watcher.start();
    await expect.poll(() => watcher.report(), { timeout: 60_000 }).not.toBeNull();
    const page = await open(await linkOf(watcher));
    await shows(page, '.application', 'This node waits for its peers.');
    await Promise.all([one, two].map(member => member.start().ready()));
    await shows(page, 'h1', 'Healthy');

    await deploy(one, 'v2', { CRASH_MS: '4000' });
    await shows(page, '.failure', 'Release v2: 3 failures');
    const tops = new Set<number>();
    for (let i = 0; i < 60; i++, await pause(250)) {
      const text = await page.locator('main').innerText();
      expect(text).toContain('Deploy a corrected release or the previous one');
      expect(text).not.toMatch(/restart the other nodes|Healthy|`/i);
      tops.add(Math.round((await page.locator('.failures').boundingBox())!.y));
    }
    // A section may make room once, and then stays there.
    expect([...tops]).toEqual([...tops].sort((a, b) => a - b));
    expect(tops.size).toBeLessThan(3);

    await deploy(one, 'v3');
    await shows(page, '.application', 'v3');
    await deploy(two, 'v3');
    await two.ready();
    await shows(page, '.problem', ' and ', 'If the release "v3" works');
    await shows(page, 'h1', 'a rollout is not finished');
    await watcher.call('hang');
    await allShow('a hang', [page], ['The application hangs', 'no sign of life'], 20_000);
  },
  300_000,
);
