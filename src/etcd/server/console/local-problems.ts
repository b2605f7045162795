// The problems that a member detects itself, and reports to its peers in its status.

import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { NodeReport } from '../../../core/replica/replica.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import {
  certificateProblems,
  mebibytes,
  volumeProblems,
} from '../../../shared/health/resources.ts';
import { AlarmType } from '../../api/maintenance.ts';
import { alarmName } from '../access/alarm-table.ts';
import type { ServerConfig } from '../config/config.ts';
import { LEADER_LACKS_STATE } from '../member/leader-lacks-state.ts';
import type { Member } from '../member/member.ts';

const QUOTA_WARNING_SHARE = 0.85;
const CERTIFICATE_CHECK_MS = 60_000;

export class LocalProblems {
  readonly #member: Member;
  readonly #backupFailure: () => string | null;
  #certificates: readonly LocalProblem[] = [];
  #certificatesReadAt = Number.NEGATIVE_INFINITY;

  constructor(member: Member, backupFailure: () => string | null) {
    this.#member = member;
    this.#backupFailure = backupFailure;
  }

  list(report: NodeReport): LocalProblem[] {
    const { kv, barrier, storeCheck, id } = this.#member;
    if (kv.isClosed) return localProblem('MEMBER_STOPPED', report.error?.message ?? '');
    const { lacksState, role } = report.raft;
    const isCatchingUp = report.waitsFor === null && (lacksState || !barrier.isOpen);
    return [
      ...localProblem('NOT_JOINED', report.waitsFor),
      ...localProblem('MEMBER_LAGGING', isCatchingUp && 'It serves no requests yet.', 'degraded'),
      ...localProblem('WRITES_STALLED', lacksState && role === 'leader' && LEADER_LACKS_STATE.text),
      ...localProblem('DISK_STALLED', report.stalled ? '' : null),
      ...this.#spaceProblems(),
      ...localProblem('DATA_DIVERGED', storeCheck.alarms.get(id)?.text ?? null),
      ...localProblem('BACKUP_FAILING', this.#backupFailure()),
      ...this.#member.membership.problems,
      ...this.#member.membership.warnings,
      ...this.#certificateProblems(),
    ];
  }

  #spaceProblems(): LocalProblem[] {
    const { alarms, size, config, diskSpace } = this.#member;
    const used = size.get().inUseBytes;
    const quota = config.quotaBackendBytes;
    const usage = `It uses ${mebibytes(used)} of ${mebibytes(quota)}.`;
    const isNearlyFull = !alarms.isFull && used > QUOTA_WARNING_SHARE * quota;
    return [
      ...localProblem('DATABASE_FULL', alarms.isFull ? usage : null),
      ...localProblem('DATABASE_NEARLY_FULL', isNearlyFull ? usage : null),
      ...volumeProblems(diskSpace.volume),
    ];
  }

  #certificateProblems(): readonly LocalProblem[] {
    const { host } = this.#member;
    if (host.clock.now() - this.#certificatesReadAt >= CERTIFICATE_CHECK_MS) {
      this.#certificatesReadAt = host.clock.now();
      const files = certificateFilesOf(this.#member.config);
      this.#certificates = certificateProblems(host, files, host.clock.wall());
    }
    return this.#certificates;
  }
}

/** The alarms that an operator has raised. They are replicated, so they belong to no member's status. */
export function manualAlarms({ gate, kv }: Member): string[] {
  if (kv.isClosed) return [];
  const raised = gate.alarms.all.filter(({ isOwn, alarm }) => !isOwn && alarm !== AlarmType.NONE);
  return [...new Set(raised.map(({ alarm }) => alarmName(alarm)))];
}

function certificateFilesOf({ clientTls, memberProof }: ServerConfig): string[] {
  return [
    ...new Set([clientTls?.files?.certFile, memberProof.tls?.certFile].flatMap(f => f ?? [])),
  ];
}
