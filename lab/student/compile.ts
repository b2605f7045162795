// Bundles a student's file and its imports into one script, which the lab evaluates once for each start of a server.

import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type BuildFailure, build } from 'esbuild';
import { InputError } from '../command/input-error.ts';

export interface Program {
  /** The path as the user gave it. */
  readonly file: string;
  /** CommonJS. */
  readonly code: string;
  readonly sourceMap: string;
}

/** Returns the names that a file exports, once it has compiled. */
export async function exportsOf(file: string, directory: string): Promise<string[]> {
  const { metafile } = await build({
    entryPoints: [resolve(directory, file)],
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    logLevel: 'silent',
  });
  return Object.values(metafile.outputs).flatMap(({ exports }) => exports);
}

/** `file` is relative to `directory`, as are the paths in error messages. */
export async function compile(file: string, directory: string): Promise<Program> {
  const path = resolve(directory, file);
  if (!statSync(path, { throwIfNoEntry: false })?.isFile())
    throw new InputError('noFile', { file });
  try {
    const { outputFiles } = await build({
      entryPoints: [path],
      absWorkingDir: directory,
      outfile: resolve(dirname(path), 'bundle.js'),
      bundle: true,
      write: false,
      format: 'cjs',
      platform: 'node',
      target: 'node26',
      // Turns import() into require(), which the lab provides.
      supported: { 'dynamic-import': false },
      sourcemap: 'external',
      sourcesContent: false,
      // An ES module is strict, and a script is not.
      banner: { js: "'use strict';" },
      logLevel: 'silent',
    });
    const textOf = (end: string): string => outputFiles.find(one => one.path.endsWith(end))!.text;
    return { file, code: textOf('.js'), sourceMap: textOf('.map') };
  } catch (error) {
    const [first] = (error as Partial<BuildFailure>).errors ?? [];
    if (first === undefined) throw error;
    const { location, text } = first;
    const place = location ? `${location.file}:${location.line}:${location.column + 1}` : file;
    throw new InputError('notCompiled', { place, error: text });
  }
}
