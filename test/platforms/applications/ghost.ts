// Ghost 6, which has Knex 2, with its admin API.

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../support/process-wait.ts';
import { Server, WAIT_MS } from './processes.ts';
import { call, commandOfRow, filesOf, PRELOAD_PAGE, type Product, writeFiles } from './product.ts';

const SITE = 'http://127.0.0.1:8001';
export const ADMIN = '/ghost/api/admin';
const OWNER = { name: 'Ada', email: 'ada@example.com', password: 'only-4-this-Trial-17' };
const VARIABLES = {
  NODE_ENV: 'production',
  url: SITE,
  database__client: 'sqlite3',
  database__connection__filename: 'data.db',
  logging__transports: '["stdout"]',
  logging__level: 'warn',
  mail__transport: 'stub',
  explore__update_url: '',
  privacy__useTinfoil: 'true',
  security__staffDeviceVerification: 'false',
};

let session: Record<string, string> = {};

export const GHOST: Product = {
  name: 'ghost',
  unpacks: 'ghost@6.65.0',
  // Only the run on a file needs the native driver, and Ghost's own version of it has no binary in its package.
  manifest: {
    optionalDependencies: { 'better-sqlite3': '13.2.0' },
    devDependencies: {},
    overrides: { 'better-sqlite3': '$better-sqlite3' },
  },
  variables: VARIABLES,
  leavesDatabaseOpen: true,
  create: project => writeFiles(project, filesOf(PRELOAD_PAGE)),
  command: () => commandOfRow('Ghost'),
  async prepare(urls, folder) {
    for (const url of urls) await booted(url);
    session = await signIn(urls[0]!);
    const answer = await duplicateLabel(urls[1]!, urls[2]!, session);
    assert.equal(answer.status, 422);
    assert.deepEqual(answer, await duplicateLabelOnFile(folder));
  },
  ...postsOf(() => session),
};

export function postsOf(headers: () => object): Pick<Product, 'add' | 'titles'> {
  return {
    add: (url, title) => call(`${url}${ADMIN}/posts/`, { posts: [{ title }] }, headers()),
    async titles(url, page) {
      await booted(url);
      const path = `${ADMIN}/posts/?fields=title&order=id&limit=100&page=${page}`;
      const { posts } = await call<{ posts: { title: string }[] }>(
        url + path,
        undefined,
        headers(),
      );
      return posts.map(({ title }) => title);
    },
  };
}

/** Ghost listens first, and answers 503 until it has booted. */
function booted(url: string): Promise<unknown> {
  return until(`${url} has booted`, () => call(`${url}${ADMIN}/site/`), WAIT_MS);
}

function post(url: string, body: object, headers: object): Promise<Response> {
  const all = { 'content-type': 'application/json', ...headers };
  return fetch(url, { method: 'POST', headers: all, body: JSON.stringify(body) });
}

/** Creates the owner, and returns the headers of a session. */
export async function signIn(url: string): Promise<Record<string, string>> {
  await call(`${url}${ADMIN}/authentication/setup/`, { setup: [{ ...OWNER, blogTitle: 'Trial' }] });
  const login = { username: OWNER.email, password: OWNER.password };
  const response = await post(`${url}${ADMIN}/session/`, login, { origin: SITE });
  assert(response.ok, await response.text());
  return { origin: SITE, cookie: response.headers.get('set-cookie')!.split(';')[0]! };
}

/** Ghost recognizes the duplicate by the fields of the driver's error. */
async function duplicateLabel(first: string, second: string, headers: Record<string, string>) {
  const body = { labels: [{ name: 'twice' }] };
  await call(`${first}${ADMIN}/labels/`, body, headers);
  const response = await post(`${second}${ADMIN}/labels/`, body, headers);
  const { errors } = (await response.json()) as { errors: object[] };
  return { status: response.status, errors: errors.map(error => ({ ...error, id: null })) };
}

async function duplicateLabelOnFile(folder: string): Promise<object> {
  rmSync(join(folder, 'plain.db'), { force: true });
  const variables = {
    ...VARIABLES,
    database__connection__filename: 'plain.db',
    server__port: '8000',
  };
  const server = new Server(folder, 0, 'node index.js', variables);
  await server.start(`${ADMIN}/site/`);
  const answer = await duplicateLabel(server.url, server.url, await signIn(server.url));
  await server.stop('SIGKILL');
  return answer;
}
