// `kontiki demo` as a process: three real servers in one.

import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freeBasePort, Program, runHere, runProgram, succeeds } from './program.ts';

const PORTS = 6;
let basePort: number;
let demo: Program;

beforeAll(async () => {
  // One test needs the port below the demo's to be free too.
  basePort = (await freeBasePort(PORTS + 1)) + 1;
  demo = new Program(['demo', '--base-port', String(basePort)]);
  await demo.said(/Stop {3}with SIGTERM/);
});

afterAll(() => demo.kill());

test('a demo shows its nodes, its leader and what to do next', () => {
  const stdout = demo.output;
  expect(stdout).toMatch(
    /^kontiki \d+\.\d+\.\d+ demo · 3 nodes in this process .*\ndata on disk in /,
  );
  expect(stdout).toMatch(/ leader {4}http:\/\/127\.0\.0\.1:\d+ /);
  expect(stdout).toMatch(/Leader elected in \d+ ms \(term \d+\)\. Can lose 1 of 3\./);
  expect(stdout).toContain(
    `export KONTIKI_ENDPOINTS=127.0.0.1:${basePort},127.0.0.1:${basePort + 2},127.0.0.1:${basePort + 4}`,
  );
});

test('kontiki watch prints changes as they are made, or runs a command for each', async () => {
  const endpoint = ['--endpoints', `127.0.0.1:${basePort}`];
  await succeeds(runHere(['put', 'watched/a', '1', ...endpoint]));
  const printing = new Program(['watch', 'watched/', '--prefix', '--from', '1', ...endpoint]);
  const command = 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE';
  const from = ['--from', '1', ...endpoint];
  const running = new Program(['watch', 'watched/a', ...from, '--', 'sh', '-c', command]);
  await printing.said(/PUT\nwatched\/a\n1\n/);
  await succeeds(runHere(['del', 'watched/a', ...endpoint]));
  await printing.said(/DELETE\nwatched\/a\n/);
  await running.said(/"PUT" "watched\/a" "1"\n"DELETE" "watched\/a" ""\n/);
  await Promise.all([printing.kill(), running.kill()]);
});

test('a demo serves the playground beside the cluster', async () => {
  const [, url] = /Learn {2}(http:\S+)/.exec(demo.output)!;
  expect(await (await fetch(url!)).text()).toContain('<title>Kontiki');
});

test('a demo serves: what one node takes another gives', async () => {
  await succeeds(runHere(['put', 'k', 'v', '--endpoints', `127.0.0.1:${basePort}`]));
  const { stdout } = await runHere(['get', 'k', '--endpoints', `127.0.0.1:${basePort + 2}`]);
  expect(stdout).toBe('k\nv\n');
  const status = await runHere(['status', '--endpoints', `127.0.0.1:${basePort + 4}`]);
  expect(status.stdout).toMatch(/^healthy\tcan-lose=1\t/);
});

test('a demo says which of its ports is taken', async () => {
  const { code, stderr } = await runProgram(['demo', '--base-port', String(basePort - 1)]);
  expect(stderr).toContain(`✗ Port ${basePort} is in use by another process.`);
  expect(stderr).toContain('--base-port N');
  expect(code).toBe(1);
});

test('SIGTERM ends a demo with exit code 0 and removes its data', async () => {
  const [, dir] = /data on disk in (\S+),/.exec(demo.output)!;
  expect(existsSync(dir!)).toBe(true);
  demo.child.kill('SIGTERM');
  expect((await demo.finished()).code).toBe(0);
  expect(existsSync(dir!)).toBe(false);
});

test('a demo on the usual ports moves to free ones if they are taken, and stops by itself', async () => {
  const blocker = createServer();
  await new Promise<void>(resolve => {
    blocker.once('error', () => resolve()); // somebody else has the port: as good
    blocker.listen(2379, '127.0.0.1', resolve);
  });
  try {
    const { code, stdout } = await runProgram(['demo', '--nodes', '1', '--seconds', '1']);
    expect(stdout).toContain(
      'Port 2379 is in use, so these are free ports (--base-port N chooses).',
    );
    expect(stdout).toContain('Can lose 0 of 1.');
    expect(code).toBe(0);
  } finally {
    blocker.close();
  }
});
