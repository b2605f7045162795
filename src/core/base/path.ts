// File paths, by the rules of the operating system.

import { builtinModule } from './builtin.ts';

interface Paths {
  readonly sep: string;
  join(...parts: string[]): string;
  dirname(path: string): string;
  basename(path: string): string;
}

/** Path functions for the simulator in a browser, whose paths are absolute and normalized. */
export const PLAIN_PATHS: Paths = {
  sep: '/',
  join: (...parts) =>
    parts
      .join('/')
      .replace(/\/+/g, '/')
      .replace(/(?<=.)\/$/, ''),
  dirname: path => path.slice(0, Math.max(1, path.lastIndexOf('/'))),
  basename: path => path.slice(path.lastIndexOf('/') + 1),
};

export const { sep, join, dirname, basename }: Paths =
  builtinModule<Paths>('node:path') ?? PLAIN_PATHS;
