// Assembles src/core/engine/wire/fold.wat. Part of `npm run generate -- codecs`.

import { readFileSync, writeFileSync } from 'node:fs';
import wabt from 'wabt';

export const FOLD_MODULE_FILE = new URL('../src/core/engine/wire/fold-module.ts', import.meta.url);

export async function foldModule(): Promise<string> {
  const source = readFileSync(new URL('fold.wat', FOLD_MODULE_FILE), 'utf8');
  const { buffer } = (await wabt()).parseWat('fold.wat', source, { simd: true }).toBinary({});
  const head = '// fold.wat as WebAssembly, in base64. Written by `npm run generate -- codecs`.';
  return `${head}\n\nexport const FOLD_MODULE =\n  '${Buffer.from(buffer).toString('base64')}';\n`;
}

if (process.argv[1] === import.meta.filename) writeFileSync(FOLD_MODULE_FILE, await foldModule());
