// Takes the place of the loader of lmdb's binaries in the built package, and becomes part of it. lmdb's own
// one belongs to a package that runs a script when it is installed, which many refuse. The binaries themselves
// come as optional dependencies, one for each platform, without any script.
//
// Kontiki writes lmdb's own format of transactions in memory (docs/adr/0011). A binary of another version may
// read it differently, and harm the memory of the process, so it is refused by its version before it is loaded.

import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { builtFor, cLibrary } from './c-library.mjs';

const require = createRequire(import.meta.url);

/** Loads the newest binary that this process can use: one for its version of Node, or for any. */
export default function loadBinary() {
  const name = `@lmdb/lmdb-${process.platform}-${process.arch}`;
  const directory = directoryOf(name);
  checkVersion(name, directory);
  const mine = [`.abi${process.versions.modules}.`, '.napi.'];
  const all = readdirSync(directory).filter(file => file.endsWith('.node'));
  const files = process.platform === 'linux' ? builtFor(cLibrary(), all) : all;
  const fitting = mine.flatMap(kind => files.filter(file => file.includes(kind)));
  const reasons = [];
  for (const file of fitting) {
    try {
      return require(join(directory, file));
    } catch (error) {
      reasons.push(error.message.split('\n')[0]);
    }
  }
  throw unsupported(
    "The server's database does not load on this machine. On Linux it needs glibc 2.34 or newer (Debian 12, " +
      `Ubuntu 22.04, RHEL 9) or musl (Alpine): run the server on such a system, or in a container.\n${reasons.join('\n')}`,
  );
}

/** The command line prints an error of this code without a stack. The library does without the binary. */
function unsupported(text, cause) {
  return Object.assign(new Error(text, { cause }), { code: 'UNSUPPORTED_PLATFORM' });
}

function directoryOf(name) {
  try {
    return dirname(require.resolve(name));
  } catch (cause) {
    throw unsupported(
      `Data on a disk needs ${name}, which is not installed: ${installing(name)}`,
      cause,
    );
  }
}

function checkVersion(name, directory) {
  const { version } = require(join(directory, 'package.json'));
  if (version === LMDB_VERSION) return;
  const text = `Data on a disk needs ${name} ${LMDB_VERSION}, and no other version; ${version} is installed`;
  throw unsupported(`${text}: ${installing(name)}`);
}

function installing(name) {
  return `npm install ${name}@${LMDB_VERSION}`;
}
