// A replica without a signal handler, whose run lasts until its standard input ends. Its argument holds its options as JSON.

import { once } from 'node:events';
import { joinCluster } from 'kontiki';

const node = await joinCluster(JSON.parse(process.argv[2]));
await node.ready;
const counts = node.map('counts');
await counts.set('starts', ((await counts.get('starts')) ?? 0) + 1);
console.log(`start ${await counts.get('starts')}`);

const inputEnded = once(process.stdin.resume(), 'end');
node.schedule('slow', '* * * * * *', async ({ signal }) => {
  console.log('run started');
  await inputEnded;
  console.log(`run finished, aborted: ${signal.aborted}`);
});
