// Directus 12 with one collection. It runs without its admin pages, whose package the registry lacks in this version.

import { type ContentDriver, formWithImage, type RemovableFile } from './contents.ts';
import { call } from './product.ts';

const TOKEN = 'only-for-this-trial';
export const ADMIN = { authorization: `Bearer ${TOKEN}` };

async function upload(url: string, text: string): Promise<RemovableFile> {
  const { data } = await call<{ data: { id: string } }>(`${url}/files`, formWithImage(text), ADMIN);
  return {
    path: `/assets/${data.id}`,
    headers: ADMIN,
    remove: other => call(`${other}/files/${data.id}`, undefined, ADMIN, 'DELETE'),
  };
}

const contents: ContentDriver = {
  upload,
  uploadRemovable: upload,
  configure: (url, text) => call(`${url}/settings`, { project_name: text }, ADMIN, 'PATCH'),
  async configuration(url) {
    type Settings = { data: { project_name: string } };
    return (await call<Settings>(`${url}/settings`, undefined, ADMIN)).data.project_name;
  },
};

export const DIRECTUS = {
  contents,
  name: 'directus',
  manifest: {
    name: 'directus-trial',
    dependencies: {
      directus: '12.4.1',
      '@directus/app': 'file:stubs/app',
      'isolated-vm': 'file:stubs/isolated-vm',
    },
    overrides: { '@directus/app': '$@directus/app', 'isolated-vm': '$isolated-vm' },
  },
  stubs: {
    'stubs/app/package.json': '{ "name": "@directus/app", "version": "18.0.1" }',
    'stubs/app/index.js': '',
    // Its install script downloads a binary. Only the scripts of flows and sandboxed extensions use it.
    'stubs/isolated-vm/package.json': '{ "name": "isolated-vm", "version": "5.0.3" }',
    'stubs/isolated-vm/index.js': '',
    // The check for updates has no switch.
    'node_modules/@directus/update-check/dist/index.js': 'export async function updateCheck() {}',
  },
  variables: {
    NODE_ENV: 'production',
    TELEMETRY: 'false',
    SERVE_APP: 'false',
    LOG_LEVEL: 'warn',
    // It answers 503 when the event loop is busy, as it is with three starts on two cores.
    PRESSURE_LIMITER_ENABLED: 'false',
    DB_CLIENT: 'sqlite3',
    SECRET: TOKEN.repeat(2),
    ADMIN_EMAIL: 'admin@example.com',
    ADMIN_PASSWORD: TOKEN,
    ADMIN_TOKEN: TOKEN,
  },
  async prepare([url]: readonly string[]) {
    const id = { is_primary_key: true, has_auto_increment: true };
    const fields = [
      { field: 'id', type: 'integer', schema: id },
      { field: 'title', type: 'string', schema: {} },
    ];
    await call(`${url}/collections`, { collection: 'articles', schema: {}, fields }, ADMIN);
    await call(`${url}/utils/cache/clear?system`, {}, ADMIN);
  },
  add: (url: string, title: string) => call(`${url}/items/articles`, { title }, ADMIN),
  async titles(url: string, page: number) {
    const path = `/items/articles?sort=id&limit=100&page=${page}`;
    const { data } = await call<{ data: { title: string }[] }>(url + path, undefined, ADMIN);
    return data.map(({ title }) => title);
  },
};
