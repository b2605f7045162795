// The console of an embedded cluster, over HTTP.

import { createServer, type IncomingMessage } from 'node:http';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import express from 'express';
import fastify, { type FastifyRequest } from 'fastify';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type DevCluster, devCluster, type KontikiNode } from '../../../src/library/entry/index.ts';
import { type ConsoleOptions, createConsole } from '../../../src/library/frameworks/console.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { b64 } from '../../support/json-calls.ts';
import { listen } from './service.ts';

const OPEN = { authorize: () => true, actions: true };
const text = (base64: string) => Buffer.from(base64, 'base64').toString();

let cluster: DevCluster;
let node: KontikiNode;
const errors: string[] = [];

beforeAll(async () => {
  cluster = await devCluster(1, { logger: { error: line => void errors.push(line) } });
  node = await cluster.leader();
  await node.ready;
});
afterAll(() => cluster.close());

async function serve(listener: Parameters<typeof createServer>[1]): Promise<string> {
  const server = createServer(listener);
  onTestFinished(() => server.close().closeAllConnections());
  return listen(server);
}

async function consoleWith(options: ConsoleOptions<IncomingMessage> = OPEN) {
  return new ConsoleClient(`${await serve(createConsole(node, options))}/kontiki`);
}

describe('the handler mounts in', () => {
  const MOUNTS: Record<string, () => Promise<string>> = {
    'node:http': () => serve(createConsole(node, OPEN)),
    Express: () => serve(express().use('/ops/api', createConsole(node, OPEN))),
    'Express behind a body parser': () =>
      serve(express().use(express.json()).use('/ops/api', createConsole(node, OPEN))),
    Fastify() {
      const authorize = (request: FastifyRequest) => request.routeOptions.url === '/ops/api*';
      const app = fastify().all('/ops/api*', createConsole(node, { authorize, actions: true }));
      onTestFinished(() => app.close());
      return app.listen({ host: '127.0.0.1', port: 0 });
    },
    async NestJS() {
      class AppModule {}
      Module({})(AppModule);
      const app = await NestFactory.create(AppModule, { logger: false });
      onTestFinished(() => app.close());
      await app.use('/ops/api', createConsole(node, OPEN)).listen(0, '127.0.0.1');
      return app.getUrl();
    },
  };

  test.each(Object.keys(MOUNTS))('%s', async name => {
    const url = `${await MOUNTS[name]!()}/ops/api`;
    for (const path of [url, `${url}/`]) {
      const page = await fetch(path);
      expect(page.headers.get('content-security-policy')).toContain("script-src 'sha256-");
      expect(await page.text()).toContain('<div id="page">');
    }
    const put = (value: string) =>
      fetch(`${url}/_api/put`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-kontiki-console': '1' },
        body: JSON.stringify({ map: 'mounts', key: b64(name), value: b64(value), tag: null }),
      });
    expect((await put('1')).status).toBe(200);
    expect(await node.map('mounts').get(name)).toBe(1);
    expect((await put('2'.repeat(400_000))).status).toBe(413);
  });
});

describe('access', () => {
  test.each<[unknown, RegExp]>([
    [undefined, /authorize is undefined/],
    [{ authorize: true }, /authorize is true/],
    [{ ...OPEN, action: true }, /action/],
    [{ ...OPEN, actions: 'false' }, /actions is "false"/],
  ])('the options %j are refused', (options, message) => {
    expect(() => createConsole(node, options as never)).toThrow(message);
  });

  test.each([false, undefined, 'yes', {}])('authorize() that returns %j refuses', async answer => {
    const ui = await consoleWith({ authorize: async () => answer as boolean });
    expect((await fetch(ui.url)).status).toBe(403);
    await expect(ui.read('cluster')).rejects.toThrow(/^FORBIDDEN/);
  });

  test('the error of an authorize() that throws goes to the log, not to the caller', async () => {
    const ui = await consoleWith({ authorize: () => Promise.reject(new Error('no database')) });
    await expect(ui.read('maps')).rejects.toThrow(/^INTERNAL(?!.*database)/);
    expect(errors.at(-1)).toContain('no database');
  });

  test('the console is read-only unless actions are switched on for the request', async () => {
    const put = { map: 'access', key: b64('k'), value: b64('1'), tag: null };
    const readOnly = await consoleWith({ authorize: () => true });
    await expect(readOnly.act('put', put)).rejects.toThrow(/^READ_ONLY/);
    await expect(readOnly.act('pause', { name: 'job' })).rejects.toThrow(/^READ_ONLY/);
    const actions = ({ headers }: IncomingMessage) => headers.authorization === 'Bearer admin';
    const { url } = await consoleWith({ authorize: () => true, actions });
    await expect(new ConsoleClient(url, 'viewer').act('put', put)).rejects.toThrow(/^READ_ONLY/);
    expect(await node.map('access').get('k')).toBeUndefined();
    await new ConsoleClient(url, 'admin').act('put', put);
    expect(await node.map('access').get('k')).toBe(1);
  });
});

