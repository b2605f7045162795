// Follows docs/operate/backup.md and the guides' backups.mjs with the built package, one real process and a real MinIO.

import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commandsIn, filesOf, samplesOf, sharedFiles } from '../../../compat/docs/pages.ts';
import { Sandbox } from '../../../compat/programs/sandbox.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { startMinio } from '../../../support/minio.ts';
import { freePorts } from '../../../support/process-ports.ts';
import { until } from '../../../support/process-wait.ts';
import { IS_PROOF, onQuietMachine } from '../../../support/proof.ts';
import { hasProgram } from '../../../support/requirements.ts';
import { RunningProgram } from '../../../support/running-program.ts';

const PAGE = 'docs/operate/backup.md';
const [, turnOn] = samplesOf(PAGE, 'js').map(({ text }) => text);
// The others are for the server or for Kubernetes.
const commands = commandsIn(samplesOf(PAGE, 'sh')).filter(line =>
  /^(?:npx |mv shop-data |KONTIKI_)/.test(line),
);

/** Has the settings of the page, and evaluates each line of its input. */
const serverFor = (bucket: string) => `
  import { createInterface } from 'node:readline';
  import { S3Client } from '@aws-sdk/client-s3';
  import { joinCluster } from 'kontiki';
  import { serveRequests } from 'kontiki/app';
  import { backupBucket } from 'kontiki/s3';
  import { database, sqliteDatabase } from 'kontiki/sqlite';
  import { DatabaseSync } from 'node:sqlite';
  const store = backupBucket({ client: new S3Client({ forcePathStyle: true }), bucket: '${bucket}', prefix: 'shop' });
  ${turnOn}
  await serveRequests(node);
  await node.ready;
  const db = database(node);
  const book = id => db.run('INSERT INTO seats (id, at) VALUES (?, ?)', id, Date.now());
  for await (const line of createInterface(process.stdin)) console.log(JSON.stringify(await eval(line) ?? null));`;

