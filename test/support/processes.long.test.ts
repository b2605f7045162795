// The helpers that start real servers, whose faults would make every other test flaky.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from './process-ports.ts';
import { ProcessCluster } from './processes.ts';

/** Ports of another process, which lives until the end of the test and listens on none of them. */
async function portsOfAnotherProcess(count: number): Promise<number[]> {
  const program = `
    import { freePorts } from ${JSON.stringify(new URL('process-ports.ts', import.meta.url))};
    console.log(JSON.stringify(await freePorts(${count})));
    process.stdin.resume();`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [line] = await once(createInterface(child.stdout), 'line');
  return JSON.parse(line);
}

test('test processes get different ports, also before anybody listens on them', async () => {
  const lists = await Promise.all([
    portsOfAnotherProcess(400),
    portsOfAnotherProcess(400),
    freePorts(200),
    freePorts(200),
  ]);
  expect(new Set(lists.flat()).size).toBe(1200);
});

test('the error of a cluster that does not start begins with the reason', async () => {
  const ports = await freePorts(2);
  const other = createServer().listen(ports[1], '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const error = await ProcessCluster.start({ size: 1, ports }).catch(error => error);
  expect(error.message.split('\n')[0]).toMatch(/n1 has ended with 1: .*EADDRINUSE/);
});