describe('maps', () => {
  test('keys are listed by folder or by prefix, in pages', async () => {
    const ui = await consoleWith();
    const many = Array.from({ length: 450 }, (_, i) => `many/${(i * 7) % 450}`);
    await Promise.all(['a', 'a/', 'a/b/c', ...many].map(key => node.map('tree').set(key, 0)));
    const all = async (prefix: string, flat = false) => {
      const keys: string[] = [];
      for (let after: string | null | undefined; after !== null;) {
        const args = { map: 'tree', prefix: b64(prefix), flat, ...(after && { after }) };
        const page = await ui.read('keys', args);
        keys.push(...page.rows.map(row => text(row.key) + (row.isFolder ? ' (folder)' : '')));
        after = page.next;
      }
      return keys;
    };
    expect(await all('')).toEqual(['a', 'a/ (folder)', 'many/ (folder)']);
    expect(await all('a/')).toEqual(['a/', 'a/b/ (folder)']);
    expect(await all('a', true)).toEqual(['a', 'a/', 'a/b/c']);
    expect(await all('many/')).toEqual(many.toSorted());
  });

  test('an edit keeps dates, needs JSON, and fails if the key has changed', async () => {
    const ui = await consoleWith();
    const map = node.map('edits');
    const at = { map: 'edits', key: b64('k') };
    await map.set('k', { since: new Date(5), limit: 1 });
    const { value, tag } = (await ui.read('key', at)).current!;
    const edited = b64(JSON.stringify({ ...JSON.parse(text(value)), limit: 2 }, null, 2));
    for (const wrong of ['', 'hello', '{"$undefined":true}'])
      await expect(ui.act('put', { ...at, value: b64(wrong), tag })).rejects.toThrow(
        /^BAD_REQUEST/,
      );
    await ui.act('put', { ...at, value: edited, tag });
    await expect(ui.act('put', { ...at, value, tag })).rejects.toThrow(/^CONFLICT/);
    await expect(ui.act('put', { ...at, value, tag: null })).rejects.toThrow(/^CONFLICT/);
    await expect(ui.act('delete', { ...at, tag })).rejects.toThrow(/^CONFLICT/);
    expect(await map.get('k')).toEqual({ since: new Date(5), limit: 2 });
  });

  test('an edit that would not be stored as it is written is refused', async () => {
    const ui = await consoleWith();
    const map = node.map('exact');
    const at = { map: 'exact', key: b64('k') };
    const stored = { seen: new Set([1n]), until: new Date(5), id: 1 };
    await map.set('k', stored);
    const { value, tag } = (await ui.read('key', at)).current!;
    const edit = (from: string, to: string) =>
      ui.act('put', { ...at, tag, value: b64(text(value).replace(from, to)) });
    // One invalid tag makes the codec read all the others as plain objects.
    await expect(edit('1970-01-01T00:00:00.005Z', '2031-01-01')).rejects.toThrow(/"\$date"/);
    await expect(edit('"id":1', '"id":{"$ref":"a"}')).rejects.toThrow(/\$plain/);
    await expect(edit('-01-01', '-13-01')).rejects.toThrow(/^BAD_REQUEST/);
    for (const number of ['9007199254740993', '1e999'])
      await expect(edit('"id":1', `"id":${number}`)).rejects.toThrow(number);
    expect(await map.get('k')).toEqual(stored);
    await edit('"id":1', '"id":[1.50, 1e3, 1e21, "9007199254740993", {"$plain":{"$ref":"a"}}]');
    const id = [1.5, 1000, 1e21, '9007199254740993', { $ref: 'a' }];
    expect(await map.get('k')).toEqual({ ...stored, id });
  });

  test('changes have no gap when a load balancer alternates between nodes', async () => {
    await using three = await devCluster(3);
    const leader = await three.leader();
    const urls = await Promise.all(three.nodes.map(one => serve(createConsole(one, OPEN))));
    let cursor: number | undefined;
    for (const url of [...urls, ...urls]) {
      await (await leader.lock('advances the log index')).release();
      const args = { map: 'm', prefix: '', ...(cursor && { cursor }) };
      const page = await new ConsoleClient(url).read('changes', args);
      expect(page).toMatchObject({ rows: [], hasGap: false });
      cursor = page.cursor;
    }
  });

  test('changes continue from a cursor, and report those that were left out', async () => {
    const ui = await consoleWith();
    const map = node.map('live');
    const below = { map: 'live', prefix: b64('a/') };
    const { cursor } = await ui.read('changes', below);
    await Promise.all([map.set('a/1', 1), map.set('b', 2), map.delete('a/1')]);
    const page = await ui.read('changes', { ...below, cursor });
    expect(page).toMatchObject({ rows: [{ value: b64('1') }, { value: null }], hasGap: false });
    await Promise.all(Array.from({ length: 2000 }, (_, i) => map.set('b', i + 3)));
    const later = await ui.read('changes', { ...below, cursor: page.cursor });
    expect(later).toMatchObject({ rows: [], hasGap: true });
  });
});

test('an action on a schedule that does not exist says so', async () => {
  const ui = await consoleWith();
  await expect(ui.act('run', { name: 'gone' })).rejects.toThrow('There is no schedule "gone"');
});

test('nodes with one name are told apart, and a closed node says that it has stopped', async () => {
  await using three = await devCluster(3);
  const own = await three.leader();
  const ui = new ConsoleClient(await serve(createConsole(own, OPEN)));
  const names = async () => {
    const { members } = await ui.read('cluster');
    return new Set(members.flatMap(({ name, version }) => (version === null ? [] : name))).size;
  };
  await expect.poll(names).toBe(3);
  await own.close();
  const { sentence, problems } = await ui.read('cluster');
  expect(sentence).toBe('Unavailable: this member has stopped.');
  expect(problems.map(({ name }) => name)).toEqual(['MEMBER_STOPPED']);
  expect(await ui.read('locks')).toMatchObject({ isStale: true });
});
