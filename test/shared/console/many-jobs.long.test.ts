// The console's API, page and commands with 10,000 failing jobs.

import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { JobPage } from '../../../src/shared/console/api.ts';
import { runHere } from '../../cli/program.ts';
import { expectAccessible, follow, hasBrowser, press, shows, useBrowser } from './browser.ts';
import { ERROR, type ManyJobs, manyJobs } from './many-jobs.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const POLL_BYTES_MAX = 200_000;
/** Not in order. */
const NAMES = Array.from(
  { length: 10_000 },
  (_, i) => `sync ${String((i * 7919) % 10_000).padStart(4, '0')}`,
);
const open = useBrowser();

let service: ManyJobs;
beforeAll(async () => {
  service = await manyJobs(NAMES);
});
afterAll(() => service?.[Symbol.asyncDispose]());

async function read(call: string, { url } = service): Promise<Buffer> {
  const response = await fetch(`${url}/_api/${call}`);
  expect(response.status).toBe(200);
  return Buffer.from(await response.arrayBuffer());
}

async function namesOnAllPages(query: Record<string, string>, from = service): Promise<string[]> {
  const names: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const body = await read(`jobs?${new URLSearchParams({ ...query, after })}`, from);
    const page: JobPage = JSON.parse(body.toString());
    expect(body.length).toBeLessThan(POLL_BYTES_MAX);
    expect(page.offset).toBe(names.length);
    names.push(...page.rows.map(row => row.name));
    after = page.next;
  }
  return names;
}

test('a poll with an open history is small, and reads only the histories of its page', async () => {
  await expect
    .poll(async () => `${await read('cluster')}`, { timeout: 60_000 })
    .toContain('"count":10000');
  service.historiesRead = 0;
  const calls = [
    'jobs?filter=JOB_FAILING',
    'schedules?name=sync+0001',
    'cluster',
    'locks',
    'session',
  ];
  const bodies = await Promise.all(calls.map(call => read(call)));
  expect(Buffer.concat(bodies).length).toBeLessThan(POLL_BYTES_MAX);
  expect(service.historiesRead).toBe(52);
  const { counts } = JSON.parse(`${bodies[0]}`);
  expect(counts).toEqual({ all: 10_003, JOB_FAILING: 10_000, JOB_NOT_RUNNING: 1, paused: 1 });
});

test.each<[Record<string, string>, string[]]>([
  [{ search: 'SYNC 9', filter: 'JOB_FAILING' }, NAMES.toSorted().slice(9000)],
  [{ search: 'missing' }, ['orphan']],
  [{ filter: 'paused' }, ['cleanup']],
  [{ search: 'billing', filter: 'JOB_NOT_RUNNING' }, []],
  [{ filter: 'constructor' }, []],
])('the pages of %j have each matching job once', async (query, names) => {
  expect(await namesOnAllPages(query)).toEqual(names);
});

test('long names make shorter pages', async () => {
  const names = NAMES.slice(0, 60).map(name => name.padEnd(400, '任'));
  await using other = await manyJobs(names);
  expect(await namesOnAllPages({ search: 'billing' }, other)).toEqual(names.sort());
});

test('the command line gets any history', async () => {
  const flags = ['--url', service.url, '--timeout', '60s', '-o', 'json'];
  const { stdout } = await runHere(['schedules', 'history', 'sync 9999', ...flags]);
  expect(JSON.parse(stdout)).toMatchObject({ total: 10, rows: Array(10).fill({ error: ERROR }) });
});

test.runIf(hasBrowser)(
  'a group of problems leads to its jobs, whose times name their zone',
  async () => {
    const page = await open(`${service.url}/#tab=cluster`, { timezoneId: 'Asia/Kolkata' });
    const requests: string[] = [];
    page.on('request', request => requests.push(request.url()));
    await shows(page, '.problem', 'JOB_FAILING 10,000 jobs');
    await follow(page, 'Show these jobs');
    await follow(page, 'Next page');
    await shows(page, '.paging', '51–100 of 10,000');
    await page.getByRole('searchbox').pressSequentially('9999');
    await press(page, 'Recent runs: sync 9999');
    await shows(page, '.job-history', ERROR);
    await shows(page, '.job-fact', '05:30:00 UTC+5:30');
    await expectAccessible(page);
    expect(requests.filter(url => /schedules(?!\?name=)/.test(url))).toEqual([]);
  },
);
