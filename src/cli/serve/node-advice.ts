// Explains why a server failed to start or had to stop, and what its operator can do. A node stops after a failed
// write, because it must not continue with state that its disk may not have.

import { causesOf, type ErrorCode, type KontikiError } from '../../base/errors.ts';
import { OutvotedError } from '../../etcd/corruption/quarantine.ts';
import {
  diskProblemOf,
  isRemoval,
  LostLogError,
  MixedHistoriesError,
  NotRepairedError,
} from '../../replica/driver/errors.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import type { Detail, Report } from '../terminal/report.ts';

const RESTART = 'then start the server again: it catches up from the others';

const SALVAGE = [
  'if not, this may be the last copy: `kontiki recover --data-dir DIR` says what can be salvaged and what is lost',
  'where no command can be run beside the server, --recover-from NAME logs the same',
];

/** The two ways out of damaged data, as in docs/operate/recovery.md. */
const REPAIR_OR_SALVAGE = [
  'if a majority of the other members is healthy: start this server again with --auto-repair, and it copies their data',
  ...SALVAGE,
];

const AFTER_FAILED_REPAIR = [
  'if a majority of the other members has intact data: start them, and then start this server again',
  ...SALVAGE,
];

const NEXT: Partial<Record<ErrorCode, readonly string[]>> = {
  STORAGE_FULL: [
    'free space on the disk of --data-dir. If the other members are healthy, delete its folders member/damaged-N',
    RESTART,
    'if its own data fills the disk, start it as it is: it uses its reserve. Then delete keys, compact and defragment',
  ],
  STORAGE_FAILED: [
    'look for disk errors in the system log, replace the disk if there are any',
    RESTART,
  ],
  STORAGE_CORRUPT: [
    'if it was copied or restored while its server ran: copy it again from a server that is stopped',
    'otherwise check the disk',
    ...REPAIR_OR_SALVAGE,
  ],
  STORAGE_DENIED: [
    'make the user that the server runs as the owner of --data-dir and its contents (chown -R)',
    'check whether the file system is mounted read-only',
  ],
  STORAGE_LOCKED: ['stop the other server that uses this --data-dir, or give each its own'],
  STORAGE_MISMATCH: [
    'this --data-dir belongs to another member or cluster: check --data-dir, --name,',
    '--initial-cluster and --initial-cluster-token',
    'if its log is lost and no other member has the data: `kontiki recover --data-dir DIR` says what can be salvaged',
  ],
  STORAGE_LOST: [
    'find out whether an old copy of the data directory was put back',
    'if not, replace the disk or its controller: it acknowledges writes and then loses them',
    ...REPAIR_OR_SALVAGE,
  ],
  TWO_LEADERS: [
    'find the member that voted twice: was an old copy of its --data-dir put back, or its disk lost?',
    'remove that member, and add it again with an empty --data-dir',
    'then start this server again',
  ],
  HISTORY_DIVERGED: [
    'copy the --data-dir of this member and of the leader: each may have writes that the other lacks',
    'choose one of the two ways above; docs/operate/divergence.md has the steps',
  ],
  STORAGE_VERSION: ['start the version of Kontiki that wrote this --data-dir, or a newer one'],
  TRANSPORT_FAILED: [
    'check --listen-peer-urls: is the port free, and does the address belong to this machine?',
  ],
  MACHINE_FAILED: ['this is a bug: please report it with the log lines above'],
  INTERNAL: ['this is a bug: please report it with the log lines above'],
};

/** Advice for ENOENT. A failing disk reports I/O errors, so a missing file means that something deleted it. */
const MISSING_FILE_ADVICE = [
  'find out what removes files of --data-dir while the server runs: another start with the same path?',
  ...REPAIR_OR_SALVAGE,
];

const AFTER_DAMAGED_READ = [
  'check the disk',
  'then start the server again without changing anything: it rebuilds the database from the other members or its own',
  'log, or says what else to do',
];

/** For a server that has run. The next start replaces a database in which a read has found damage. */
export function stopReport(error: KontikiError): Report {
  const isDamaged = causesOf(error).some(cause => diskProblemOf(cause) === 'damaged');
  const next = isDamaged ? AFTER_DAMAGED_READ : adviceFor(error);
  return reportOf('The server has failed.', error, next);
}

export function nodeFailureReport(what: string, error: KontikiError): Report {
  return reportOf(what, error, adviceFor(error));
}

function reportOf(what: string, error: KontikiError, next: readonly string[] | undefined): Report {
  const details: Detail[] = [['why', [error.message]]];
  if (next !== undefined) details.push(['next', next]);
  return { headline: what, details, exitCode: ExitCode.FAILED };
}

function adviceFor(error: KontikiError): readonly string[] | undefined {
  // The error already explains how a removed or outvoted member rejoins.
  if (isRemoval(error) || error instanceof OutvotedError) return undefined;
  const causes = causesOf(error);
  if (causes.some(cause => cause instanceof MixedHistoriesError))
    return ['the state is the folder member/db in --data-dir'];
  if (error instanceof NotRepairedError) return AFTER_FAILED_REPAIR;
  if (causes.some(cause => cause instanceof LostLogError)) return REPAIR_OR_SALVAGE;
  const isMissing = causes.some(cause => 'code' in cause && cause.code === 'ENOENT');
  return error.code === 'STORAGE_FAILED' && isMissing ? MISSING_FILE_ADVICE : NEXT[error.code];
}
