// One process of drained-jobs.proof.test.ts: three jobs of eight seconds, which differ in what they do with their signal.

import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { createNode, fileStorage, localInstances, tcpTransport } from 'kontiki';

const { folder, units, id, peers } = JSON.parse(process.argv[2]);
const record = entry =>
  appendFileSync(`${folder}/journal`, `${JSON.stringify({ ...entry, pid: process.pid })}\n`);
const node = await createNode({
  ...(peers === undefined
    ? { instances: localInstances(`${folder}/instances`), foundersMin: 3, voters: 3 }
    : { id, peers, storage: fileStorage(`${folder}/${id}`), thread: true }),
  transport: tcpTransport({ secret: 'the secret of this test' }),
  logger: { warn: text => record({ text }), error: text => record({ text }) },
});
process.once('SIGTERM', async () => {
  record({ isStopping: true });
  await node.close();
  process.exit(0);
});

process.once('disconnect', () => process.exit(1));

const STOPS = {
  ignores: () => false,
  returns: signal => signal.aborted,
  throws: signal => signal.throwIfAborted(),
};
for (const [job, stops] of Object.entries(STOPS)) {
  const options = { cron: '*/10 * * * * *', missed: 'run-all', drainMs: 20_000 };
  node.schedule(job, options, async ({ due, signal }) => {
    const from = Date.now();
    signal.addEventListener('abort', () =>
      record({ text: `the run ${job}@${due.getTime()} was aborted: ${signal.reason}` }),
    );
    for (let unit = 0; unit < units && !stops(signal); unit++) {
      await pause(Math.max(0, from + ((unit + 1) * 8000) / units - Date.now()));
      record({ job, due: due.getTime(), unit });
    }
  });
}
await node.ready;
while (!node.health().isReady) await pause(100);
process.send('ready');
