import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Part } from '../state/page-writer.ts';
import { MEMORY_BYTES_MAX, UnsentPages } from './unsent-pages.ts';

const pageSize = 65_536;
const page = (value: number) => new Uint8Array(pageSize).fill(value);

test('rule held-read: a batch has the newest image of each page within the file, from memory or from the disk', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-unsent-'));
  const unsent = new UnsentPages(join(folder.path, 'unsent'));
  for (const number of [1, 2, 3, 4, 5, 6, 9]) unsent.add(number, page(number));
  unsent.spill();
  const replaced = page(12);
  for (let bytes = 0; bytes <= MEMORY_BYTES_MAX; bytes += pageSize) unsent.add(2, replaced);
  expect([unsent.isEmpty, unsent.bytes]).toEqual([false, 7 * pageSize]);
  for (const number of [3, 7, 8]) unsent.add(number, page(20 + number));
  const parts: Part[] = [];
  for await (const part of unsent.parts({ pageSize, pageCount: 7 })) parts.push(part);
  unsent.close();
  const pages = parts.flatMap(part => part.pages).toSorted(([a], [b]) => a - b);
  expect(pages.map(([, bytes]) => bytes[0])).toEqual([1, 12, 23, 4, 5, 6, 27]);
  expect(parts.map(({ size }) => size?.pageCount)).toEqual([undefined, undefined, 7]);
});
