// Counts the launcher's calls to the file system below one folder, and lets one of them fail, or all from one on.

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const CALLS =
  `chmod chown fdatasync fstat fsync ftruncate futimes link lstat mkdir open read readdir readlink rename rm rmdir stat
  statfs symlink unlink utimes write writeFile`.split(/\s+/);

type Call = (...args: unknown[]) => unknown;

export interface Fault {
  /** From 1 on. */
  readonly call: number;
  /** After a kill, no further call has any effect. */
  readonly kind: 'kill' | 'error';
}

export class FailingCalls implements Disposable {
  count = 0;
  /** The call that has failed first. */
  failed: string | null = null;
  readonly #originals = new Map<string, unknown>();
  readonly #descriptors = new Set<unknown>();
  #isPaused = false;

  /** Each path that begins with `root` counts, so also one in the launcher's own folder. */
  constructor(root: string, fault: Fault | null) {
    const isBelow = (first: unknown) =>
      typeof first === 'number' ? this.#descriptors.has(first) : `${first}`.startsWith(root);
    for (const name of CALLS)
      this.#replace(`${name}Sync`, (original, args) => {
        if (this.#isPaused || !isBelow(args[0])) return original(...args);
        this.count += 1;
        if (this.count === fault?.call || (fault?.kind === 'kill' && this.failed !== null)) {
          this.failed ??= `${name} ${args[0]}`;
          throw Object.assign(new Error(`EIO: ${name}`), { code: 'EIO', syscall: name });
        }
        const result = this.unseen(() => original(...args));
        if (name === 'open') this.#descriptors.add(result);
        return result;
      });
    this.#replace('closeSync', (original, [file]) => {
      this.#descriptors.delete(file);
      return original(file);
    });
    syncBuiltinESMExports();
  }

  /** For the calls of the application and of the test. */
  unseen<T>(work: () => T): T {
    const before = this.#isPaused;
    this.#isPaused = true;
    try {
      return work();
    } finally {
      this.#isPaused = before;
    }
  }

  [Symbol.dispose](): void {
    Object.assign(fs, Object.fromEntries(this.#originals));
    syncBuiltinESMExports();
  }

  #replace(name: string, call: (original: Call, args: unknown[]) => unknown): void {
    const calls = fs as unknown as Record<string, Call>;
    const original = calls[name]!;
    this.#originals.set(name, original);
    calls[name] = (...args) => call(original, args);
  }
}
