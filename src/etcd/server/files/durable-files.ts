// File and directory operations that survive a power loss.

import type { Host } from '../../../core/base/host.ts';
import { dirname } from '../../../core/base/path.ts';

/** The content of `from` must be synced before. */
export function renameDurably(host: Host, from: string, to: string): void {
  host.files.renameSync(from, to);
  host.files.syncDirectorySync(dirname(to));
}

/** Replaces a file atomically, readable only by its owner. */
export function writeDurably(host: Host, file: string, text: string): void {
  host.files.writeFileSync(`${file}.new`, text, { mode: 0o600, flush: true });
  renameDurably(host, `${file}.new`, file);
}

/** Creates a directory and its missing parents, accessible only to the owner. */
export function makeDirectory(host: Host, path: string): void {
  const parent = dirname(host.files.resolve(path));
  if (host.files.existsSync(path) || parent === path) return;
  makeDirectory(host, parent);
  host.files.mkdirSync(path, 0o700);
  host.files.syncDirectorySync(parent);
}
