import { mkdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { samplesOf } from '../../compat/docs/pages.ts';
import { Sandbox } from '../../compat/programs/sandbox.ts';
import { freePorts } from '../../support/process-ports.ts';
import { onQuietMachine } from '../../support/proof.ts';

const PATIENT = { timeout: 60_000 };
/** The tests may run in a container. */
const LOCAL = { KONTIKI_PEERS: './peers', KONTIKI_ONE_MACHINE: 'true' };
const CRON = '* * * * * *';

test('the job of the manual runs once on five copies, and goes on until the last one ends', async () => {
  await using sandbox = new Sandbox();
  sandbox.write('job.mjs', samplesOf('docs/guide/join.md', 'js')[0]!.text);
  const copies = [...'abcde'].map(name => sandbox.start('job.mjs', [name], LOCAL));
  const output = () => copies.map(copy => copy.output).join('');
  await expect.poll(output, PATIENT).toContain('one of 5');
  await Promise.all(copies.slice(1).map(copy => copy.kill('SIGINT')));
  await expect.poll(() => copies[0]!.output, PATIENT).toMatch(/on a, one of 1\n$/);
  await copies[0]!.kill('SIGINT');
  for (const { signal } of copies) expect(signal).toBe('SIGINT');
  const keys = output().match(/invoices@\S+/g)!;
  expect(keys).toEqual([...new Set(keys)]);
  for (const { log } of copies) {
    expect(log).toMatch(/^kontiki: joining "orders": /m);
    expect(log).not.toMatch(/has lost|split brain|has failed|state machine|Error|Warning/);
    // A busy machine can cause warnings about delays.
    onQuietMachine(() => expect(log).toMatch(/^.*\n$/));
  }
}, 180_000);

test('the Fastify server runs its job, answers the probes of its Deployment, and keeps its state over a restart', async () => {
  await using sandbox = new Sandbox();
  const [port] = await freePorts(1);
  sandbox.write('secret', 'the secret of this test\n');
  mkdirSync(`${sandbox.folder}/checkpoint`);
  const env = {
    ...LOCAL,
    CRON,
    PORT: `${port}`,
    KONTIKI_SECRET_FILE: 'secret',
    KONTIKI_STORE: 'checkpoint',
  };
  const server = sandbox.start(resolve('examples/instances/server.mjs'), [], env);
  await server.says('making invoices@');
  const manifest = parseAllDocuments(readFileSync('examples/instances/deployment.yaml', 'utf8'));
  const [container] = manifest.at(-1)!.toJS().spec.template.spec.containers;
  for (const { httpGet } of [container.readinessProbe, container.livenessProbe]) {
    const status = async () => (await fetch(`http://127.0.0.1:${port}${httpGet.path}`)).status;
    await expect.poll(status, PATIENT).toBe(200);
  }
  const setting = `http://127.0.0.1:${port}/settings/colour`;
  expect((await fetch(setting, { method: 'PUT', body: 'blue' })).status).toBe(204);
  await server.kill('SIGTERM');
  expect(server.signal).toBe('SIGTERM');
  const next = sandbox.start(resolve('examples/instances/server.mjs'), [], env);
  await next.says('making invoices@');
  const read = async () => (await fetch(setting)).json();
  await expect.poll(read, PATIENT).toEqual({ value: 'blue' });
}, 120_000);

test('the NestJS application runs its job', async () => {
  await using sandbox = new Sandbox();
  const env = { ...LOCAL, CRON, TSX_TSCONFIG_PATH: resolve('examples/nest/tsconfig.json') };
  const app = sandbox.start(resolve('examples/nest/job.ts'), [], env);
  await expect.poll(() => app.output + app.log, PATIENT).toContain('making invoices@');
}, 120_000);
