// The console of `kontiki run` in a browser, with three real launchers.

import { expect, test } from 'vitest';
import type { ClusterReport } from '../../../src/shared/console/api.ts';
import { Launchers } from '../../library/run/launchers.ts';
import {
  expectAccessible,
  follow,
  hasBrowser,
  MARKUP_SHOWN,
  PHONE,
  press,
  shows,
  useBrowser,
} from './browser.ts';

const open = useBrowser();
const WORDS = '</script><img src=x onerror=alert(1)>\x07\u202e';
const WORDS_SHOWN = MARKUP_SHOWN.replace('\\x1b[2J', '\\x07');

test.runIf(hasBrowser)(
  'follows a hanging start, a failed rollout and a good one',
  async () => {
    await using cluster = await Launchers.start(3, () => ({ env: { KONTIKI_RELEASE: 'v1' } }));
    const first = await cluster.active();
    const [updated, watcher] = cluster.others(first);
    const deploy = async (member: typeof first, KONTIKI_RELEASE: string, env = {}) => {
      await member.stop();
      return member.start({ ready: '/health/?token=secret', env: { KONTIKI_RELEASE, ...env } });
    };
    const page = await open((await watcher.admin(['console'])).out.trim(), PHONE);
    const row = ({ name }: typeof first) => `.nodes tr:has(b:text-is("${name}"))`;
    await shows(page, 'h1', 'Healthy: the application serves, and 1 node may fail.');
    expect(await page.locator('header nav a').allInnerTexts()).toEqual(['Application', 'Cluster']);
    await shows(page, '.application', first.name, 'v1', 'no backups');
    await shows(page, '.nodes code', 'kontiki transfer-leader 127.0.0.1:');

    await deploy(updated, 'v2', { IS_UNREADY: '1', FIRST_WORDS: 'waiting for mail' });
    await shows(page, 'h1', 'Requests wait while release v2 starts.');
    await shows(page, '.start', updated.name, '--ready answers 500', 'waiting for mail');
    const { out } = await watcher.admin(['status', '--output', 'json']);
    expect(out).toContain('/health/?… answers 500');
    expect(out).not.toMatch(/waiting for mail|secret/);
    const held = watcher.call('add', 'a');
    await shows(page, '.traffic', '1 waiting now');
    await expectAccessible(page);

    await deploy(updated, 'v3', { IS_BROKEN: '1', LAST_WORDS: WORDS });
    expect(await held).toBe(1);
    await shows(page, 'h1', 'The application serves, but a new release has failed.');
    await shows(page, '.failure', 'Release v3: 1 failure', 'exited with code 3', WORDS_SHOWN);
    await shows(page, row(updated), 'v3', 'its release has failed');
    await press(page, '中文');
    await shows(page, 'main', '新的发布版本失败了', '发布版本 v3 失败 1 次', '其发布版本已失败');
    await expectAccessible(page);
    await press(page, 'English');

    await deploy(updated, 'v4');
    await shows(page, 'h1', 'a rollout is not finished');
    await shows(page, row(updated), 'active', 'v4', 'yes');
    await shows(page, row(first), 'standby', 'v1', 'not the serving one');
    await first.stop('SIGKILL');
    await shows(page, 'h1', 'a node does not answer. No other node may fail.');
    await shows(page, row(first), 'does not answer', 'last seen');
    await deploy(first, 'v4');
    await shows(page, row(first), 'v4', 'yes');
    await shows(page, 'h1', 'a rollout is not finished');
    await shows(page, '.problem', ' and ', 'If the release "v4" works');
    await shows(page, '.failure', 'Release v3: 1 failure', WORDS_SHOWN);

    // The launchers' tests find such a file. Here only its display matters.
    await page.route('**/_api/cluster*', async route => {
      const report: ClusterReport = await (await route.fetch()).json();
      const paths = [{ path: WORDS, batches: 90, bytes: 2048 }];
      const problem = { name: 'FILE_SLOWS_ANSWERS', severity: 'warning', subject: WORDS };
      Object.assign(report.application!.traffic, { paths });
      const texts = { meaning: '', detail: 'Run `kontiki backup now`', advice: 'Use `--flag`.' };
      const problems = [{ ...problem, ...texts, command: null }];
      await route.fulfill({ json: { ...report, problems } });
    });
    await shows(page, '.summary.degraded h1', 'one file slows its answers');
    await shows(page, '.traffic tbody', WORDS_SHOWN, 'slows answers', '2 KiB');
    await shows(page, '.traffic', 'SQLite databases are not listed');
    await shows(page, '.problem code', 'kontiki backup now --url http://127.0.0.1:', '--flag');
    await expectAccessible(page);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await follow(page, 'Cluster');
    await shows(page, 'main', 'Members', 'Wait for replication on this node');
  },
  300_000,
);
