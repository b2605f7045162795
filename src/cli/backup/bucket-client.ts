// The S3 client of the command line, which takes all its settings from the AWS_* variables.

import { hash } from 'node:crypto';
import { homedir } from 'node:os';
import type { S3Client } from '@aws-sdk/client-s3';
import type { Environment } from '../terminal/context.ts';
import { usageError } from '../terminal/report.ts';

export async function bucketClient(env: Environment): Promise<S3Client> {
  const sdk = await import('@aws-sdk/client-s3').catch(() => {
    throw usageError('a bucket needs the AWS SDK.', ['npm install @aws-sdk/client-s3']);
  });
  ensureHome();
  if (!(env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'])) return new sdk.S3Client({});
  // Other providers may refuse the SDK's default checksums, or answer a range with the checksum of the whole object.
  const client = new sdk.S3Client({
    forcePathStyle: true,
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  });
  // An upload has S3's original checksum instead, because a bucket with Object Lock needs one.
  client.middlewareStack.add(
    next => args => {
      if (!('Body' in args.input && args.input.Body instanceof Uint8Array)) return next(args);
      const ContentMD5 = hash('md5', args.input.Body, 'base64');
      return next({ ...args, input: { ...args.input, ContentMD5 } });
    },
    { step: 'initialize' },
  );
  return client;
}

/** The SDK fails without a home directory, which a bare image may lack. Container runtimes choose the same one. */
function ensureHome(): void {
  try {
    homedir();
  } catch {
    process.env['HOME'] = '/';
  }
}
