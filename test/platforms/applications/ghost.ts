// Ghost 6, which has Knex 2, with its admin API.

import assert from 'node:assert/strict';
import { until } from '../../support/process-wait.ts';
import { WAIT_MS } from './processes.ts';
import { call, type Product } from './product.ts';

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

export const GHOST = {
  unpacks: 'ghost@6.65.0',
  // Ghost's own version of the driver has no binary in its package.
  manifest: {
    optionalDependencies: { 'better-sqlite3': '13.2.0' },
    devDependencies: {},
    overrides: { 'better-sqlite3': '$better-sqlite3' },
  },
  variables: VARIABLES,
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
