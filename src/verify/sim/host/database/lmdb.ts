// LMDB for a simulated process. Everything above kv/lmdb/host.ts is the production code.

import type { LmdbOptions } from '../../../../etcd/kv/lmdb/backend.ts';
import { DATA_FILE, type Lmdb } from '../../../../etcd/kv/lmdb/host.ts';
import type { Prng } from '../../time/prng.ts';
import type { Process } from '../../time/process.ts';
import type { SimFiles } from '../files/files.ts';
import { SimRoot } from './root.ts';

export function simLmdb(files: SimFiles, process: Process, random: Prng): Lmdb {
  return {
    open: (path, options) =>
      new SimRoot(files.openFile(`${path}/${DATA_FILE}`, 'ifMissing'), process, options),
    options: random.chance(0.6) ? smallLimits(random) : {},
  };
}

/** With these, the little data of a run is queued in layers, written in parts, and defragmented in many steps. */
function smallLimits(random: Prng): LmdbOptions {
  return {
    flushChangesMax: random.pick([8, 64, 512]),
    partChangesMax: random.pick([8, 20, 50]),
    copyChunkBytes: random.pick([512, 4096, 32_768]),
  };
}
