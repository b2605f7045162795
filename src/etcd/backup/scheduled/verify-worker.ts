// The worker thread of verify.ts. Given one path, it posts progress texts, and ends with an error if the file is damaged.
// Given a list, it posts the lineage of each file.

import { parentPort, workerData } from 'node:worker_threads';
import { withSnapshot } from '../snapshot-file.ts';
import type { LineageResult } from './verify.ts';

const post = async (value: unknown) => parentPort!.postMessage(value);

async function readLineage(path: string): Promise<LineageResult> {
  try {
    return { lineage: await withSnapshot(path, async file => file.lineage()) };
  } catch (error) {
    const { syscall, code, message } = error as NodeJS.ErrnoException;
    const isIoError = syscall !== undefined && code !== 'EACCES' && code !== 'EPERM';
    return { lineage: null, ...(isIoError && { ioError: message }) };
  }
}

if (Array.isArray(workerData)) {
  for (const path of workerData) await post(await readLineage(path));
} else {
  await withSnapshot(workerData as string, file =>
    file.check({ skipHashCheck: false }, post),
  ).catch((error: Error) => {
    throw new Error('syscall' in error ? error.message : `the written file ${error.message}`);
  });
}
