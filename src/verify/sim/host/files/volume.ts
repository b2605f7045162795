// A simulated volume and its faults. It outlives the processes that mount it.

import type { Files, Volume } from '../../../../core/base/files.ts';
import { Prng } from '../../time/prng.ts';
import { directAccess } from './access.ts';
import { MountedFiles } from './mounted-files.ts';
import { Tree } from './tree.ts';

interface VolumeOptions {
  readonly totalBytes: number;
  /** The mean duration of a sync. */
  readonly syncUs: number;
}

/** The mean duration of an operation that the page cache serves. */
const CACHED_US = 40;

export class SimVolume implements Volume {
  readonly name: string;
  readonly tree: Tree;
  /** Immediate, fault-free and durable access, for oracles and the operator. */
  readonly files: Files = new MountedFiles(directAccess(this));
  /** Asynchronous operations take this many times longer. */
  slowness = 1;
  failNextSync = false;
  /** Whether rot() has flipped a bit here, or in the original of this copy. */
  hasRotted = false;
  /** Whether a fault has deleted files here, or in the original of this copy. */
  hasLostFiles = false;
  /** Called before a process removes or replaces a file, with its path on this volume. */
  onRemove: (path: string) => void = () => {};
  readonly #random: Prng;
  readonly #options: VolumeOptions;
  #otherBytes = 0;
  #isHanging = false;
  readonly #waiting: (() => void)[] = [];

  constructor(name: string, random: Prng, options: VolumeOptions, tree = new Tree()) {
    this.name = name;
    this.tree = tree;
    this.#random = random;
    this.#options = options;
  }

  get totalBytes(): number {
    return this.#options.totalBytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.#otherBytes - this.tree.usedBytes);
  }

  /** Asynchronous operations wait while this is set. */
  get isHanging(): boolean {
    return this.#isHanging;
  }

  set isHanging(isHanging: boolean) {
    this.#isHanging = isHanging;
    if (!isHanging) for (const resume of this.#waiting.splice(0)) resume();
  }

  afterHang(resume: () => void): void {
    this.#waiting.push(resume);
  }

  drawDelayUs(isSync: boolean): number {
    const meanUs = isSync ? this.#options.syncUs : CACHED_US;
    return 1 + this.slowness * meanUs * (0.5 + this.#random.float());
  }

  /** Lets other data take all but `freeBytes`. Null removes that data. */
  fill(freeBytes: number | null): void {
    this.#otherBytes = 0;
    if (freeBytes !== null) this.#otherBytes = Math.max(0, this.freeBytes - freeBytes);
  }

  /** Loses or tears content and names that were not synced. */
  powerLoss(): void {
    this.tree.powerLoss(this.#random);
  }

  /** A copy without faults that includes the page cache. */
  exactCopy(): SimVolume {
    const copy = new SimVolume(
      this.name,
      new Prng(this.#random.u32()),
      this.#options,
      this.tree.clone(),
    );
    copy.hasRotted = this.hasRotted;
    copy.hasLostFiles = this.hasLostFiles;
    return copy;
  }

  /** A crash-consistent image, like the snapshot of a block device. */
  clone(): SimVolume {
    const copy = this.exactCopy();
    copy.powerLoss();
    return copy;
  }

  /** Flips one bit in a file whose path has this prefix. Describes where, or returns null if no such file has data. */
  rot(random: Prng, pathPrefix: string): string | null {
    const files = [...this.tree.files()].filter(([path]) => path.startsWith(pathPrefix));
    for (const [path, file] of random.shuffle(files)) {
      const where = file.rot(random);
      if (where === null) continue;
      this.hasRotted = true;
      return `${path}, ${where}`;
    }
    return null;
  }
}
