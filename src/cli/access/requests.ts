// Code shared by `kontiki user` and `kontiki role`.

import { shellWord } from '../../core/base/shell-word.ts';
import { prefixRange } from '../../etcd/client/operations.ts';
import type { CallSettings } from '../../etcd/client/rpc/caller.ts';
import { argument } from '../terminal/flags.ts';
import { asLines } from '../terminal/result.ts';
import { request, type Session } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import type { Role } from './permissions.ts';

/** The user that authentication needs, and the role that has all permissions. */
export const ROOT = 'root';

export const userArgument = argument(parseName, 'USER', 'Name of the user');
export const roleArgument = argument(parseName, 'ROLE', 'Name of the role');

function parseName(text: string): string {
  if (text === '') throw new Error('the name is empty');
  return text;
}

/** Changes the user or role `name`. A repeated change has no further effect. */
export function change(
  session: Session,
  kind: 'user' | 'role',
  name: string,
  call: (settings: CallSettings) => Promise<void>,
): Promise<void> {
  const check = `kontiki ${kind} get${session.endpointsFlag} -- ${shellWord(name)}`;
  return request(session, { kind: 'write', check, isIdempotent: true }, call);
}

export async function fetchRole(session: Session, name: string): Promise<Role> {
  // This role works without having been added, and its stored permissions do not limit it.
  if (name === ROOT) return { name, grants: [{ access: 'readwrite', ...prefixRange('') }] };
  const grants = await request(session, { kind: 'read' }, settings =>
    session.client.roles.grants(name, settings),
  );
  return { name, grants };
}

/** Formats a list of names, one on each line. `none` is shown on a terminal in place of an empty list. */
export function formatNames(
  names: readonly string[],
  none: string,
): { plain: string; table: string } {
  const plain = asLines(names.map(printable));
  return { plain, table: plain || `${none}\n` };
}
