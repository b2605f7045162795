// The console of a service's instances, in a browser.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ScheduledRun } from '../../../src/library/entry/index.ts';
import { HUNG_MS_MIN } from '../../../src/shared/coordination/schedules/hung-run.ts';
import { JobProblems } from '../../../src/shared/coordination/schedules/job-problems.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF } from '../../support/proof.ts';
import {
  allShow,
  delayFrames,
  expectAccessible,
  follow,
  hasBrowser,
  MARKUP,
  MARKUP_SHOWN,
  PHONE,
  press,
  pressByKeyboard,
  shows,
  useBrowser,
} from './browser.ts';
import { listen, Service } from './service.ts';

const open = useBrowser();
const YEARLY = '0 0 1 1 *';

/** Advances the clock only while problems are decided, because a real jump would end the run. */
function judgeJobsLater(ms: number): void {
  const { of } = JobProblems.prototype;
  const spy = vi.spyOn(JobProblems.prototype, 'of');
  spy.mockImplementation(function (this: JobProblems, ...args) {
    const later = Date.now() + ms;
    using _ = vi.spyOn(Date, 'now').mockReturnValue(later);
    return of.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

test.runIf(hasBrowser)(
  'a learner shows and steers failing and hung jobs, and all text stays text',
  async () => {
    const names = ['a', 'b', 'c', 'd', 'e'].map(end => MARKUP + end);
    // With a long election timeout, a busy machine does not get a voter replaced by the learner.
    await using service = await Service.start(names, undefined, 5000);
    const learnerOf = () =>
      service.pods.find(({ node }) => node.instances.some(one => one.id === node.id && !one.votes));
    await until('an instance is a learner', () => learnerOf() !== undefined, 60_000);
    const learner = learnerOf()!;
    const { node } = service.pods.find(pod => pod !== learner)!;
    const runs: ScheduledRun[] = [];
    node.schedule(MARKUP, { cron: YEARLY, onError() {} }, () => Promise.reject(new Error(MARKUP)));
    await node.lock(MARKUP, { ttlMs: 600_000 });
    const page = await open(learner.url);
    await shows(page, 'main', 'Healthy: 3 of 3 voters are up', 'Locks and elections');
    await shows(page, '.job h3', MARKUP_SHOWN);

    await pressByKeyboard(page, 'Run now');
    const command = `--url ${learner.url}`;
    await allShow(
      'a failing job',
      [page],
      ['JOB_FAILING', "The job's last run has failed.", command],
    );
    await pressByKeyboard(page, 'Recent runs');
    await shows(page, '.job-history', 'failed', 'started by hand', MARKUP_SHOWN);
    await shows(page, '[aria-labelledby=locks] td', `${MARKUP_SHOWN} lock`);
    await expectAccessible(page);
    expect(learner.log.join('\n')).toContain('console: queued a run of the schedule');

    node.schedule('hangs', { cron: '* * * * * *' }, run => {
      runs.push(run);
      return once(run.signal as AbortSignal, 'abort');
    });
    await until('the job runs', () => runs.length > 0, 60_000);
    judgeJobsLater(HUNG_MS_MIN);
    await allShow('a hung job', [page], ['JOB_HUNG', `cancel --run ${runs[0]!.key} hangs`], 5000);
    const endDelay = await delayFrames(page);
    await press(page, 'Cancel run', '.job:has-text("hangs")');
    await shows(page, 'dialog', 'Cancel the run hangs@');
    await pressByKeyboard(page, 'Cancel run');
    await endDelay();
    await until('the run is aborted', () => runs[0]!.signal.aborted, 60_000);
    await press(page, 'Pause', '.job:has-text("hangs")');
    await shows(page, '.job:has-text("hangs")', 'paused', 'Resume');

    await follow(page, 'Cluster');
    await shows(
      page,
      '.members',
      ...['a', 'b', 'c', 'd', 'e'].map(end => MARKUP_SHOWN + end),
      'learner',
      'leader',
    );
    await expect.poll(() => page.locator('.matrix td.unknown').count()).toBe(0);
    await page.emulateMedia({ colorScheme: 'dark' });
    await expectAccessible(page);
    expect(learnerOf()).toBe(learner);

    const map = node.map(MARKUP);
    await map.set(MARKUP, [MARKUP]);
    await follow(page, 'Data');
    await follow(page, /1 key/);
    await follow(page, /folder/);
    await follow(page, /script>.* B$/);
    await shows(page, '.value', '<img src=x');
    await expect
      .poll(async () => {
        await map.set(`${MARKUP}!`, Date.now());
        return page.locator('.changes li').count();
      })
      .toBeGreaterThan(0);
    await expectAccessible(page);
  },
  300_000,
);

if (IS_PROOF)
  test.runIf(hasBrowser)(
    'instances name a cut link, a killed member and a lost quorum',
    async () => {
      await using service = await Service.start(['a', 'b', 'c'], { authorize: () => true });
      const [a, b, c] = service.pods as [
        Service['pods'][0],
        Service['pods'][0],
        Service['pods'][0],
      ];
      a.node.schedule('report', { cron: YEARLY }, () => {});
      const pages = await Promise.all([a, b, c].map(({ url }) => open(`${url}#tab=cluster`)));
      await Promise.all(pages.map(page => shows(page, 'h1', 'Healthy: 3 of 3')));

      c.name.close();
      await allShow(
        'a link cut in one direction',
        pages,
        ['LINK_ONE_WAY a → c', 'LINK_ONE_WAY b → c', '/dev/tcp/'],
        6000,
      );

      await service.kill(c);
      await allShow('a killed instance', pages.slice(0, 2), [
        'Degraded, and cannot lose another member',
        'MEMBER_UNREACHABLE c',
        'start the node',
      ]);
      await shows(pages[2]!, 'main', 'This member does not answer', 'Shown is the state of');

      await service.kill(b);
      await allShow('a lost quorum', pages.slice(0, 1), [
        'Unavailable: a reaches 1 of',
        'NO_QUORUM',
      ]);
      const phone = await open(`${a.url}?lang=zh`, { ...PHONE, colorScheme: 'dark' });
      await shows(phone, 'body', '不可用', '只读', 'report', '未经多数派确认');
      expect(await phone.locator('.job-actions').count()).toBe(0);
      await expectAccessible(phone);
      await follow(phone, '集群');
      await shows(phone, '.problem', '无法连通多数投票成员');
      await expectAccessible(phone);
    },
    300_000,
  );

test.runIf(hasBrowser)(
  'a page of another origin can neither act nor frame the console',
  async () => {
    await using service = await Service.start(['a', 'b', 'c']);
    const { url, node } = service.pods[0]!;
    const other = createServer((_, response) =>
      response.setHeader('content-type', 'text/html').end(`<iframe src="${url}"></iframe>`),
    );
    onTestFinished(() => other.close().closeAllConnections());
    const page = await (await open(url)).context().browser()!.newPage();
    await page.goto(await listen(other));
    expect(await page.frames()[1]!.locator('#page').count()).toBe(0);
    const body = JSON.stringify({ map: 'm', key: 'aw==', value: 'MQ==', tag: null });
    const attempts = [{ mode: 'no-cors' }, { headers: { 'X-Kontiki-Console': '1' } }];
    for (const attempt of attempts) {
      const init = JSON.stringify({ method: 'POST', body, ...attempt });
      await page.evaluate(`fetch('${url}/_api/put', ${init}).then(() => {}, () => {})`);
    }
    expect(await node.map('m').entries()).toEqual([]);
  },
  300_000,
);
