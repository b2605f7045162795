// The thread that computes bcrypt hashes for passwords.ts, one job at a time.

import { randomBytes } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
// @ts-expect-error This file has no types. The package's main file would add its twenty other hashes to the bundle.
import bcryptModule from 'hash-wasm/dist/bcrypt.umd.min.js';
import { PASSWORD_BYTES_MAX, type PasswordJob } from './password-job.ts';

const { bcrypt, bcryptVerify }: typeof import('hash-wasm') = bcryptModule;

const SALT_BYTES = 16;

parentPort!.on('message', async (job: PasswordJob) => parentPort!.postMessage(await run(job)));

/**
 * WebAssembly is more than twice as fast. But that library refuses an empty password and ends a password at a zero byte,
 * and Node can't always run it, as under a limit on the address space.
 */
async function run(job: PasswordJob): Promise<string | boolean> {
  if (job.password === '' || job.password.includes('\0')) return inJavaScript(job);
  return inWebAssembly(job).catch(() => inJavaScript(job));
}

function inWebAssembly(job: PasswordJob): Promise<string | boolean> {
  const password = Buffer.from(job.password).subarray(0, PASSWORD_BYTES_MAX);
  if ('hash' in job) return bcryptVerify({ password, hash: job.hash });
  return bcrypt({ password, salt: randomBytes(SALT_BYTES), costFactor: job.cost });
}

async function inJavaScript(job: PasswordJob): Promise<string | boolean> {
  const { compareSync, hashSync } = await import('bcryptjs');
  return 'hash' in job ? compareSync(job.password, job.hash) : hashSync(job.password, job.cost);
}
