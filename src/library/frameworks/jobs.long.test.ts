// Cron jobs under Fastify and Nest: the shutdown, and @Cron().

import 'reflect-metadata';
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { type Provider, Scope } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import fastify from 'fastify';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  KontikiNode,
  MemoryNetwork,
  memoryStorage,
  memoryTransport,
  type ScheduleControl,
} from '../entry/index.ts';
import { fastifyKontiki } from './fastify.ts';
import { Cron, CronExpression, type CronOptions, KontikiModule } from './nest.ts';

const PATIENT = { timeout: 15_000 };
const FAR = '2099-01-01T00:00:00.000Z';

function options() {
  const transport = memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
  return {
    id: 1,
    peers: { 1: 'a:1' },
    storage: memoryStorage(),
    transport,
    requestTimeoutMs: 15_000,
  };
}

/** Waits until each schedule has this many nodes. */
async function hasNodes(schedules: ScheduleControl, ...counts: number[]): Promise<void> {
  const listed = async () => (await schedules.list()).map(({ nodes }) => nodes?.length);
  await expect.poll(listed, PATIENT).toEqual(counts);
}

function startNest(providers: Provider[], imports = [KontikiModule.forRoot(options())]) {
  const root = { module: class App {}, imports, providers };
  return NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
}

/** A class whose method `send` has @Cron(). */
function withCron(given: CronOptions = {}, work: (...args: unknown[]) => unknown = () => {}) {
  class Invoices {
    readonly #work = work;
    send(...args: unknown[]): unknown {
      return this.#work(...args);
    }
  }
  Cron(new Date(FAR), given)(Invoices.prototype, 'send', { value: Invoices.prototype.send });
  return Invoices;
}

test('Fastify takes no runs during its last request, and does not wait for that connection to time out', async () => {
  const app = fastify({ keepAliveTimeout: 600_000 });
  await app.register(fastifyKontiki, options());
  const { schedules } = app.kontiki;
  app.kontiki.schedule('job', { cron: FAR }, () => {});
  await hasNodes(schedules, 1);
  let closed: Promise<undefined> | undefined;
  app.get('/', async () => {
    closed = app.close();
    await hasNodes(schedules, 0);
    return 'drained';
  });
  await app.listen({ host: '127.0.0.1', port: 0 });
  const socket = connect((app.server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  expect(`${await once(socket, 'data')}`).toContain('200 OK');
  await closed;
});

test.each(['/ops', 'ops/'])(
  "Fastify's prefix %s and logLevel apply to the probes",
  async prefix => {
    await using app = fastify();
    const routes = new Set<string>();
    app.addHook('onRoute', ({ url, logLevel }) => void routes.add(`${url} ${logLevel}`));
    await app.register(fastifyKontiki, { ...options(), prefix, logLevel: 'silent' });
    expect([...routes]).toEqual(['/ops/ready silent', '/ops/live silent']);
  },
);

test('Nest drains all jobs together, before it destroys any provider', async () => {
  const events: unknown[] = [];
  const work = async (...args: unknown[]) => {
    events.push(args.length);
    await hasNodes(schedules, 0, 0);
    events.push('done');
  };
  const database = { provide: 'db', useValue: { onModuleDestroy: () => events.push('destroyed') } };
  const app = await startNest([
    database,
    withCron({}, work),
    withCron({ name: 'b', passRun: true }, work),
  ]);
  const schedules: ScheduleControl = app.get(KontikiNode).schedules;
  await hasNodes(schedules, 1, 1);
  for (const [i, name] of ['Invoices.send', 'b'].entries()) {
    await schedules.runNow(name);
    await expect.poll(() => events, PATIENT).toHaveLength(i + 1);
  }
  await app.close();
  expect(events).toEqual([0, 1, 'done', 'done', 'destroyed']);
});

test('@Cron() has the defaults of @nestjs/schedule, and follows inheritance and aliases', async () => {
  const local = vi
    .spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions')
    .mockReturnValue({ timeZone: 'Asia/Tokyo' } as never);
  onTestFinished(() => local.mockRestore());
  class Inherits extends withCron() {}
  class Overrides extends withCron() {
    override send(): void {}
  }
  const app = await startNest([
    Inherits,
    Overrides,
    { provide: 'alias', useExisting: Inherits },
    withCron({ disabled: true }),
  ]);
  onTestFinished(() => app.close());
  await expect
    .poll(() => app.get(KontikiNode).schedules.list(), PATIENT)
    .toMatchObject([
      {
        name: 'Inherits.send',
        timeZone: 'Asia/Tokyo',
        missed: 'skip',
        crashed: 'skip',
        next: new Date(FAR),
      },
    ]);
  expect(CronExpression.MONDAY_TO_FRIDAY_AT_12PM).toBe('0 12 * * MON-FRI');
});

test.each<[string, () => Provider[]]>([
  ['both named "Invoices.send"', () => [withCron(), withCron()]],
  ['request-scoped', () => [{ provide: 'a', useClass: withCron(), scope: Scope.REQUEST }]],
  ['transient', () => [{ provide: 'a', useClass: withCron(), scope: Scope.TRANSIENT }]],
  ['utcOffset', () => [withCron({ utcOffset: 60 } as never)]],
  ['never overlap', () => [withCron({ waitForCompletion: false } as never)]],
  ['not a valid schedule', () => [withCron({ timeZone: 'Mars/Base' })]],
])('@Cron() fails the start: %s', async (text, providers) => {
  await expect(async () => startNest(providers())).rejects.toThrow(text);
});

test('an application without @Cron() may have two nodes', async () => {
  const app = await startNest(
    [],
    [KontikiModule.forRoot(options()), KontikiModule.forRoot(options())],
  );
  const nodes = app.get(KontikiNode, { each: true });
  await app.close();
  expect([...new Set(nodes)].map(node => node.health().isLive)).toEqual([false, false]);
});

test.each([
  [{}, 90_000],
  [{ drainMs: 5 }, 5],
])("@Cron() with %j has its own drainMs, or else the module's", async (own, drainMs) => {
  const schedule = vi.spyOn(KontikiNode.prototype, 'schedule');
  onTestFinished(() => schedule.mockRestore());
  const module = KontikiModule.forRoot({ ...options(), drainMs: 90_000 });
  await (await startNest([withCron(own)], [module])).close();
  expect(schedule.mock.lastCall?.[1]).toMatchObject({ drainMs });
});
