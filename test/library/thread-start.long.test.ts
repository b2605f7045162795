import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { BundledService, killed } from '../support/bundled-service.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const PROGRAM = `
import { createNode, fileStorage, tcpTransport } from 'kontiki';
const logged = [];
const start = dir => createNode({
  id: 1, peers: { 1: process.argv[2] }, storage: fileStorage(dir), transport: tcpTransport(), lockWaitMs: 0,
  thread: new URL('./thread.js', import.meta.url), logger: { error: text => logged.push(text) },
});
const first = await start('data');
const codes = [];
for (const dir of ['data', 'other']) await start(dir).catch(({ code }) => codes.push(code));
await first.close();
process.send({ codes, logged });
`;

test('a node with a thread that finds its directory or port taken says so, and logs no failed thread', async () => {
  const program = await BundledService.build(PROGRAM);
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const child = program.start([`127.0.0.1:${port}`], directory, console.error);
  onTestFinished(async () => {
    await killed(child);
    removeDirectory(directory);
    program.remove();
  });
  const [outcome] = await once(child, 'message');
  expect(outcome).toEqual({ codes: ['STORAGE_LOCKED', 'TRANSPORT_FAILED'], logged: [] });
});
