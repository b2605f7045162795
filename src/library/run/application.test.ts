// A shell as the application. test/library/run/command.long.test.ts has real servers.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { sqlite } from '../sqlite/native.ts';
import { LocalApplication } from './application.ts';
import { type Data, dataTaker } from './data.ts';
import { HAS_PROCESS_LIST, openedBy } from './process/process-list.ts';

const NOTHING = { batch: 0, pageSize: 0, pageCount: 0, chunk: () => new Uint8Array() } as never;

/** Resolves once the script has written a line to $OUT. The file $DB is a database with a rollback journal. */
async function started(script: string) {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-application-'));
  const log = (): void => {};
  const settings = { file: join(folder.path, 'data.db'), isConfirmed: true };
  const data = dataTaker(settings, {
    dataDir: undefined,
    backupDirectory: undefined,
    log,
  }).take() as Data;
  const file = data.local;
  const db = new (sqlite().DatabaseSync)(file.path);
  db.exec('PRAGMA synchronous = OFF; CREATE TABLE t (a)');
  db.close();
  const OUT = join(folder.path, 'out');
  fs.writeFileSync(OUT, '');
  const application = await LocalApplication.start({
    data,
    log,
    command: ['sh', '-c', script],
    env: { PATH: process.env['PATH'], HOST: '0.0.0.0', PORT: '80', DB: file.path, OUT },
    ready: { path: '/', headers: {} },
    portVariables: [],
    portRules: { tcp: [], allowed: [] },
  });
  onTestFinished(async () => {
    await application.close();
    file.close();
    folder.remove();
  });
  const output = () => fs.readFileSync(OUT, 'latin1');
  await expect.poll(output, { interval: 5 }).toContain('\n');
  const attach = () =>
    application.attach(NOTHING, new AbortController().signal, {
      isFirstStart: false,
      privatePaths: () => [],
    });
  return { application, attach, path: file.path, line: output().trim() };
}

describe.runIf(HAS_PROCESS_LIST)('an application', () => {
  test('rules private-port and file-in-use: it gets its own port on loopback, and is refused unless it opens the file', async () => {
    const { application, attach, line } = await started('echo $HOST:$PORT >"$OUT"; sleep 60');
    expect([line, application.port === 80]).toEqual([`127.0.0.1:${application.port}`, false]);
    await expect(attach()).rejects.toThrow('has not opened');
  });

  test('rules first-batch and orderly-stop: its file goes to WAL mode, and a stop ends a server outside its group', async () => {
    const server = `exec 9<"$DB"; echo $$ >"$OUT"; exec sleep 60`;
    const { application, attach, path, line } = await started(`setsid sh -c '${server}' & wait`);
    expect(fs.existsSync(`${path}-wal`)).toBe(false);
    await attach();
    expect(fs.existsSync(`${path}-wal`)).toBe(true);
    await application.stop(60_000);
    expect(openedBy([Number(line)])).toEqual([]);
  });
});
