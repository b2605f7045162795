// The worker thread of verify.ts. It posts progress texts, and ends with an error if the file is damaged.

import { parentPort, workerData } from 'node:worker_threads';
import { withSnapshot } from '../snapshot-file.ts';

await withSnapshot(workerData as string, file =>
  file.check({ skipHashCheck: false }, async text => parentPort!.postMessage(text)),
).catch((error: Error) => {
  throw new Error('syscall' in error ? error.message : `the written file ${error.message}`);
});
