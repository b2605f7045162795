// Finds out which C library this process runs on. A binary for the other one does not always fail to load: on
// Alpine with libc6-compat a glibc binary loads, and then crashes the process.

import { readFileSync } from 'node:fs';

/** Returns 'musl' or 'glibc', for Linux. */
export function cLibrary(maps = mappedFiles(), report = () => process.report.getReport()) {
  if (/\/(ld-musl-|libc\.musl-)/.test(maps)) return 'musl';
  if (/\/libc(\.so\.6|-2\.\d+\.so)/.test(maps)) return 'glibc';
  // The report is slow, so it is only the fallback.
  return report().header.glibcVersionRuntime ? 'glibc' : 'musl';
}

/** Keeps the binaries that are built for this C library, or that name none. */
export function builtFor(library, files) {
  const other = library === 'musl' ? '.glibc.' : '.musl.';
  return files.filter(file => !file.includes(other));
}

function mappedFiles() {
  try {
    return readFileSync('/proc/self/maps', 'latin1');
  } catch {
    return '';
  }
}
