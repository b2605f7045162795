// The file system as one simulated process sees it.

import type { Disk } from '../../../../core/engine/storage/disk.ts';
import type { Process } from '../../time/process.ts';
import { ProcessAccess } from './access.ts';
import { VolumeDisk } from './disk.ts';
import { MountedFiles } from './mounted-files.ts';
import type { SimVolume } from './volume.ts';

export class SimFiles extends MountedFiles {
  readonly #process: Process;
  readonly #access: ProcessAccess;

  /** @param mounts Volumes by their mount points. One is '/', and the others are created on that volume. */
  constructor(process: Process, mounts: Readonly<Record<string, SimVolume>>) {
    const access = new ProcessAccess(process, new Map(Object.entries(mounts)));
    super(access);
    this.#process = process;
    this.#access = access;
    for (const path of Object.keys(mounts)) mounts['/']!.files.mkdirSync(path);
  }

  disk(dir: string): Disk {
    return new VolumeDisk(this, this.#process, dir);
  }

  /** Kills the process just before its n-th changing operation from now, counted from 1. Syncs count too. */
  dieAt(n: number, onDeath: () => void): void {
    this.#access.dieAt(n, onDeath);
  }
}
