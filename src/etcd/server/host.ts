// Everything that a server takes from its machine. system-host.ts is the real one, and the simulator has its own.

import type { StorageKind, TransportKind } from '../../core/replica/kinds.ts';
import type { MemberProof } from '../../core/replica/peer-options.ts';
import type { TlsLimits } from '../../core/tls/settings.ts';
import type { Calendar } from '../../shared/coordination/schedules/calendar.ts';
import type { DatabaseHost } from '../kv/lmdb/open.ts';
import type { BackupFile } from './backup/backup-dir.ts';
import type { Task } from './backup/scheduled/task.ts';
import type { LineageResult } from './backup/scheduled/verify.ts';
import type { ServerConfig } from './config/config.ts';
import type { Logger } from './config/logger.ts';
import type { MemberHost } from './member/host.ts';
import type { KnownPeers } from './startup/known-peers.ts';

export interface ServerHost extends MemberHost, DatabaseHost {
  /** The log and its snapshots in this directory. */
  storage(dir: string): StorageKind;
  readonly peers: PeerHost;
  readonly backups: BackupHost;
}

export interface PeerHost {
  /** Throws if the files of the credentials can't be used. */
  check(proof: MemberProof): void;
  /** For a process that only queries members. */
  queryLinks(proof: MemberProof, autoTls: TlsLimits | null): TransportKind;
  /** The data directory must be locked. Throws a ConfigError. */
  open(config: ServerConfig, logger: Logger): PeerCredentials;
}

export interface PeerCredentials {
  /** With --peer-auto-tls: the hash of this replica's certificate. */
  readonly key: string | undefined;
  links(known: KnownPeers): TransportKind;
}

/** The backup volume may hang, so none of these blocks the event loop. */
export interface BackupHost {
  verify(path: string, task: Task): Promise<void>;
  readLineages(paths: readonly string[], signal: AbortSignal): Promise<LineageResult[]>;
  runCommand(
    command: { readonly command: string; readonly timeoutMs: number },
    file: BackupFile,
    task: Task,
  ): Promise<void>;
  calendar(cron: string, timeZone: string): Calendar;
}
