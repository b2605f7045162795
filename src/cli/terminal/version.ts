// The folder of the installed package, and the versions of its runtime.

import { existsSync } from 'node:fs';

/** The nearest folder above this file with a package.json: the same from the source as from a bundle. */
export function packageRoot(): URL {
  let folder = new URL('.', import.meta.url);
  while (!existsSync(new URL('package.json', folder))) folder = new URL('..', folder);
  return folder;
}

export function runtimeLines(): string[] {
  return [`Node.js Version: ${process.version}`, `OS/Arch: ${process.platform}/${process.arch}`];
}
