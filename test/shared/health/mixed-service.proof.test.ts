// The problems of a service that need real links or another release: two current instances and one of the last release, over TLS.

import { createServer } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as current from '../../../src/library/entry/index.ts';
import { createConsole } from '../../../src/library/frameworks/console.ts';
import { Store } from '../../library/instances/memory-store.ts';
import { Authority } from '../../support/certificates.ts';
import { testDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { Relay } from '../../support/process-relay.ts';
import { buildReleased, LAST_RELEASE } from '../../support/released.ts';
import { listen } from '../console/service.ts';
import { inConsole, inLog, inMetrics, inStatus, runCommand, statusOf, summary } from './places.ts';

const WAIT = { timeout: 90_000, interval: 1000 };

async function startService() {
  const dir = testDirectory();
  const authority = new Authority(dir);
  const tls = { ...authority.issue('member', ['127.0.0.1']), caFile: authority.certFile };
  const store = new Store();
  const checkpoint = { store: store.connect(), everyMs: 1000 };
  const addresses: string[] = [];
  const start = async (name: string, kit = { ...current, createConsole }) => {
    const listener = `127.0.0.1:${(await freePorts(1))[0]}`;
    const relay = await Relay.to(listener);
    addresses.push(relay.endpoint);
    const log: string[] = [];
    const write = (text: string) => void log.push(text);
    const node = await kit.createNode({
      name,
      checkpoint,
      foundersMin: 1,
      electionMs: 3000,
      address: relay.endpoint,
      instances: () => addresses,
      transport: kit.tcpTransport({ listen: listener, tls }),
      logger: { info: write, warn: write, error: write },
    });
    const server = createServer(kit.createConsole(node, { authorize: () => true, actions: true }));
    onTestFinished(() => {
      server.close().closeAllConnections();
      relay.close();
      return node.kill();
    });
    await node.ready;
    return { node, log, relay, url: await listen(server) };
  };
  const old = await start('old', {
    ...(await import(await buildReleased(LAST_RELEASE, 'node/index'))),
    ...(await import(await buildReleased(LAST_RELEASE, 'frameworks/console'))),
  });
  return { old, a: await start('a'), b: await start('b'), store };
}

test('the failing store and the hung job of an older leader, and a link in one direction', async () => {
  const { old, a, b, store } = await startService();
  const finds = (expected: string) =>
    vi.waitFor(async () => {
      for (const { node, log } of [a, b]) {
        const { verdict, problems } = node.health();
        expect(summary(verdict, problems)).toBe(expected);
        expect(inMetrics(current.openMetrics(node))).toBe(expected);
        expect(inLog(log.join('\n'))).toBe(expected);
      }
      for (const { url } of [a, b]) expect(await inConsole(url)).toBe(expected);
      for (const { url } of [a, b, old]) expect(await inStatus('--url', url)).toBe(expected);
    }, WAIT);
  await finds('healthy VERSIONS_MIXED');
  store.gate = () => Promise.reject(new Error('the bucket is full'));
  await a.node.map('m').set('k', 1);
  await finds('degraded CHECKPOINT_FAILING VERSIONS_MIXED');
  store.gate = async () => {};
  b.relay.close();
  await finds('healthy LINK_ONE_WAY VERSIONS_MIXED');
  expect(await runCommand(a.node.health().problems, 'LINK_ONE_WAY')).toMatch(/^unreachable$/m);

  const signals: current.ScheduledRun['signal'][] = [];
  old.node.schedule('hangs', { cron: '* * * * * *' }, ({ signal }) => {
    signals.push(signal);
    return new Promise<void>(end => signal.addEventListener('abort', end));
  });
  await finds('healthy JOB_HUNG LINK_ONE_WAY VERSIONS_MIXED');
  const { problems } = await statusOf('--url', old.url);
  await runCommand(problems, 'JOB_HUNG');
  await vi.waitFor(() => expect(signals).toHaveLength(2), WAIT);
  await runCommand(problems, 'JOB_HUNG');
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
}, 400_000);
