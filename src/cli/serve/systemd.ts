// Readiness for units of Type=notify. Node has no Unix datagram sockets, so systemd's own tool sends the
// message. With privileges it sends in the name of this process. Without them it sends in its own, which
// systemd takes only from a unit with NotifyAccess=all, and drops without an error otherwise.

import { execFile } from 'node:child_process';
import type { Logger } from '../../etcd/config/logger.ts';
import type { Environment } from '../terminal/context.ts';

const NOTIFY_MS_MAX = 10_000;

/** For the first line of the log: a server can't find out whether its message will be taken. */
export function systemdWarnings(env: Environment): string[] {
  if (!env['NOTIFY_SOCKET']) return [];
  return [
    'systemd is told of readiness through systemd-notify. If this unit stays "activating", add ' +
      'NotifyAccess=all to its [Service] section: systemctl edit UNIT',
  ];
}

export function notifyReady(env: Environment, logger: Logger): void {
  if (!env['NOTIFY_SOCKET']) return;
  execFile('systemd-notify', ['--ready'], { env, timeout: NOTIFY_MS_MAX }, error => {
    if (error === null) return;
    logger.error('could not tell systemd of readiness: set Type=exec in the unit', {
      error: error.message,
    });
  });
}
