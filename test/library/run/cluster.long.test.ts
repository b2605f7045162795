// Three processes of `kontiki run`: deploys, the operator's commands, backups and restores.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Authority, hasOpenssl } from '../../support/certificates.ts';
import { testDirectory } from '../../support/directories.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { kontiki, Launchers, type Member, type Start, until } from './launchers.ts';

const release = (name: string, env: Start['env'] = {}): Start => ({
  flags: ['--release', name],
  env: { VERSION: name, ...env },
});

function withFile<T>(
  path: string,
  use: (db: InstanceType<ReturnType<typeof sqlite>['DatabaseSync']>) => T,
): T {
  const db = new (sqlite().DatabaseSync)(path);
  try {
    return use(db);
  } finally {
    db.close();
  }
}

const makeFile = (path: string, counter: number) =>
  withFile(path, db =>
    db.exec(`PRAGMA page_size = 8192; CREATE TABLE counters (name TEXT PRIMARY KEY, value INTEGER);
      INSERT INTO counters VALUES ('a', ${counter}); CREATE TABLE large AS SELECT randomblob(3000000)`),
  );
const counterIn = (path: string) =>
  withFile(path, db =>
    db
      .prepare(
        "SELECT value, integrity_check FROM counters, pragma_integrity_check WHERE name = 'a'",
      )
      .get(),
  );

