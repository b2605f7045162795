// NocoDB with one table, to which it adds a column.

import assert from 'node:assert/strict';
import { until } from '../../support/process-wait.ts';
import { WAIT_MS } from './processes.ts';
import { call, commandOfRow, filesOf, PRELOAD_PAGE, type Product, writeFiles } from './product.ts';

const USER = { email: 'admin@example.com', password: 'only-4-this-Trial' };
/** The package has no command. Like the project's own server, this one listens first. */
const SERVER = `
  const app = require('express')();
  const { Noco } = require('nocodb');
  const server = app.listen(process.env.PORT, process.env.HOST, async () => app.use(await Noco.init({}, server, app)));`;

let session: Record<string, string> = {};
let records = '';

export const NOCODB: Product = {
  name: 'nocodb',
  manifest: {
    name: 'nocodb-trial',
    dependencies: { nocodb: '0.301.3', xlsx: 'file:stubs/xlsx' },
    overrides: { xlsx: '$xlsx' },
  },
  // It comes from another host than the registry, and only imports and exports spreadsheets.
  stubs: {
    'stubs/xlsx/package.json': '{ "name": "xlsx", "version": "0.20.3" }',
    'stubs/xlsx/index.js': '',
  },
  variables: {
    NODE_ENV: 'production',
    NC_DB_JSON: JSON.stringify({ client: 'sqlite3', connection: { filename: 'data.db' } }),
    NC_AUTH_JWT_SECRET: USER.password,
    NC_DISABLE_CACHE: 'true',
    NC_DISABLE_TELE: 'true',
    NC_DISABLE_ERR_REPORTS: 'true',
  },
  create: project => writeFiles(project, { 'index.js': SERVER, ...filesOf(PRELOAD_PAGE) }),
  command: () => commandOfRow('NocoDB'),
  async prepare(urls) {
    for (const url of urls) await booted(url);
    const [first, second, third] = urls;
    const { token } = await call<{ token: string }>(`${first}/api/v1/auth/user/signup`, USER);
    session = { 'xc-auth': token };
    const create = async (url: string, body: object) =>
      (await call<{ id: string }>(url, body, session)).id;
    const base = await create(`${first}/api/v2/meta/bases`, { title: 'trial' });
    const columns = [
      { title: 'Id', uidt: 'ID' },
      { title: 'title', uidt: 'SingleLineText' },
    ];
    const table = await create(`${first}/api/v2/meta/bases/${base}/tables`, {
      title: 'articles',
      columns,
    });
    records = `/api/v2/tables/${table}/records`;
    await call(first + records, { title: 'before' }, session);
    await create(`${second}/api/v2/meta/tables/${table}/columns`, {
      title: 'likes',
      uidt: 'Number',
    });
    await call(third + records, { title: 'after', likes: 7 }, session);
    assert.deepEqual(
      (await list(first!, 1)).map(({ title, likes }) => [title, likes]),
      [
        ['before', null],
        ['after', 7],
      ],
    );
  },
  add: (url, title) => call(url + records, { title }, session),
  titles: async (url, page) => (await list(url, page)).map(({ title }) => title),
};

function booted(url: string): Promise<unknown> {
  return until(`${url} has booted`, () => call(`${url}/api/v1/health`), WAIT_MS);
}

async function list(url: string, page: number) {
  await booted(url);
  const path = `${records}?sort=Id&limit=100&offset=${100 * (page - 1)}`;
  return (await call<{ list: { title: string; likes: unknown }[] }>(url + path, undefined, session))
    .list;
}
