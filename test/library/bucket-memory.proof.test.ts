// The memory of a node while 2 GB of SQLite go to a bucket and back. Each step has a process of its own.

import { expect, test } from 'vitest';
import { Sandbox } from '../compat/programs/sandbox.ts';
import { startMinio } from '../support/minio.ts';
import { hasProgram } from '../support/requirements.ts';

const ROWS = 500_000;
const PROGRAM = `
  import { rmSync } from 'node:fs';
  import { S3Client } from '@aws-sdk/client-s3';
  import { joinCluster } from 'kontiki';
  import { backupBucket } from 'kontiki/s3';
  import { database, sqliteDatabase } from 'kontiki/sqlite';

  const step = process.argv[2];
  const { config, bucket } = JSON.parse(process.env.PLACE);
  const store = backupBucket({ client: new S3Client(config), bucket });
  if (step === 'restore') rmSync('data', { recursive: true });
  const options = { name: 'large', dataDir: 'data', oneMachine: true, requestTimeoutMs: 120_000, logger: {} };
  const node = await joinCluster({ ...options, machine: sqliteDatabase(), backups: { store } });
  await node.ready;
  const db = database(node);
  if (step === 'fill') await db.run('CREATE TABLE t (text)');
  const insert = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) INSERT INTO t SELECT ? FROM n';
  for (let rows = 0; step === 'fill' && rows < ${ROWS}; rows += 1000) await db.run(insert, 'x'.repeat(4000));
  if (step === 'backup') await store.save(await node.backup());
  const { rows } = await db.get('SELECT count(*) AS rows FROM t');
  await node.close();
  console.log(JSON.stringify({ rows, megabytes: Math.round(process.resourceUsage().maxRSS * 1024 / 1e6) }));`;

test.runIf(hasProgram('minio'))(
  'a backup and a restore of 2 GB stay below 400 MB',
  { timeout: 1_800_000 },
  async () => {
    await using minio = await startMinio();
    await using sandbox = new Sandbox();
    const PLACE = JSON.stringify({ config: minio.config, bucket: await minio.newBucket() });
    sandbox.write('main.js', PROGRAM);
    for (const step of ['fill', 'backup', 'restore']) {
      const { rows, megabytes } = JSON.parse(
        await sandbox.start('main.js', [step], { PLACE }).ended(),
      );
      console.log(`${step}: ${megabytes} MB`);
      expect(rows).toBe(ROWS);
      if (step !== 'fill') expect(megabytes).toBeLessThan(400);
    }
  },
);