describe('three launchers', { timeout: 180_000 }, () => {
  test.runIf(hasOpenssl())(
    'a rolling deploy with certificates and a migration fails no request, and starts the application at most twice',
    async () => {
      const folder = testDirectory();
      const authority = new Authority(folder);
      const { certFile, keyFile } = authority.issue('member', ['127.0.0.1']);
      const env = {
        KONTIKI_PEER_CERT_FILE: certFile,
        KONTIKI_PEER_KEY_FILE: keyFile,
        // The certificate names only the host of the peer address.
        KONTIKI_PEER_TRUSTED_CA_FILE: authority.certFile,
        HOST: 'localhost',
        NODE_OPTIONS: '--dns-result-order=ipv4first',
      };
      await using cluster = await Launchers.start(3, () => release('v1', env));
      const first = await cluster.active();
      const [cert, key, ca] = [certFile, keyFile, authority.certFile].map(one =>
        fs.readFileSync(one),
      );
      const asLauncher = connect({ host: '127.0.0.1', port: first.port, cert, key, ca });
      asLauncher.write('GET /health HTTP/1.0\r\n\r\n');
      expect(await text(asLauncher)).toMatch(/"up"$/);
      const inService = new Set(cluster.members);
      const failures: unknown[] = [];
      let isDone = false;
      let calls = 0;
      const clients = Array.from({ length: 4 }, async (_, client) => {
        while (!isDone) {
          const member = [...inService][client % inService.size]!;
          calls += 1;
          await member
            .call('slow', '20')
            .catch(error => failures.push(`${error}\n${cluster.logs}`));
        }
      });
      const MIGRATION = 'CREATE TABLE IF NOT EXISTS added AS SELECT randomblob(3000000)';
      for (const member of [first, ...cluster.others(first)]) {
        // As a load balancer does. The requests that are held here still end first.
        inService.delete(member);
        await pause(300);
        await member.stop();
        await member.start(release('v2', { MIGRATION, BOOT_MS: '1000' })).ready();
        inService.add(member);
        if (member === first)
          await expect
            .poll(async () => (await member.admin(['status'])).out)
            .toMatch(/^degraded\tcan-lose=0\t.*\tstep=It can run only on \S+ If the release/);
      }
      isDone = true;
      await Promise.all(clients);
      expect([failures, await first.call('get', 'slow')]).toEqual([[], calls]);
      expect(cluster.starts.slice(1).length).toBeLessThanOrEqual(2);
      expect((await first.call('env')).VERSION).toBe('v2');
      // Rule `ready-copy`.
      const active = await cluster.active();
      const [{ page_count: pages }] = await active.call('sql', 'PRAGMA page_count');
      const copies = cluster.others(active).map(({ file }) => `${file}.kontiki/ready.db`);
      const sizes = () => copies.map(one => fs.statSync(one, { throwIfNoEntry: false })?.size);
      await expect.poll(sizes).toEqual([4096 * pages, 4096 * pages]);
    },
  );

  test("status, metrics and SQL name the application's node, and use its tables", async () => {
    await using cluster = await Launchers.start(3, () => release('v1'));
    await cluster.members[0]!.stop();
    await cluster.members[0]!.start(release('v"2', { IS_BROKEN: '1' })).logs('exited with code 3');
    const active = await cluster.active();
    const standby = cluster.others(active).find(one => one !== cluster.members[0])!;
    const failedOn = cluster.members[0]!.name;
    await expect
      .poll(async () => (await active.admin(['status', '-o', 'table'])).out)
      .toMatch(
        new RegExp(
          `Application: active on ${active.name}, release v1, for .*\nLast failure: .* on ${failedOn}, release v"2: .* code 3\n  . no table\n.*no: its release has failed.*RELEASE_FAILED`,
          's',
        ),
      );
    // The failed node's problem follows, once the standby has its next status.
    await expect
      .poll(async () => (await standby.admin(['status'])).out)
      .toContain(
        `active=${active.name}\trelease=v1\tfailed-on=${failedOn}\texit-code=3\tfailure=v"2: the application has exited with code 3\t`,
      );
    const metrics = await (await fetch(`http://127.0.0.1:${standby.adminPort}/metrics`)).text();
    expect(metrics).toContain(`active="${active.name}",release="v1"} 1`);
    expect(metrics).toContain(`failed_on="${failedOn}",release="v\\"2",exit_code="3"}`);

    // Rule `placeholder`.
    expect(() => withFile(standby.file, db => db.exec('CREATE TABLE t (a)'))).toThrow(
      'unable to open',
    );
    expect(await standby.admin(['sql', 'SELECT 1'])).toEqual({
      code: 2,
      out: expect.stringContaining(`is ${active.name}`),
    });
    const write = [
      'sql',
      '--write',
      "INSERT INTO counters VALUES ('a', 9007199254740993) RETURNING *, x'00', 1.5, NULL",
    ];
    expect(await active.admin(write, { KONTIKI_SQL_TOKEN: 'another-token-of-a-user' })).toEqual({
      code: 1,
      out: expect.stringContaining('KONTIKI_SQL_TOKEN'),
    });
    expect(await active.admin(write)).toEqual({
      code: 0,
      out: "a\t9007199254740993\tx'00'\t1.5\tNULL\n",
    });
    expect((await active.admin(['sql', '--write', 'UPDATE counters SET value = 5'])).out).toBe(
      'Rows changed: 1\n',
    );
    expect((await active.admin(['sql', 'SELECT * FROM kontiki_run_pages'])).out).toContain(
      'no such table',
    );
    expect(
      (await active.admin(['sql', 'WITH t AS (SELECT 1) DELETE FROM counters'])).code,
    ).not.toBe(0);
    expect((await active.admin(['sql', 'SELECT * FROM counters'])).out).toBe('a\t5\n');

    // The statement begins while the node is active, and gets the write lock only once it is cut off.
    await active.call('eval', "db.exec('BEGIN IMMEDIATE')");
    const { pid } = active.process;
    const children = () => fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1');
    const before = children();
    const logged = active.log.length;
    const cutOff = active.admin(['sql', '--write', 'UPDATE counters SET value = 6']);
    await until(
      () => children() !== before,
      () => active.log,
    );
    cluster.isolate(active);
    await until(
      () => active.log.slice(logged).split('PEER_LOST').length > 2,
      () => active.log,
    );
    active.call('eval', "db.exec('COMMIT')").catch(() => {});
    expect(await cutOff).toEqual({
      code: 6,
      out: expect.stringContaining('The statement has no result'),
    });
    cluster.isolate(null);
    await cluster.active();
    expect(await standby.call('get', 'a')).toBeOneOf([5, 6]);
  });

  if (IS_PROOF)
    test('a file is seeded, replaced and exported, and empty nodes restore the last write or a time', async () => {
      await using cluster = await Launchers.create(3, ({ folder }) => ({
        env: { KONTIKI_BACKUP: join(folder, '../backups') },
      }));
      const [backups, exported, other] = ['backups', 'exported.db', 'other.db'].map(name =>
        join(cluster.folder, name),
      ) as [string, string, string];
      const [one, two, three] = cluster.members as [Member, Member, Member];
      fs.mkdirSync(backups);
      makeFile(three.file, 40);
      await cluster.startAll();
      expect(await one.call('add', 'a')).toBe(41);
      await until(
        async () => (await one.report())?.lastBackupAt,
        () => cluster.logs,
      );
      await pause(1000);
      const before = new Date().toISOString();
      await pause(1000);

      withFile(other, db =>
        db.exec(
          "CREATE TABLE counters (name TEXT PRIMARY KEY, value INTEGER); INSERT INTO counters VALUES ('a', 70)",
        ),
      );
      const active = await cluster.active();
      expect(await active.admin(['replace', active.file])).toMatchObject({
        out: expect.stringContaining('own file'),
      });
      expect((await two.admin(['replace', other], { KONTIKI_SQL_TOKEN: '' })).out).toContain(
        'KONTIKI_SQL_TOKEN',
      );
      const pid = await one.call('pid');
      fs.renameSync(backups, `${backups}.away`);
      fs.writeFileSync(backups, '');
      const refused = await two.admin(['replace', other]);
      fs.rmSync(backups);
      fs.renameSync(`${backups}.away`, backups);
      expect([refused.out, await one.call('pid')]).toEqual([
        expect.stringContaining('the backup before the replacement has failed'),
        pid,
      ]);
      const countBackups = () =>
        fs.readdirSync(backups).filter(name => name.endsWith('.kbackup')).length;
      const count = countBackups();
      const { previous } = JSON.parse((await two.admin(['replace', other, '-o', 'json'])).out);
      expect(counterIn(previous)).toEqual({ value: 41, integrity_check: 'ok' });
      expect(countBackups()).toBeGreaterThan(count);
      const undone = JSON.parse((await two.admin(['replace', previous, '-o', 'json'])).out);
      expect(await one.call('get', 'a')).toBe(41);
      await two.admin(['replace', undone.previous]);
      expect(await one.call('add', 'a')).toBe(71);
      await cluster.stopAll();
      expect(one.log).toContain('the data is in the cluster');

      expect(await kontiki(['backup', 'export', backups, before, exported])).toMatchObject({
        code: 0,
      });
      expect(counterIn(exported)).toEqual({ value: 41, integrity_check: 'ok' });
      const { ranges } = JSON.parse((await kontiki(['backup', 'log', backups, '-o', 'json'])).out);

      const restore = async (env: Record<string, string>) => {
        for (const { folder } of cluster.members)
          for (const name of fs.readdirSync(folder))
            fs.rmSync(join(folder, name), { recursive: true });
        // A backup comes before a file.
        makeFile(one.file, 0);
        await cluster.startAll({ env });
        const value = await one.call('get', 'a');
        await cluster.stopAll();
        return value;
      };
      expect((await kontiki(['backup', 'log', backups, '--find', 'counters'])).out).toContain(
        "have pages, not the application's statements",
      );
      expect(await restore({})).toBe(71);
      // The location now has two clusters, and the first one ran at that time.
      expect((await kontiki(['backup', 'export', backups, before, `${exported}.2`])).out).toContain(
        `as in ${ranges[0].cluster}@${before}`,
      );
      expect(await restore({ KONTIKI_RESTORE_FROM: `${ranges[0].cluster}@${before}` })).toBe(41);
    });
});
