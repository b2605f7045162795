import type { LogIndex } from '../../../core/engine/raft/types.ts';
import { TOKEN_MARGIN } from '../../../core/members/token-margin.ts';
import type { BackupHeader } from './format.ts';

/**
 * The first log index of the restored cluster, and so the floor of its fencing tokens. Microseconds of the wall clock
 * exceed the tokens that the old cluster gave out after the backup, because no cluster commits a million entries a second.
 */
export function firstIndex(
  { token, time }: Pick<BackupHeader, 'token' | 'time'>,
  wall: number,
): LogIndex {
  return Math.max(Math.floor(Math.max(wall, time) * 1000), token + TOKEN_MARGIN);
}
