// Passes the application's output on to the launcher's own streams, and keeps its last lines.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { waitAtMost } from '../../../core/base/clock.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { hasLinuxCalls, makePipe } from '../system/linux.ts';
import { LastLines } from './last-lines.ts';

/** A process that has escaped the kill may keep a pipe open. */
const DRAIN_MS = 200;
const MKFIFO_MS = 5000;

export class Output {
  /** Without pipes, the command gets the launcher's own streams, and no lines are kept. */
  readonly #writing: readonly number[] | undefined;
  readonly #last = new LastLines();
  readonly #readers: readonly Socket[];
  #isDraining = false;

  /** @param folder Has the pipes' names for a moment. */
  constructor(folder: string, targets: readonly Writable[] = [process.stdout, process.stderr]) {
    const pipes = openPipes(folder);
    this.#writing = pipes?.map(({ writing }) => writing);
    this.#readers = (pipes ?? []).map(({ reading }, i) => this.#forward(reading, targets[i]!));
  }

  get lines(): string[] {
    return this.#last.lines;
  }

  /** Call it once. `start` gets the descriptors for the command's standard output and error. */
  handTo<T>(start: (descriptors: readonly number[]) => T): T {
    try {
      return start(this.#writing ?? [1, 2]);
    } finally {
      for (const descriptor of this.#writing ?? []) fs.closeSync(descriptor);
    }
  }

  /** Reads what the ended processes have left in the pipes. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    const ends = this.#readers.map(reader => finished(reader.resume()));
    await waitAtMost(systemClock, DRAIN_MS, Promise.allSettled(ends));
    this.#isDraining = false;
  }

  #forward(fd: number, target: Writable): Socket {
    const reader = new Socket({ fd, readable: true, writable: false });
    const add = this.#last.stream();
    reader.on('error', () => {}).unref();
    return reader.on('data', (bytes: Buffer) => {
      add(bytes);
      // A slow reader of the log holds the application up, as it would without the launcher. A closed one gets nothing.
      const hasRoom = target.write(bytes, () => reader.resume());
      if (!hasRoom && !this.#isDraining) reader.pause();
    });
  }
}

/**
 * Node would give the command sockets, and a program can't open those again as /dev/stdout. Returns null if the machine
 * or the folder can't have pipes.
 */
function openPipes(folder: string): { reading: number; writing: number }[] | null {
  const paths = ['stdout', 'stderr'].map(name => join(folder, `${name}-${process.pid}.pipe`));
  const remove = (): void => {
    for (const path of paths) fs.rmSync(path, { force: true });
  };
  const opened: number[] = [];
  const open = (path: string, flags: number): number =>
    opened[opened.push(fs.openSync(path, flags)) - 1]!;
  try {
    remove();
    if (hasLinuxCalls()) for (const path of paths) makePipe(path);
    else
      execFileSync('mkfifo', ['-m', '600', '--', ...paths], {
        stdio: 'ignore',
        timeout: MKFIFO_MS,
      });
    const { O_RDONLY, O_NONBLOCK, O_WRONLY } = fs.constants;
    const pipes = paths.map(path => ({
      reading: open(path, O_RDONLY | O_NONBLOCK),
      writing: open(path, O_WRONLY),
    }));
    remove();
    // They have no name any more. An application that changes its user may still have to open them again.
    for (const { writing } of pipes) fs.fchmodSync(writing, 0o622);
    return pipes;
  } catch {
    for (const descriptor of opened) fs.closeSync(descriptor);
    return null;
  }
}
