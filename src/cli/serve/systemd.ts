// Readiness notification for Type=notify units. Node has no Unix datagram sockets, so `systemd-notify` sends the
// message. With privileges it sends under this process's pid. Otherwise it uses its own pid, and systemd silently drops
// the message unless the unit has NotifyAccess=all.

import { execFile } from 'node:child_process';
import type { Logger } from '../../etcd/server/config/logger.ts';
import type { Environment } from '../terminal/context.ts';

const NOTIFY_MS_MAX = 10_000;

/** Returns a startup warning under systemd, because the server can't tell whether its notification is accepted. */
export function systemdWarnings(env: Environment): string[] {
  if (!env['NOTIFY_SOCKET']) return [];
  return [
    'readiness is reported through systemd-notify. If this unit stays "activating", add ' +
      'NotifyAccess=all to its [Service] section: systemctl edit UNIT',
  ];
}

export function notifyReady(env: Environment, logger: Logger): void {
  if (!env['NOTIFY_SOCKET']) return;
  execFile('systemd-notify', ['--ready'], { env, timeout: NOTIFY_MS_MAX }, error => {
    if (error === null) return;
    logger.error('could not notify systemd of readiness: set Type=exec in the unit', {
      error: error.message,
    });
  });
}
