// Real processes of `kontiki run`, as their operator meets them: a move of the application, the log and the backups.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { kontiki, Launchers } from './launchers.ts';

const POLL = { timeout: 60_000, interval: 200 };

test('rule chosen-node: a move fails no request, and the log says why the application stops', async () => {
  await using cluster = await Launchers.start(3);
  const from = await cluster.active();
  const [to, other] = cluster.others(from);
  let isDone = false;
  let calls = 0;
  const clients = Promise.all(
    cluster.members.map(async member => {
      for (; !isDone; calls++) await member.call('slow', '20');
    }),
  );
  clients.catch(() => {});
  // A standby takes part in the election once it has checked its copy.
  const move = async () => (await other.admin(['transfer-leader', to.name, '-o', 'table'])).out;
  await expect.poll(move, POLL).toContain(`the application serves on ${to.name} now`);
  isDone = true;
  await clients;
  expect([await cluster.active(), await from.call('get', 'slow')]).toEqual([to, calls]);
  expect(await other.admin(['transfer-leader', 'nobody'])).toMatchObject({
    out: expect.stringContaining(`The members are`),
  });
  const metrics = await (await fetch(`http://127.0.0.1:${to.adminPort}/metrics`)).text();
  const totalOf = (name: string) =>
    Number(new RegExp(`^kontiki_application_${name}_total\\S* (.*)`, 'm').exec(metrics)![1]);
  expect(['starts', 'failures', 'refused_requests'].map(totalOf)).toEqual([1, 0, 0]);
  for (const name of ['requests', 'held_requests', 'replication_wait_seconds', 'batches'])
    expect(totalOf(name), name).toBeGreaterThan(0);

  await to.stop();
  await to.logs('stopping, because it has got SIGTERM');
  await other.logs(`no longer serves on ${to.name}, because its node stops`);
}, 180_000);

test('failing backups are not healthy, and the log is JSON', async () => {
  await using cluster = await Launchers.create(1);
  const member = cluster.members[0]!;
  const location = join(cluster.folder, 'backups');
  fs.mkdirSync(location);
  await cluster.startAll({ env: { KONTIKI_BACKUP: location, KONTIKI_LOG_FORMAT: undefined } });
  const restorableAt = async () => (await member.report())!.application!.backups!.restorableAt ?? 0;
  await expect.poll(async () => (await member.report())!.lastBackupAt, POLL).not.toBeNull();
  const writtenAt = Date.now();
  await member.call('add', 'a');
  await expect.poll(restorableAt, POLL).toBeGreaterThanOrEqual(writtenAt);
  expect((await member.report())!.health).toBe('healthy');
  const time = new Date(await restorableAt()).toISOString();
  const copy = join(member.folder, 'copy');
  expect(await kontiki(['backup', 'export', location, time, copy])).toMatchObject({ code: 0 });
  const exported = new (sqlite().DatabaseSync)(copy);
  onTestFinished(() => exported.close());
  expect(exported.prepare('SELECT value FROM counters').all()).toEqual([{ value: 1 }]);

  fs.renameSync(location, `${location}.gone`);
  fs.writeFileSync(location, '');
  const lostAt = Date.now();
  await member.call('add', 'a');
  await expect.poll(async () => (await member.report())!.health, POLL).toBe('degraded');
  expect(await restorableAt()).toBeLessThan(lostAt);
  expect(await member.admin(['status'])).toMatchObject({
    code: 1,
    out: expect.stringContaining('problem=BACKUP_FAILING'),
  });
  const records = member.log.split('\n').slice(0, -1);
  expect(records.map(line => JSON.parse(line))).toContainEqual({
    level: 'info',
    ts: expect.stringMatching(/^\d{4}-.*Z$/),
    msg: expect.stringContaining('the application serves on this node'),
  });
}, 180_000);

test('an unknown level of the log is refused', async () => {
  const args = ['run', '--file', 'a', '--ready', '/', '--log-level', 'loud', '--', 'true'];
  expect((await kontiki(args)).out).toContain('--log-level: "loud" is none of');
});
