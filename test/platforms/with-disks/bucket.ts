// A bucket for the pods of a lab: MinIO on the address of the lab's bridge.

import { mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { minioAccess } from '../../support/minio.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import type { Lab } from '../lab/lab.ts';

const ADDRESS = '10.77.0.1:9000';

/** Also writes the file bucket.env of the manual into the project. */
export function startBucket(lab: Lab, project: string) {
  const { credentials, variables } = minioAccess();
  const linesOf = (values: object) => Object.entries(values).map(pair => pair.join('='));
  // MinIO has a folder for each bucket and object.
  const data = mkdtempSync(join(lab.directory, 'minio-'));
  mkdirSync(join(data, 'backups'), { recursive: true });
  const minio = lab.spawn([
    'env',
    ...linesOf(variables),
    'minio',
    'server',
    '--quiet',
    '--address',
    ADDRESS,
    data,
  ]);
  endWithThisProcess(minio);
  const access = linesOf({
    AWS_ENDPOINT_URL: `http://${ADDRESS}`,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  });
  writeFileSync(join(project, 'bucket.env'), access.join('\n'));
  return {
    key: credentials.secretAccessKey,
    backups: () =>
      readdirSync(join(data, 'backups/default/seats'))
        .filter(name => /^\d/.test(name))
        .sort(),
    [Symbol.dispose]: () => void minio.kill('SIGKILL'),
  };
}
