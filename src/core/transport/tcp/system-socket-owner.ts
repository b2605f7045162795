// Finds the user at the other end of a loopback connection, in Linux's table of sockets.

import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';

/**
 * The user who owns the other end of a local connection, compared with this process's. `gone`: the other end is closed
 * already. `unknown`: the system has no such table.
 */
export type Owner = 'same' | 'other' | 'gone' | 'unknown';

/** The local port, the remote port, the state, the user and the inode. */
const ROW = /^ *\d+: \w+:(\w+) \w+:(\w+) (\w+) \S+ \S+ \S+ +(\d+) +\d+ +(\d+)/gm;
const LISTENING = '0A';

/**
 * Looks up who owns the other end of a local connection.
 * @param side That of this process. A connection that is not accepted yet has no owner, so a dialer asks for the listener's.
 */
export async function ownerOf(socket: Socket, side: 'dialed' | 'accepted'): Promise<Owner> {
  const { localPort, remotePort } = socket;
  const tables = await Promise.all(
    ['tcp', 'tcp6'].map(name => readFile(`/proc/self/net/${name}`, 'latin1').catch(() => '')),
  );
  const rows = [...tables.join('').matchAll(ROW)];
  if (rows.length === 0) return 'unknown';
  const theirs = rows.filter(
    ([, from, to, state]) =>
      Number(`0x${from}`) === remotePort &&
      (side === 'dialed' ? state === LISTENING : Number(`0x${to}`) === localPort),
  );
  // A socket that its process has closed has no inode, and shows as root's.
  if (theirs.length === 0 || theirs.some(row => row[5] === '0')) return 'gone';
  return theirs.every(row => Number(row[4]) === process.geteuid?.()) ? 'same' : 'other';
}
