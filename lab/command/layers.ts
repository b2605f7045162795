// Sorts a student's files into a Raft and a service by their exports. The lab's own solution fills a missing layer.

import { fileURLToPath } from 'node:url';
import { packageRoot } from '../../src/cli/terminal/version.ts';
import { compile, exportsOf, type Program } from '../student/compile.ts';
import { InputError } from './input-error.ts';

export type Layer = 'raft' | 'service';

export interface Layers {
  /** The student's file for each layer. */
  readonly own: Readonly<Record<Layer, string | null>>;
  /** Null for Kontiki. */
  readonly programs: Readonly<Record<Layer, Program>> | null;
}

export async function readLayers(files: readonly string[], directory: string): Promise<Layers> {
  const given: Partial<Record<Layer, Program>> = {};
  for (const file of files) {
    const program = await compile(file, directory);
    for (const layer of layersOf(await exportsOf(file, directory))) {
      const first = given[layer]?.file;
      if (first !== undefined) throw new InputError('twoFiles', { first, second: file });
      given[layer] = program;
    }
  }
  const own = { raft: given.raft?.file ?? null, service: given.service?.file ?? null };
  if (files.length === 0) return { own, programs: null };
  const programOf = async (layer: Layer): Promise<Program> =>
    given[layer] ?? compile(`lab/reference/${layer}.ts`, fileURLToPath(packageRoot()));
  return { own, programs: { raft: await programOf('raft'), service: await programOf('service') } };
}

/** A file without any known export counts as a Raft, because the exports of CommonJS show only when it runs. */
function layersOf(names: readonly string[]): Layer[] {
  if (!names.includes('KvServer') && !names.includes('KvClient')) return ['raft'];
  return names.includes('Raft') ? ['raft', 'service'] : ['service'];
}
