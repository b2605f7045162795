// The types of the package: what its entry points export and what that leads to, without comments. Moving a
// declaration to another file changes nothing of it.

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';
import ts from 'typescript';
import { sourceOf } from '../package/entry-source.mjs';
import { partsOf, reached } from './declaration-parts.ts';

const types = join(import.meta.dirname, '../../node_modules/@types');

/** What the sources know without an import. */
const GLOBALS = ['globals.d.ts'];

/** As of the sources: bodies are not checked, so this is quick. */
const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node'],
  typeRoots: [types],
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
  noCheck: true,
  allowImportingTsExtensions: true,
  rewriteRelativeImportExtensions: true,
  declaration: true,
  emitDeclarationOnly: true,
  removeComments: true,
};

/** The entry points of a checkout by their names: `.`, `./raft`. */
function entriesOf(root: string): Map<string, string> {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, { types?: string }>;
  };
  const typed = Object.entries(exports).filter(([, { types }]) => types !== undefined);
  // Up to 0.7, the sources had the paths of their entry points, except for the index of 0.7.
  const source = (entry: string) =>
    [sourceOf(entry), entry, 'entry/index'].find(one =>
      existsSync(join(root, 'src', `${one}.ts`)),
    )!;
  return new Map(
    typed.map(([name, { types }]) => [name, source(types!.slice('./dist/'.length, -5))]),
  );
}

/** As parts of a `Surface`. */
export async function declarationsOf(root: string): Promise<string[][]> {
  const out = mkdtempSync(join(tmpdir(), 'kontiki-surface-'));
  try {
    const all = join(out, 'all.d.ts');
    writeFileSync(all, emitted(root, out).join('\n'));
    const bundle = await rollup({
      input: all,
      external: /^(node:|@nestjs\/|@aws-sdk\/|drizzle-orm|(fastify|kysely)$)/,
      plugins: [dts()],
    });
    const { output } = await bundle.generate({ format: 'es' });
    return reached(partsOf(output[0].code));
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}

/** Writes the declarations of each source to `outDir`. Returns all exports: `Raft` of kontiki/raft is `raft_Raft`. */
function emitted(root: string, outDir: string): string[] {
  const entries = [...entriesOf(root)];
  const rootDir = join(root, 'src');
  const files = entries.map(([, entry]) => join(rootDir, `${entry}.ts`));
  const program = ts.createProgram([...files, ...GLOBALS.map(name => join(rootDir, name))], {
    ...OPTIONS,
    rootDir,
    outDir,
  });
  program.emit();
  const checker = program.getTypeChecker();
  return entries.flatMap(([name, entry], i) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(files[i]!)!);
    const names = module === undefined ? [] : checker.getExportsOfModule(module);
    const prefix = name === '.' ? 'kontiki' : name.slice(2);
    return names.map(({ name }) => `export { ${name} as ${prefix}_${name} } from './${entry}.js';`);
  });
}
