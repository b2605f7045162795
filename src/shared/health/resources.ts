// The warnings of a volume that fills up and of a certificate that runs out, for the server and the library.

import type { Volume } from '../../core/base/files.ts';
import type { LocalProblem } from '../../core/base/member-status.ts';
import { localProblem } from './problems.ts';

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;
/** A volume is nearly full if it has less free space than both of these. */
const VOLUME_WARNING = { share: 0.1, bytes: 1024 * MIB };
/** A certificate is about to expire if less time than both of these is left; short-lived ones are renewed late. */
const EXPIRY_WARNING = { shareOfLife: 0.1, ms: 14 * DAY_MS };

export interface CertificateReader {
  /** Null if the file can't be read. */
  certificateValidity(file: string): { readonly from: number; readonly to: number } | null;
}

export function mebibytes(bytes: number): string {
  return `${(bytes / MIB).toFixed(1)} MiB`;
}

export function volumeProblems({ freeBytes, totalBytes }: Volume): LocalProblem[] {
  const isLow = freeBytes < Math.min(VOLUME_WARNING.bytes, VOLUME_WARNING.share * totalBytes);
  return localProblem('DISK_NEARLY_FULL', isLow ? `${mebibytes(freeBytes)} are free.` : null);
}

export function certificateProblems(
  reader: CertificateReader,
  files: readonly string[],
  now: number,
): LocalProblem[] {
  const details = files.flatMap(file => {
    const validity = reader.certificateValidity(file);
    // The TLS layer logs a file that it cannot read, and keeps the certificate that it has.
    if (validity === null) return [];
    const { from, to } = validity;
    const warningMs = Math.min(EXPIRY_WARNING.ms, EXPIRY_WARNING.shareOfLife * (to - from));
    return to - now < warningMs ? [`${file} is valid until ${new Date(to).toISOString()}.`] : [];
  });
  return localProblem('CERTIFICATE_EXPIRING', details.join(' ') || null);
}
