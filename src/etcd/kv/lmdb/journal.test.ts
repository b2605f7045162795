import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Table } from '../backend/backend.ts';
import { Overlay } from '../backend/overlay.ts';
import { LmdbBackend } from './backend.ts';
import { openNewest } from './environment.ts';
import { systemDatabaseHost } from './system-host.ts';

const bytes = (text: string) => new TextEncoder().encode(text);
const KEY = bytes('the key');

function layer(value: string): Overlay {
  const changes = new Overlay();
  changes.put(Table.LIVE, KEY, bytes(value), false);
  return changes;
}

let path: string;
// Leaves a database as a crash in the middle of a large command does.
beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'kontiki-journal-'));
  const environment = openNewest(path, {
    host: systemDatabaseHost,
    mapBytes: 2 ** 24,
    viewsMax: 4,
  });
  await environment.write(layer('before'), { term: 1, index: 70 });
  const view = environment.view();
  await environment.writePart(layer('unfinished'), view);
  view.release();
  await environment.release();
});
afterEach(() => rmSync(path, { recursive: true, force: true }));

const file = () => join(path, 'state-1', 'data.mdb');

test('a flipped bit in any byte of a journal record is refused at every start', () => {
  const intact = readFileSync(file());
  const valueAt = intact.indexOf('the key\0\0\0\nbefore') + KEY.length + 4;
  // The record's key, the table, the key's length, the key and the value's length come first.
  for (let at = valueAt - (8 + 1 + 4 + KEY.length + 4); at < valueAt + 10; at++) {
    const flipped = Buffer.from(intact);
    flipped[at]! ^= 1 << (at % 8);
    writeFileSync(file(), flipped);
    for (let start = 0; start < 2; start++)
      expect(() => new LmdbBackend(systemDatabaseHost, path), `byte ${at - valueAt}`).toThrow(
        'its undo journal',
      );
  }
});

test('a rollback restores the old value, and keeps the checksum of the position', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path);
  expect(backend.get(Table.LIVE, KEY)).toEqual(bytes('before'));
  await backend.close();
  const content = readFileSync(file());
  const index = Buffer.alloc(8);
  index.writeDoubleBE(70);
  while (content.includes(index)) content.writeDoubleBE(68, content.indexOf(index));
  writeFileSync(file(), content);
  expect(() => new LmdbBackend(systemDatabaseHost, path)).toThrow('its applied position');
});
