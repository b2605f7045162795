// One suite for native LMDB and the simulated one, below the backend (backend.long.test.ts).

import { describe, expect, onTestFinished, test } from 'vitest';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { Overlay } from '../../../src/etcd/kv/backend/overlay.ts';
import { openNewest } from '../../../src/etcd/kv/lmdb/environment.ts';
import { DATA_FILE } from '../../../src/etcd/kv/lmdb/host.ts';
import { HOSTS } from './hosts.ts';

const OPTIONS = { mapBytes: 2 ** 24, viewsMax: 4, isOurs: false, isDurable: true };
const byte = (value: number) => Uint8Array.of(value);

describe.each(HOSTS)('the %s LMDB', (_, create) => {
  /** A table with the keys 2, 4 and 6. */
  async function filled() {
    const [host, path] = create();
    const root = host.lmdb.open(path, OPTIONS);
    onTestFinished(() => root.close());
    const table = root.openDataTable('data');
    const list = root.createWriteList();
    for (const key of [6, 2, 4])
      list.putWithChecksum(table.db.dbi, byte(key), new Uint8Array(20_000));
    await list.execute();
    const read = () => {
      const transaction = root.beginRead();
      onTestFinished(() => transaction.done());
      return { start: byte(0), transaction };
    };
    return { root, table, list, read };
  }

  test('a cursor moves to keys, between them and beyond them', async () => {
    const { root, table, read } = await filled();
    const cursor = root.openCursor(table, read().transaction);
    onTestFinished(() => cursor.close());
    const keyAfter = (move: (key: Uint8Array) => boolean, key: Uint8Array) => {
      if (!move(key)) return '-';
      cursor.copyKey(key);
      return key[0];
    };
    const found = (move: (key: Uint8Array) => boolean) =>
      [1, 2, 3, 4, 5, 6, 7].map(key => keyAfter(move, byte(key))).join('');
    expect(found(key => cursor.find(key))).toBe('-2-4-6-');
    expect(found(key => cursor.seek(key, null))).toBe('224466-');
    expect(found(key => cursor.seek(key, byte(6)) && cursor.next())).toBe('44-----');
    expect(found(key => cursor.skip(key, 1))).toBe('4466---');
    expect(found(key => cursor.seekBack(key, 0))).toBe('-224466');
    expect(found(key => cursor.seekBack(key, 1))).toBe('---2244');
    expect(keyAfter(() => cursor.seekBack(null, 0), byte(0))).toBe(6);
    expect([cursor.keyLength, cursor.valueLength]).toEqual([1, 20_004]);
  });

  test('a removal frees pages, but changes neither older readers nor the size of the file', async () => {
    const { root, table, list, read } = await filled();
    const sizes = root.sizes();
    for (const key of [2, 3, 4]) list.remove(table.db.dbi, byte(key));
    const before = read();
    await list.execute();
    expect([table.getKeysCount(before), table.getKeysCount(read())]).toEqual([3, 1]);
    expect(root.sizes().inUseBytes).toBeLessThan(sizes.inUseBytes);
    expect(root.sizes().totalBytes).toBeGreaterThanOrEqual(sizes.totalBytes);
  });

  test('an append is skipped without an error unless its key is the greatest', async () => {
    const { table, list, read } = await filled();
    for (const key of [5, 6, 8, 7, 8])
      list.putWithChecksum(table.db.dbi, byte(key), byte(key), true);
    await list.execute();
    const records = [...table.getRange(read())].map(({ key, value }) => `${key}:${value.length}`);
    expect(records).toEqual(['2:20000', '4:20000', '6:20000', '8:1']);
  });

  test('a scan verifies checksums', async () => {
    const { table, list, read } = await filled();
    list.put(table.db.dbi, byte(5), new Uint8Array(8));
    await list.execute();
    expect([...table.getRange({ ...read(), end: byte(5) })]).toHaveLength(2);
    expect(() => [...table.getRange(read())]).toThrow('does not match its checksum');
  });

  test('a file with other content is refused', () => {
    const [host, path] = create();
    host.files.writeFileSync(`${path}/${DATA_FILE}`, 'no database');
    expect(() => host.lmdb.open(path, OPTIONS)).toThrow('has no valid database header');
  });

  test.each([
    [false, 1],
    [true, 4],
  ])('an environment keeps the parts of a group only if it has ended (%s)', async (ends, kept) => {
    const [host, path] = create();
    const layer = (value: number) => {
      const changes = new Overlay();
      changes.put(Table.LIVE, byte(1), byte(value), false);
      return changes;
    };
    const first = openNewest(path, { host, ...OPTIONS });
    await first.write(layer(1), { term: 1, index: 1 });
    for (const value of [2, 3, 4]) {
      const before = first.view();
      await first.writePart(layer(value), before);
      before.release();
    }
    if (ends) await first.write(new Overlay(), { term: 1, index: 4 });
    await first.release();
    const second = openNewest(path, { host, ...OPTIONS });
    const view = second.view();
    expect([second.position().index, view.get(Table.LIVE, byte(1))]).toEqual([kept, byte(kept)]);
    view.release();
    await second.release();
  });
});
