import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import fastify from 'fastify';
import { expect, test } from 'vitest';
import { KontikiNode, MemoryNetwork, memoryTransport, Readiness } from '../entry/index.ts';
import { fastifyKontiki as kontiki } from './fastify.ts';
import { KontikiModule } from './nest.ts';

const PATIENT = { timeout: 30_000 };
const OWN = '127.0.0.1:7000';

function options(listed: string[] = []) {
  const transport = memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
  return { instances: () => listed, foundersMin: 1, transport };
}

test('Fastify serves before discovery lists the instance, and is ready once it has joined', async () => {
  const listed: string[] = [];
  const app = fastify();
  await app.register(kontiki, options(listed));
  const status = async (path: string) => (await app.inject(path)).statusCode;
  expect([await status('/live'), await status('/ready')]).toEqual([200, 503]);
  listed.push(OWN);
  await expect.poll(() => status('/ready'), PATIENT).toBe(200);
  await app.kontiki.kill();
  expect([await status('/live'), await status('/ready')]).toEqual([503, 503]);
  await app.close();
}, 60_000);

test('Fastify is ready without a cluster after the wait, at the chosen path, and closes its node', async () => {
  const app = fastify();
  const probes = { ready: '/readyz', live: false } as const;
  await app.register(kontiki, { ...options(), readiness: { waitMs: 0 }, probes });
  expect((await app.inject('/readyz')).statusCode).toBe(200);
  expect((await app.inject('/live')).statusCode).toBe(404);
  await app.close();
  expect(app.kontiki.health().isLive).toBe(false);
});

test.each([
  [{ probes: { ready: 'ready' } }, "begins with '/'"],
  [{ readiness: { waitMs: -1 } }, '0 or more'],
  [{ waitForAddress: 'no' }, 'true or false'],
  [{ zones: 'a' }, 'Did you mean zone?'],
])('the plugin refuses %j', async (wrong, text) => {
  const app = fastify().register(kontiki, { ...options(), ...wrong } as never);
  await expect(app.ready()).rejects.toThrow(text);
});

test('a route that the application already has leaves no node running', async () => {
  const app = fastify().get('/live', () => 'mine');
  await expect(app.register(kontiki, options()).ready()).rejects.toThrow('already declared');
  expect(app.kontiki.health().isLive).toBe(false);
});

test('Nest starts without a cluster, takes options from a provider, and closes its node', async () => {
  const waitMs = { provide: 'waitMs', useValue: 0 };
  const config = { module: class Config {}, providers: [waitMs], exports: [waitMs] };
  const root = KontikiModule.forRootAsync({
    imports: [config],
    inject: ['waitMs'],
    useFactory: async (waitMs: number) => ({ ...options(), readiness: { waitMs } }),
  });
  const app = await NestFactory.createApplicationContext(root, { logger: false });
  const node = app.get(KontikiNode);
  expect([node.health().isReady, app.get(Readiness).isReady]).toEqual([false, true]);
  await app.close();
  expect(node.health().isLive).toBe(false);
});
