// A real MinIO on loopback. Its clients have explicit credentials, region and endpoint, so the SDK looks nowhere else.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { CreateBucketCommand, ListBucketsCommand, S3Client } from '@aws-sdk/client-s3';
import { endWithThisProcess } from './process-children.ts';
import { freePorts, removeDirectory, temporaryDirectory } from './process-ports.ts';
import { until } from './process-wait.ts';

/** New credentials, and the variables with which MinIO accepts them and contacts nobody. */
export function minioAccess() {
  const credentials = { accessKeyId: 'kontiki', secretAccessKey: randomBytes(16).toString('hex') };
  const variables = {
    MINIO_ROOT_USER: credentials.accessKeyId,
    MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
    MINIO_BROWSER: 'off',
    MINIO_UPDATE: 'off',
  };
  return { credentials, variables };
}

export async function startMinio() {
  const directory = temporaryDirectory();
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const { credentials, variables } = minioAccess();
  const child = spawn('minio', ['server', '--quiet', '--address', address, `${directory}/data`], {
    env: { PATH: process.env['PATH'], HOME: directory, ...variables },
    stdio: 'ignore',
  });
  endWithThisProcess(child);
  const ended = once(child, 'close');
  const config = {
    endpoint: `http://${address}`,
    region: 'us-east-1',
    forcePathStyle: true,
    defaultsMode: 'standard',
    credentials,
  } as const;
  const client = new S3Client(config);
  await until('MinIO answers', () => client.send(new ListBucketsCommand()), 60_000);
  return {
    config,
    async newBucket(): Promise<string> {
      const name = `backups-${randomBytes(4).toString('hex')}`;
      await client.send(new CreateBucketCommand({ Bucket: name }));
      return name;
    },
    async [Symbol.asyncDispose]() {
      client.destroy();
      child.kill('SIGKILL');
      await ended;
      removeDirectory(directory);
    },
  };
}
