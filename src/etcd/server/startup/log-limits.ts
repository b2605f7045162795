// The byte limits of the log. On a volume of less than 1 GiB they shrink with the volume, so that the log takes about a
// sixth of it at most.

import type { Host } from '../../../core/base/host.ts';
import { join } from '../../../core/base/path.ts';

const MIB = 1024 * 1024;
const SEGMENT_SHARE = 1 / 64;
const SEGMENT_MIB_MAX = 16;
const SEGMENTS_PER_COMPACTION = 4;

export interface LogLimits {
  readonly segmentBytes: number;
  /** The log is compacted after this many new bytes, and keeps as many for slow followers. */
  readonly compactionBytes: number;
}

export function logLimits(host: Host, memberDirectory: string): LogLimits {
  const { totalBytes } = host.files.volumeOf(join(memberDirectory, 'log'));
  const share = Math.floor((totalBytes * SEGMENT_SHARE) / MIB);
  const segmentBytes = MIB * Math.max(1, Math.min(SEGMENT_MIB_MAX, share));
  return { segmentBytes, compactionBytes: SEGMENTS_PER_COMPACTION * segmentBytes };
}
