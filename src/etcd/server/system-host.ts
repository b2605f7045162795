// The real machine of a server.

import { fileStamp } from '../../core/base/system-file-stamp.ts';
import { fileStorage } from '../../core/replica/system-storage.ts';
import { systemCalendar } from '../../shared/coordination/system-calendar.ts';
import { systemDatabaseHost } from '../kv/lmdb/system-host.ts';
import { runBackupCommand } from './backup/scheduled/system-command.ts';
import { readLineages, verifyBackup } from './backup/scheduled/system-verify.ts';
import { systemMemberHost } from './member/system-host.ts';
import type { ServerHost } from './startup/host.ts';
import { systemPeers } from './startup/system-peers.ts';

export const systemServerHost: ServerHost = {
  ...systemDatabaseHost,
  ...systemMemberHost,
  storage: fileStorage,
  peers: systemPeers,
  backups: {
    verify: verifyBackup,
    stamp: fileStamp,
    readLineages,
    runCommand: runBackupCommand,
    calendar: systemCalendar,
  },
};
