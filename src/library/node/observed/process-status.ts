// The facts about a node's process in the status that it reports to its peers.

import type { LocalProblem, ProcessStatus } from '../../../core/base/member-status.ts';
import type { NodeReport } from '../../../core/replica/replica.ts';
import { localProblem } from '../../../shared/health/problems.ts';

export function processStatusOf(
  report: NodeReport,
  hasDisk: boolean,
  ofResources: readonly LocalProblem[] = [],
): Partial<ProcessStatus> {
  const checkpointTime = report.checkpoints?.lastCheckpointTime ?? 0;
  return {
    diskBytes: hasDisk ? report.logBytes : null,
    lastBackupAt: checkpointTime === 0 ? null : Math.round(1000 * checkpointTime),
    problems: [...problemsOf(report), ...ofResources],
  };
}

function problemsOf({
  state,
  error,
  waitsFor,
  isStandby,
  stalled,
  problems = [],
}: NodeReport): LocalProblem[] {
  if (state === 'stopped' || state === 'failed')
    return [{ name: 'MEMBER_STOPPED', detail: error?.message ?? 'The node was closed.' }];
  return [
    ...localProblem('NOT_JOINED', waitsFor, isStandby && 'none'),
    ...(stalled ? [{ name: 'DISK_STALLED', detail: '' }] : []),
    ...problems,
  ];
}
