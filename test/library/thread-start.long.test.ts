import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { BundledService } from '../support/bundled-service.ts';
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

const OWN_SCRIPT = `
import { isMainThread } from 'node:worker_threads';
import { createNode, fileStorage, tcpTransport } from 'kontiki';
const started = createNode({
  id: 1, peers: { 1: '127.0.0.1:1' }, storage: fileStorage('data'), transport: tcpTransport(),
  thread: new URL(import.meta.url),
});
await (isMainThread ? started.catch(({ message }) => process.send(message)) : started);
`;

/** Resolves to the first message of the program. */
async function outcomeOf(text: string): Promise<unknown> {
  const program = await BundledService.build(text);
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const running = program.start([`127.0.0.1:${port}`], directory, console.error);
  onTestFinished(async () => {
    await running.kill();
    removeDirectory(directory);
    program.remove();
  });
  const [outcome] = await once(running.child, 'message');
  return outcome;
}

test('a node with a thread that finds its directory or port taken says so, and logs no failed thread', async () => {
  const codes = ['STORAGE_LOCKED', 'TRANSPORT_FAILED'];
  expect(await outcomeOf(PROGRAM)).toEqual({ codes, logged: [] });
});

test('a service that passes its own script as `thread` is refused', async () => {
  expect(await outcomeOf(OWN_SCRIPT)).toContain('`thread` names the service itself');
});
