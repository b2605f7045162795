// `kontiki status` at a member that holds calls back because it has not caught up.

import { expect, onTestFinished, test, vi } from 'vitest';
import { ReadBarrier } from '../../src/core/replica/read-barrier.ts';
import { LocalServer } from '../support/local-server.ts';
import { runHere } from './program.ts';

const AS_USER = ['--user', 'root:p', '--timeout', '2s'];
const status = (server: LocalServer, flags: readonly string[] = []) =>
  runHere(['status', '--endpoints', server.url, ...flags]);

test('with --user it shows who is missing in a cluster that is starting', async () => {
  await using server = await LocalServer.create();
  await using absent = await LocalServer.create();
  void server.start(['--name=a', `--initial-cluster=a=${server.peerUrl},b=${absent.peerUrl}`]);
  await expect.poll(async () => (await status(server)).code, { timeout: 20_000 }).toBe(2);
  const { code, stdout } = await status(server, AS_USER);
  expect(stdout).toContain('has never started');
  expect(code).toBe(2);
}, 40_000);

test('a member that has not caught up is not reported as unreachable', async () => {
  await using server = await LocalServer.start();
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(ReadBarrier.prototype, 'isOpen', 'get').mockReturnValue(false);
  vi.spyOn(ReadBarrier.prototype, 'whenOpen').mockImplementation(() => {});
  for (const flags of [[], AS_USER]) {
    const { code, stderr } = await status(server, flags);
    expect(stderr).toContain('No server that answers has caught up');
    expect(stderr).toContain('this member is catching up');
    expect(stderr).not.toContain('host and port');
    expect(code).toBe(2);
  }
}, 40_000);
