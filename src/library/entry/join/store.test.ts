import { expect, onTestFinished, test, vi } from 'vitest';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import { postgresStore } from '../../stores/system-postgres-store.ts';
import { openStore } from './store.ts';

const identity = (store: Parameters<typeof openStore>[0]) =>
  openStore(store, 'orders', { warn() {} }).identity;
const ofPool = (options: object, keys = {}) =>
  identity(postgresStore({ connect() {}, options } as never, keys));
const ofUrl = (rest: string) => ofPool({ connectionString: `postgres://${rest}` });

test('different stores have different identities', () => {
  const all = [
    ...['.', '..', 'missing'].map(path => identity(backupDirectory(path))),
    ...['', 'db/a', 'db/b', 'user@db/a', 'db/a?options=x', 'user@/a?host=/run'].map(ofUrl),
    ...[{}, { service: 'b' }, { schema: 'b' }].map(keys => ofPool({ database: 'a' }, keys)),
    ofPool({ database: 'b' }),
  ];
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('PGDATABASE', 'staging');
  all.push(ofUrl(''));
  expect(new Set(all).size).toBe(all.length);
});

test('the form of a store, its password and unused variables do not change its identity', () => {
  expect(identity({ ...backupDirectory('.') })).toBe(identity('.'));
  const before = ofUrl('user:old@db/a');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('PGDATABASE', 'other');
  expect(ofUrl('user:new@db/a?application_name=script')).toBe(before);
  expect(ofPool({ user: 'user', host: 'db', database: 'a' })).toBe(before);
});
