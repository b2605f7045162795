import type { LogFinding } from './log-file.ts';

/** Whether a log has told enough, and was read well enough, to say that all properties hold. */
export function isSound(finding: LogFinding): boolean {
  const { broken, cause, failed, unread, lacking, unled, unshown, readTo, untold, unseen } =
    finding;
  const doubts = [broken, cause, failed, unread, lacking, unled, unshown, readTo];
  return doubts.every(doubt => doubt === null) && untold.length + unseen.length === 0;
}
