// A signal handler replaces Node's default of exiting, so a sample's handler must end the process itself.

import { expect, test } from 'vitest';
import { Sandbox } from '../programs/sandbox.ts';
import { samplesOf } from './pages.ts';

/** An HTTP server, and a job whose run lasts until after the signal. */
const serviceFor = (signal: string) => `
  (await import('node:http')).createServer().listen(0, '127.0.0.1');
  node.schedule('slow', { cron: '* * * * * *', drainMs: 20_000 }, async () => {
    const signalled = new Promise(resolve => process.once('${signal}', resolve));
    console.log('run started');
    await signalled;
    await new Promise(resolve => setTimeout(resolve, 100));
    console.log('run finished');
  });`;

test.each(['SIGTERM', 'SIGINT'] as const)(
  "the README's cron job, pasted into an HTTP service, finishes its run and exits on %s",
  async signal => {
    await using sandbox = new Sandbox();
    sandbox.write('job.mjs', samplesOf('README.md', 'js')[0]!.text + serviceFor(signal));
    const service = sandbox.start('job.mjs', ['a']);
    await service.says('run started');
    let hasExited = false;
    void service.kill(signal).then(() => (hasExited = true));
    await expect.poll(() => hasExited, { timeout: 60_000 }).toBe(true);
    expect(await service.ended()).toContain('run finished');
  },
  120_000,
);
