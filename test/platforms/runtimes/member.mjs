// A node with a disk that uses a lock, a map and a cron job. Its argument holds its options as JSON.

import { createNode, fileStorage, tcpTransport } from 'kontiki';

const { folder, transport, ...options } = JSON.parse(process.argv[2]);
const node = await createNode({
  ...options,
  storage: fileStorage(`${folder}/data-${options.id}`),
  transport: tcpTransport(transport),
  logger: console,
});
process.once('SIGTERM', () => node.close().then(() => process.exit()));
await node.ready;

const name = `member-${options.id}`;
const starts = node.map('starts');
const lock = await node.lock('starts');
await starts.set(name, ((await starts.get(name)) ?? 0) + 1);
await lock.release();
const count = await starts.get(name);
node.schedule(name, { cron: '* * * * * *' }, () => console.log(`job after start ${count}`));
