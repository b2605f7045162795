// The optional programs and rights that tests need. Without one, its tests are skipped, and the run's last line names
// it (run-summary.ts). CI and the proof set KONTIKI_NO_SKIPS=1, which makes that a failure.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** The prefix of the log line by which a test's process reports a missing requirement to the reporter. */
export const MISSING = 'missing requirement: ';

/**
 * The only files in which CI may skip a test, because its machine may lack something that no package gives. The proof
 * runs them too, and skips nothing.
 */
export const MACHINE_NEEDS: Readonly<Record<string, string>> = {
  'src/core/engine/storage/system/direct-io.test.ts': 'ext4 or XFS',
  'src/core/tls/private-secret.test.ts': 'root',
  'src/core/transport/tcp/transport.test.ts': 'IPv6',
  'src/etcd/server/network/listen.test.ts': 'IPv6',
  'test/core/conformance/private-secret.long.test.ts': 'root',
  'test/library/run/folder/cuts.long.test.ts': 'the right to mount, and a disk for temporary files',
  'test/library/run/folder/epochs.waiting.test.ts': 'a disk for temporary files',
  'test/library/run/ports.waiting.test.ts': 'network namespaces',
  'test/library/run/process-group.long.test.ts': 'process namespaces',
  'test/platforms/runtime/bare-root.long.test.ts': 'process namespaces',
};

export const FORBIDS_SKIPS = process.env['KONTIKI_NO_SKIPS'] === '1';

/** Returns `isMet`, or throws if it is false and skips are not allowed. */
export function requirement(name: string, isMet: boolean): boolean {
  if (isMet) return true;
  if (FORBIDS_SKIPS)
    throw new Error(`${name} is missing, and KONTIKI_NO_SKIPS=1 forbids skipping its tests`);
  console.warn(`${MISSING}${name}`);
  return false;
}

export function hasProgram(name: string): boolean {
  return requirement(name, findProgram(name) !== undefined);
}

/** The path of the first of these programs in PATH. */
export function findProgram(...names: readonly string[]): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.flatMap(folder => names.map(name => join(folder, name))).find(existsSync);
}
