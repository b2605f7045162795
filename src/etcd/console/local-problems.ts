// The problems that a member detects itself, and reports to its peers in its status.

import { AlarmType } from '../../api/maintenance.ts';
import type { LocalProblem } from '../../base/member-status.ts';
import { localProblem } from '../../health/problems.ts';
import type { NodeReport } from '../../replica/replica.ts';
import { alarmName } from '../access/alarm-table.ts';
import type { ServerConfig } from '../config/config.ts';
import type { MemberHost } from '../member/host.ts';
import type { Member } from '../member/member.ts';
import { LEADER_LACKS_STATE } from '../startup/publisher.ts';

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;
const QUOTA_WARNING_SHARE = 0.85;
/** A volume is nearly full if it has less free space than both of these. */
const VOLUME_WARNING = { share: 0.1, bytes: 1024 * MIB };
/** A certificate is about to expire if less time than both of these is left; short-lived ones are renewed late. */
const EXPIRY_WARNING = { shareOfLife: 0.1, ms: 14 * DAY_MS };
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
    const [used, quota] = [size.get().inUseBytes, config.quotaBackendBytes];
    const { freeBytes, totalBytes } = diskSpace.volume;
    const usage = `It uses ${mebibytes(used)} of ${mebibytes(quota)}.`;
    const isVolumeLow =
      freeBytes < Math.min(VOLUME_WARNING.bytes, VOLUME_WARNING.share * totalBytes);
    const isNearlyFull = !alarms.isFull && used > QUOTA_WARNING_SHARE * quota;
    return [
      ...localProblem('DATABASE_FULL', alarms.isFull ? usage : null),
      ...localProblem('DATABASE_NEARLY_FULL', isNearlyFull ? usage : null),
      ...localProblem('DISK_NEARLY_FULL', isVolumeLow ? `${mebibytes(freeBytes)} are free.` : null),
    ];
  }

  #certificateProblems(): readonly LocalProblem[] {
    const { host } = this.#member;
    if (host.clock.now() - this.#certificatesReadAt >= CERTIFICATE_CHECK_MS) {
      this.#certificatesReadAt = host.clock.now();
      const details = certificateFilesOf(this.#member.config).flatMap(file =>
        expiryOf(host, file, host.clock.wall()),
      );
      this.#certificates = localProblem('CERTIFICATE_EXPIRING', details.join(' ') || null);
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

function mebibytes(bytes: number): string {
  return `${(bytes / MIB).toFixed(1)} MiB`;
}

function certificateFilesOf({ clientTls, memberProof }: ServerConfig): string[] {
  return [
    ...new Set([clientTls?.files?.certFile, memberProof.tls?.certFile].flatMap(f => f ?? [])),
  ];
}

export function expiryOf(host: MemberHost, file: string, now: number): string[] {
  const validity = host.certificateValidity(file);
  // The TLS layer logs a file that it cannot read, and keeps the certificate that it has.
  if (validity === null) return [];
  const { from, to } = validity;
  const warningMs = Math.min(EXPIRY_WARNING.ms, EXPIRY_WARNING.shareOfLife * (to - from));
  return to - now < warningMs ? [`${file} is valid until ${new Date(to).toISOString()}.`] : [];
}
