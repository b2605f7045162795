// The steps of the manual from the preload to `kontiki run`, on a database that began under 0.10.

import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Launchers } from '../../library/run/launchers.ts';
import { compileSqlite3 } from '../../library/sqlite/differential/native.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { sampledInCi } from '../../support/proof.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';
import { unpack } from '../../support/stored/archive.ts';
import {
  call,
  installApplication,
  OTHER_IDS,
  PROVIDER_IDS,
  startPreloaded,
} from '../../support/stored/preload-data.ts';
import { commandsIn, filesOf, samplesOf, textOf } from '../docs/pages.ts';

const PAGE = 'docs/reference/older-releases.md';
const LAST_WITH_PRELOAD = '0fc000e';
/** Added after `kontiki backup now`, as by a job of the application. */
const LATE_IDS = [5_000_000_000];
const IDS = [...PROVIDER_IDS, ...LATE_IDS, ...OTHER_IDS];
/** `sqlite3` must be compiled first. */
const DRIVERS = sampledInCi(['better-sqlite3', 'sqlite3'], name => name !== 'sqlite3');

const commandWith = (part: string): string =>
  commandsIn(samplesOf(PAGE, 'sh')).find(line => line.includes(part))!;
const inlineCode = (start: string): string =>
  new RegExp(`\`(${start}.*?)\``).exec(textOf(PAGE))![1]!;

describe.runIf(hasHistory())('a database of the preload', { timeout: 300_000 }, () => {
  const application = temporaryDirectory();
  beforeAll(() => installApplication(application), 300_000);
  afterAll(() => removeDirectory(application), 60_000);

  async function shell(cwd: string, line: string): Promise<string> {
    const cli = await buildReleased(LAST_WITH_PRELOAD, 'cli/main');
    const env = { PATH: `${dirname(process.execPath)}:${process.env['PATH']}` };
    const script = line.replace('npx kontiki', `node "${cli}"`);
    return (await promisify(execFile)('sh', ['-c', script], { cwd, env })).stdout;
  }

  async function exportDatabase(cwd: string, CLIENT: string): Promise<void> {
    unpack(join(import.meta.dirname, 'preload-1/library.tar.br'), join(cwd, 'node'));
    mkdirSync(join(cwd, 'backups'));
    const [port, adminPort] = (await freePorts(2)) as [number, number];
    const variables = {
      CLIENT,
      PORT: `${port}`,
      KONTIKI_ADMIN_PORT: `${adminPort}`,
      BACKUP_DIR: 'backups',
    };
    const program = await startPreloaded(LAST_WITH_PRELOAD, cwd, variables);
    onTestFinished(() => program.kill());
    for (const id of PROVIDER_IDS) expect(await call(port, 'find', id)).toBe(1);
    await program.says(inlineCode('this database began'));
    await shell(cwd, commandWith('backup now').replace('3001', `${adminPort}`));
    for (const id of LATE_IDS) await call(port, 'add', id);
    await program.kill('SIGTERM');
    const lastIndex = (await shell(cwd, commandWith('backup log'))).trim().split(/\s+/).at(-1)!;
    await shell(cwd, commandWith('backup export').replace('INDEX', lastIndex));
  }

  async function correctNumbers(cwd: string, driver: string): Promise<void> {
    writeFileSync(join(cwd, 'find-numbers.mjs'), filesOf(PAGE)['find-numbers.mjs']!);
    expect(await shell(cwd, commandWith('find-numbers'))).toBe(
      `users.providerId: ${PROVIDER_IDS.length + LATE_IDS.length}\nusers.postalCode: ${IDS.length}\n`,
    );
    const more = driver === 'sqlite3' ? ` ${inlineCode('AND CAST')}` : '';
    const { text } = samplesOf(PAGE, 'sql').find(one => one.text.startsWith('-- correct.sql'))!;
    writeFileSync(join(cwd, 'correct.sql'), text.replace(';\nCOMMIT', `${more}$&`));
    await shell(cwd, commandWith(`require('${driver}')`));
  }

  /** Returns the ids for which the application does not find its row. */
  async function missedUnderRun(cwd: string, CLIENT: string): Promise<unknown[]> {
    await using cluster = await Launchers.create(3);
    copyFileSync(join(cwd, 'export.db'), cluster.members[1]!.file);
    const command = [process.execPath, join(application, 'server.js')];
    await cluster.startAll({ command, env: { CLIENT } });
    const counts = await Promise.all(IDS.map(id => call(cluster.members[0]!.port, 'find', id)));
    return IDS.filter((_, at) => counts[at] !== 1);
  }

  test.each(DRIVERS)(
    'has all its rows for %s only after the correction of numbers',
    async driver => {
      if (driver === 'sqlite3') await compileSqlite3(application);
      const cwd = mkdtempSync(join(application, 'old-'));
      await exportDatabase(cwd, driver);
      const isBoundAsFloat = (id: number) => driver !== 'sqlite3' || (id | 0) !== id;
      expect(await missedUnderRun(cwd, driver)).toEqual(
        [...PROVIDER_IDS, ...LATE_IDS].filter(isBoundAsFloat),
      );
      await correctNumbers(cwd, driver);
      expect(await missedUnderRun(cwd, driver)).toEqual([]);
    },
  );
});
