// Ghost 6, which has Knex 2, with its admin API.

import assert from 'node:assert/strict';
import { createZipArchiveSync, ZipEntry } from 'node:zlib';
import { until } from '../../support/process-wait.ts';
import { type ContentDriver, formWith, formWithImage } from './contents.ts';
import { WAIT_MS } from './processes.ts';
import { call, type Product } from './product.ts';

const SITE = 'http://127.0.0.1:8001';
export const ADMIN = '/ghost/api/admin';
const OWNER = { name: 'Ada', email: 'ada@example.com', password: 'only-4-this-Trial-17' };
const VARIABLES = {
  NODE_ENV: 'production',
  url: SITE,
  database__client: 'sqlite3',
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

export function contentsOf(headers: () => Record<string, string>): ContentDriver {
  /** Resolves to the theme's path in the admin API. */
  async function uploadTheme(url: string, text: string): Promise<string> {
    // The database has the theme's name, so that must not be the whole text.
    const name = `theme-${text.slice(0, 8)}`;
    const files = {
      'package.json': JSON.stringify({ name, version: '1.0.0', author: { email: OWNER.email } }),
      'index.hbs': '{{#foreach posts}}{{title}}{{/foreach}}',
      'post.hbs': '{{#post}}{{content}}{{/post}}',
      // The site is private, so visitors see only this page.
      'private.hbs': text,
    };
    const entries = Object.entries(files).map(([path, content]) =>
      ZipEntry.createSync(path, Buffer.from(content)),
    );
    const archive = Buffer.concat([...createZipArchiveSync(entries)]);
    const form = formWith(`${name}.zip`, 'application/zip', archive);
    await call(`${url}${ADMIN}/themes/upload/`, form, headers());
    return `${ADMIN}/themes/${name}/`;
  }
  return {
    async upload(url, text) {
      type Saved = { images: [{ url: string }] };
      const form = formWithImage(text);
      const { images } = await call<Saved>(`${url}${ADMIN}/images/upload/`, form, headers());
      return { path: new URL(images[0].url).pathname };
    },
    // Ghost has no call that deletes an image.
    async uploadRemovable(url, text) {
      const path = await uploadTheme(url, text);
      const remove = (other: string) => call(other + path, undefined, headers(), 'DELETE');
      return { path: `${path}download/`, headers: headers(), remove };
    },
    async configure(url, text) {
      await call(`${url}${await uploadTheme(url, text)}activate/`, {}, headers(), 'PUT');
    },
    configuration: async url => (await fetch(`${url}/private/`)).text(),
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