function variablesOf({ config }: Awaited<ReturnType<typeof startMinio>>) {
  return {
    AWS_ENDPOINT_URL: config.endpoint,
    AWS_REGION: config.region,
    AWS_ACCESS_KEY_ID: config.credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: config.credentials.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
}

async function ask(server: RunningProgram, code: string): Promise<unknown> {
  server.output = '';
  server.type(`${code}\n`);
  await until(code, () => server.output.endsWith('\n') || !server.isRunning, 60_000);
  expect(server.isRunning, server.log).toBe(true);
  return JSON.parse(server.output);
}

test.skipIf(!hasProgram('minio'))(
  'undo a DELETE, lose the only node with its disk, and restore to a time',
  async () => {
    await using minio = await startMinio();
    await using sandbox = new Sandbox();
    const bucket = await minio.newBucket();
    sandbox.write('server.mjs', serverFor(bucket));
    const [port] = await freePorts(1);
    const env = {
      KONTIKI_ADMIN_PORT: String(port),
      // The page asks for it in a container.
      KONTIKI_ONE_MACHINE: 'true',
      ...COMPILE_CACHE,
      PATH: process.env['PATH'],
      HOME: sandbox.folder,
      ...variablesOf(minio),
    };
    /** Fills in only the place of the program, the bucket, the port and the target. */
    const start = (line = 'node server.mjs', target = '') => {
      const here = line
        .replace('npx kontiki', `node ${resolve('dist/cli/main.js')}`)
        .replace('node ', `${process.execPath} `)
        .replace('s3://backups', `s3://${bucket}`)
        .replace(':3001', `:${port}`)
        .replace('TARGET', target);
      const child = spawn('sh', ['-c', `exec env ${here}`], { cwd: sandbox.folder, env });
      const program = new RunningProgram(child);
      onTestFinished(() => program.kill());
      return program;
    };
    const [backUpNow, listBackups, listRanges, moveAway, restore, listAgain, ...others] = commands;
    const [find, exportBefore, drill, ...untried] = others;
    expect(untried).toEqual([]);
    const values = async (sql: string) =>
      ((await ask(server, `db.values('${sql}')`)) as number[][]).flat();
    const stored = (line: string) =>
      until(line, async () => (await start(line).ended()) || undefined, 60_000);

    let server = start();
    await stored(listRanges!);
    await ask(server, "db.exec('CREATE TABLE seats (id INTEGER PRIMARY KEY, at)')");
    for (const id of [1, 2, 3]) await ask(server, `book(${id})`);
    await ask(server, `db.exec('DELETE FROM "seats"')`);
    await ask(server, 'book(4)');
    const afterMistake = new Date().toISOString();
    const [before, , rows] = (await stored(find!)).split('\t');
    expect(rows).toBe('3');
    await start(exportBefore, before).ended();
    // ../orms/web-app.ts runs the script that copies the rows back.
    const exported = "new DatabaseSync('before.db').prepare('SELECT id FROM seats').all()";
    expect(await ask(server, exported)).toEqual([{ id: 1 }, { id: 2 }, { id: 3 }]);
    for (const id of [1, 2, 3]) await ask(server, `book(${id})`);
    expect(await values('SELECT id FROM seats')).toEqual([1, 2, 3, 4]);

    await ask(server, 'void setInterval(() => book(null), 20)');
    await stored(`${listRanges} --find insert --since ${new Date().toISOString()}`);
    const killedAt = Date.now();
    await server.kill();
    rmSync(join(sandbox.folder, 'shop-data'), { recursive: true });
    server = start();
    const [count, last, lastAt] = await values('SELECT count(*), max(id), max(at) FROM seats');
    expect(count).toBe(last);
    expect(count).toBeGreaterThan(4);
    onQuietMachine(() => expect(killedAt - lastAt!).toBeLessThan(10_000));

    // The numbered steps, with a target by time.
    await start(backUpNow).ended();
    const saved = (await start(listBackups).ended()).trim().split('\n').at(-1)!.split('\t')[0]!;
    const [cluster] = (await start(listRanges).ended()).split('\t');
    await server.kill();
    await start(moveAway).ended();
    server = start(restore, `${cluster}@${afterMistake}`);
    expect(await values('SELECT id FROM seats')).toEqual([4]);
    await server.says(new RegExp(`its log up to ${cluster}@\\d+ \\(20`));
    const present = await ask(server, 'node.cluster');
    const lists = new RegExp(`kbackup\\t.*\\t${present}\\t.*\\t\\d+\\tok,chosen`);
    await until(
      'the new cluster is listed',
      async () => lists.test(await stored(listAgain!)),
      60_000,
    );
    await server.kill();

    // The backup of the first step has the writes that the restore has dropped.
    rmSync(join(sandbox.folder, 'shop-data'), { recursive: true });
    server = start(drill, saved);
    expect(await values('SELECT count(*) FROM seats')).toEqual([count]);
    await server.kill();
  },
  240_000,
);

if (IS_PROOF)
  test.skipIf(!hasProgram('minio'))(
    "the guide's cluster.js imports a file, and restores it from the bucket of its environment",
    async () => {
      await using minio = await startMinio();
      await using sandbox = new Sandbox();
      const bucket = await minio.newBucket();
      sandbox.write('backups.mjs', sharedFiles()['backups.mjs']!);
      sandbox.write('cluster.js', filesOf('docs/guide/orms.md')['cluster.js']!);
      sandbox.write(
        'old.sql',
        "BEGIN; CREATE TABLE seats (id); INSERT INTO seats VALUES ('7A'); COMMIT;",
      );
      sandbox.write(
        'main.js',
        `import { database } from 'kontiki/sqlite';
      import { backupsOf } from './backups.mjs';
      import { node } from './cluster.js';
      await node.ready;
      console.log((await database(node).get('SELECT id FROM seats')).id);
      await backupsOf('blog').store.save(await node.backup());
      await node.close();`,
      );
      const run = (variables: object, ...args: string[]) => {
        const location = { BACKUP_BUCKET: bucket, BACKUP_DIR: 'missing', ...variablesOf(minio) };
        const env = { KONTIKI_ONE_MACHINE: 'true', ...location, ...variables };
        const child = spawn(process.execPath, args, { cwd: sandbox.folder, env });
        const program = new RunningProgram(child);
        onTestFinished(() => program.kill());
        return program.ended();
      };
      expect(await run({ DATA_DIR: 'first', IMPORT_FROM: 'old.sql' }, 'main.js')).toBe('7A\n');
      expect(await run({ DATA_DIR: 'second', IMPORT_FROM: '' }, 'main.js')).toBe('7A\n');
      const list = [resolve('dist/cli/main.js'), 'backup', 'list', `s3://${bucket}/blog`];
      expect(await run({}, ...list)).toContain('ok,chosen');
    },
    120_000,
  );
