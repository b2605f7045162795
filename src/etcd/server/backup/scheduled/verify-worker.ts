// The worker thread of system-verify.ts. Given one path, it posts progress texts, and ends with an error if the file is damaged.
// Given a list, it posts the lineage of each file.

import { parentPort, workerData } from 'node:worker_threads';
import { systemHost } from '../../../../core/base/system-host.ts';
import { readLineage, verifyFile } from './verify.ts';

const post = async (value: unknown) => parentPort!.postMessage(value);

if (Array.isArray(workerData)) {
  for (const path of workerData) await post(await readLineage(systemHost, path));
} else {
  await verifyFile(systemHost, workerData as string, post);
}
