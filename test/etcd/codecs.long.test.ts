// Most codecs of src/etcd/api are written by a script, and nobody else may change them.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { codecs } from '../../scripts/codecs.ts';
import { FOLD_MODULE_FILE, foldModule } from '../../scripts/fold-module.ts';

// The script starts the formatter once for each file.
test('the codecs are what `npm run generate -- codecs` writes', { timeout: 120_000 }, () => {
  for (const [path, text] of codecs()) {
    expect(readFileSync(join(import.meta.dirname, '../..', path), 'utf8'), path).toBe(text);
  }
});

test('the WebAssembly module is what its source says', async () => {
  expect(readFileSync(FOLD_MODULE_FILE, 'utf8')).toBe(await foldModule());
});
