// The file `compaction` in a member's directory: the state of its CompactionSchedule, which lets periodic compaction count
// time across restarts. It is only a hint. If it is missing, damaged or newer, the retention period starts again, and
// more history is kept.

import { hexOf, textOf } from '../../../core/base/bytes.ts';
import { createHash } from '../../../core/base/hashes.ts';
import type { Host } from '../../../core/base/host.ts';

export interface RevisionSample {
  readonly atMs: number;
  readonly revision: number;
}

/** The revision samples of automatic compaction. Times are milliseconds since 1970. */
export interface CompactionHistory {
  /** The start of the current period between two compactions. */
  readonly sinceMs: number;
  readonly samples: readonly RevisionSample[];
}

const VERSION = 1;

/**
 * Encodes the compaction history as JSON with a checksum.
 * @param cluster The revisions of another cluster, such as the one before a recovery, mean nothing in this one.
 */
export function encodeHistory(cluster: number, { sinceMs, samples }: CompactionHistory): string {
  const pairs = samples.map(({ atMs, revision }) => [Math.ceil(atMs), revision]);
  const content = { version: VERSION, cluster, since: Math.ceil(sinceMs), samples: pairs };
  return JSON.stringify({ ...content, checksum: checksumOf(content) });
}

export function decodeHistory(cluster: number, text: string): CompactionHistory | null {
  try {
    const { checksum, ...content } = JSON.parse(text);
    const isUsable = content.version === VERSION && content.cluster === cluster;
    if (!isUsable || checksum !== checksumOf(content)) return null;
    const samples = (content.samples as [number, number][]).map(([atMs, revision]) => ({
      atMs,
      revision,
    }));
    return { sinceMs: content.since, samples };
  } catch {
    return null;
  }
}

function checksumOf(content: object): string {
  return hexOf(createHash('sha256').update(JSON.stringify(content)).digest()).slice(0, 16);
}

export function readHistory(
  { files }: Host,
  file: string,
  cluster: number,
): CompactionHistory | null {
  try {
    return decodeHistory(cluster, textOf(files.readFileSync(file)));
  } catch {
    return null;
  }
}

export async function writeHistory(
  { files }: Host,
  file: string,
  cluster: number,
  history: CompactionHistory,
): Promise<void> {
  await files.writeFile(`${file}.new`, encodeHistory(cluster, history), {
    mode: 0o600,
    flush: true,
  });
  await files.rename(`${file}.new`, file);
}
