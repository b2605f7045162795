// A signal handler replaces Node's default of exiting, so joinCluster()'s handler must end the process itself.

import { expect, test } from 'vitest';
import { Sandbox } from '../programs/sandbox.ts';
import { samplesOf } from './pages.ts';

/** An HTTP server, and a job whose run lasts until after the signal. */
const SERVICE = `
  (await import('node:http')).createServer().listen(0, '127.0.0.1');
  node.schedule('slow', '* * * * * *', async () => {
    console.log('run started');
    await new Promise(resolve => process.stdin.once('data', resolve));
    await new Promise(resolve => setTimeout(resolve, 100));
    console.log('run finished');
  });`;

test.each(['SIGTERM', 'SIGINT'] as const)(
  "the README's cron job, pasted into an HTTP service, finishes its run and exits on %s",
  async signal => {
    await using sandbox = new Sandbox();
    sandbox.write('job.mjs', samplesOf('README.md', 'js')[1]!.text + SERVICE);
    const env = { KONTIKI_ONE_MACHINE: 'true', KONTIKI_PEERS: './peers' };
    const service = sandbox.start('job.mjs', ['a'], env);
    await service.says('run started');
    let hasExited = false;
    void service.kill(signal).then(() => (hasExited = true));
    service.type('\n');
    await expect.poll(() => hasExited, { timeout: 60_000 }).toBe(true);
    expect(service.signal).toBe(signal);
    expect(service.output).toContain('run finished');
  },
  120_000,
);
