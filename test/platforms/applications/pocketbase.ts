// PocketBase's own program, with one collection.

import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { formWithImage, type RemovableFile } from './contents.ts';
import { call } from './product.ts';
import type { Unedited } from './under-run.ts';

const PROGRAM = 'github.com/pocketbase/pocketbase/examples/base@v0.40.4';
const ADMIN = { identity: 'admin@example.com', password: 'only-for-this-trial' };
const RECORDS = '/api/collections/articles/records';

const admin = { authorization: '' };

async function upload(url: string, text: string): Promise<RemovableFile> {
  type Saved = { id: string; file: string };
  const { id, file } = await call<Saved>(url + RECORDS, formWithImage(text), admin);
  return {
    path: `/api/files/articles/${id}/${file}`,
    remove: other => call(`${other}${RECORDS}/${id}`, undefined, admin, 'DELETE'),
  };
}

export const POCKETBASE: Unedited = {
  name: 'pocketbase',
  row: 'PocketBase',
  variables: {},
  install(folder) {
    const env = { ...process.env, CGO_ENABLED: '0', GOBIN: folder };
    execFileSync('go', ['install', '-ldflags=-s', PROGRAM], { env });
    renameSync(join(folder, 'base'), join(folder, 'pocketbase'));
  },
  async prepare([url], { project, activeFolder }) {
    const args = ['superuser', 'upsert', ADMIN.identity, ADMIN.password, '--dir', activeFolder];
    execFileSync('./pocketbase', args, { cwd: project });
    const signIn = `${url}/api/collections/_superusers/auth-with-password`;
    admin.authorization = (await call<{ token: string }>(signIn, ADMIN)).token;
    const fields = [
      { name: 'title', type: 'text' },
      { name: 'file', type: 'file' },
    ];
    await call(`${url}/api/collections`, { name: 'articles', fields }, admin);
  },
  add: (url, title) => call(url + RECORDS, { title }, admin),
  async titles(url, page) {
    const path = `${RECORDS}?sort=@rowid&perPage=100&page=${page}`;
    const { items } = await call<{ items: { title: string }[] }>(url + path, undefined, admin);
    return items.map(({ title }) => title);
  },
  contents: {
    upload,
    uploadRemovable: upload,
    configure: (url, appName) => call(`${url}/api/settings`, { meta: { appName } }, admin, 'PATCH'),
    async configuration(url) {
      type Settings = { meta: { appName: string } };
      return (await call<Settings>(`${url}/api/settings`, undefined, admin)).meta.appName;
    },
  },
  ownBackups: {
    create: (url, name) => call(`${url}/api/backups`, { name: `${name}.zip` }, admin),
    restore: (url, name) => call(`${url}/api/backups/${name}.zip/restore`, {}, admin),
  },
};
