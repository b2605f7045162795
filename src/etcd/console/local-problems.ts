// The problems that a member detects itself, and reports to its peers in its status.

import { AlarmType } from '../../api/maintenance.ts';
import type { LocalProblem } from '../../base/member-status.ts';
import type { ProblemName } from '../../console/api.ts';
import type { NodeReport } from '../../replica/replica.ts';
import { alarmName } from '../access/alarm-table.ts';
import type { ServerConfig } from '../config/config.ts';
import type { MemberHost } from '../member/host.ts';
import type { Member } from '../member/member.ts';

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
    if (kv.isClosed) return problem('MEMBER_STOPPED', report.error?.message ?? '');
    const isCatchingUp = report.waitsFor === null && !barrier.isOpen;
    return [
      ...problem('NOT_JOINED', report.waitsFor),
      ...problem('MEMBER_LAGGING', isCatchingUp ? 'It serves no requests yet.' : null),
      ...problem('DISK_STALLED', report.stalled ? '' : null),
      ...this.#spaceProblems(),
      ...problem('DATA_DIVERGED', storeCheck.alarms.get(id)?.text ?? null),
      ...problem('BACKUP_FAILING', this.#backupFailure()),
      ...this.#member.membership.alarms.flatMap(({ code, text }) =>
        problem(code === 'lineageUnrecorded' ? 'BACKUP_FAILING' : 'TWO_CLUSTERS', text),
      ),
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
      ...problem('DATABASE_FULL', alarms.isFull ? usage : null),
      ...problem('DATABASE_NEARLY_FULL', isNearlyFull ? usage : null),
      ...problem('DISK_NEARLY_FULL', isVolumeLow ? `${mebibytes(freeBytes)} are free.` : null),
    ];
  }

  #certificateProblems(): readonly LocalProblem[] {
    const { host } = this.#member;
    if (host.clock.now() - this.#certificatesReadAt >= CERTIFICATE_CHECK_MS) {
      this.#certificatesReadAt = host.clock.now();
      const details = certificateFilesOf(this.#member.config).flatMap(file =>
        expiryOf(host, file, host.clock.wall()),
      );
      this.#certificates = problem('CERTIFICATE_EXPIRING', details.join(' ') || null);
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

/** @param detail Null if the member does not have the problem. */
function problem(name: ProblemName, detail: string | null): LocalProblem[] {
  return detail === null ? [] : [{ name, detail }];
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
