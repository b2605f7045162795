import type { LogFinding } from './log-file.ts';

/** Whether a log has told enough, and was read well enough, to judge all properties at each of its steps. */
export function isComplete(finding: LogFinding): boolean {
  const { failed, unread, unclear, lacking, unled, unshown, readTo, untold, unseen } = finding;
  const doubts = [failed, unread, unclear, lacking, unled, unshown, readTo];
  return doubts.every(doubt => doubt === null) && untold.length + unseen.length === 0;
}

/** Whether all properties hold in the whole log. */
export function isSound(finding: LogFinding): boolean {
  return finding.broken === null && finding.cause === null && isComplete(finding);
}
