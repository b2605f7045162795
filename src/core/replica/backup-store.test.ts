import { expect, test } from 'vitest';
import { systemHost } from '../base/system-host.ts';
import { describeBackups } from './backup-store.ts';

async function describe(id: string) {
  if (id === 'bad') throw new Error('no such file');
  return { id, cluster: 1, position: 1, time: 1, lineage: null };
}

test('a backup that is pruned during the listing gives way to the one that replaced it', async () => {
  const listings = [
    ['a', 'bad'],
    ['a', 'new'],
  ];
  const found = await describeBackups(systemHost, async () => listings.shift()!, describe);
  expect(found.map(({ id }) => id)).toEqual(['a', 'new']);
});

test('an I/O error does not pass for a backup without a lineage, which any cluster would restore', async () => {
  await expect(describeBackups(systemHost, async () => ['a', 'bad'], describe)).rejects.toThrow(
    /backup bad .* move it away/,
  );
});
