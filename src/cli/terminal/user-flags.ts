// The authentication flags and environment variables of client commands, as in etcdctl.

import { shellWord } from '../../core/base/shell-word.ts';
import type { ClientAuth } from '../../etcd/client/rpc/auth-token.ts';
import type { Environment } from './context.ts';
import { option } from './flags.ts';
import { usageError } from './report.ts';

export interface UserFlags {
  readonly user?: string;
}

export const userFlags = {
  user: option(String, 'NAME[:PASSWORD]', 'Sign in [or KONTIKI_USER, with KONTIKI_PASSWORD]'),
} as const;

/** The user's credentials, from the flags and variables. Undefined when no user is named. Throws a CliError. */
export function authOf(flags: UserFlags, env: Environment): ClientAuth | undefined {
  const user = flags.user || env['KONTIKI_USER'] || env['ETCDCTL_USER'];
  if (!user) return undefined;
  const [username = '', password = env['KONTIKI_PASSWORD'] ?? env['ETCDCTL_PASSWORD']] =
    user.split(/:(.*)/s);
  if (password !== undefined) return { username, password };
  // ETCDCTL_USER may lack a password, because etcdctl prompts for it. That must not make this command fail.
  if (user === env['ETCDCTL_USER'] && !flags.user) return undefined;
  throw usageError(`The user ${username} needs a password.`, [
    'KONTIKI_PASSWORD=...     keeps the password out of the process list',
  ]);
}

/** Formats --user for suggested commands, without the password. */
export function formatUserFlag({ user }: UserFlags): string {
  return user ? ` --user ${shellWord(user.split(':')[0]!)}` : '';
}
