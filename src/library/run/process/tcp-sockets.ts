// The TCP sockets of all processes in this network namespace, as Linux shows them.

import * as fs from 'node:fs';
import { SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { hasCode } from '../../../core/base/files.ts';
import { textOf } from './process-list.ts';

export interface TcpSocket {
  /** As in openedBy(). */
  readonly name: string;
  readonly port: number;
  readonly peerPort: number;
  readonly unsentBytes: number;
  readonly unreadBytes: number;
}

export interface Listener extends Pick<TcpSocket, 'name' | 'port'> {
  readonly host: string;
  /** The user who has created the socket. */
  readonly uid: number;
}

const TABLES = ['net/tcp', 'net/tcp6'];
const LISTENING_LINE = /^ *\d+: \S+ \S+ 0A .*$/gm;

/** The TCP sockets of this network namespace. Empty if the system does not show them. */
export function tcpSockets(): TcpSocket[] {
  return TABLES.flatMap(table => textOf(process.pid, table).split('\n').slice(1, -1)).map(line =>
    socketOf(columnsOf(line)),
  );
}

/**
 * The listening TCP sockets of this network namespace. Rejects if the system does not show them. It does not block, because
 * a busy machine has long tables.
 */
export async function listeners(): Promise<Listener[]> {
  const read = (table: string): Promise<string> =>
    fs.promises.readFile(`/proc/self/${table}`, 'latin1').catch(error => {
      // A kernel without IPv6 lacks that table.
      if (table.endsWith('6') && hasCode(error, 'ENOENT')) return '';
      throw error;
    });
  const lines = (await Promise.all(TABLES.map(read))).join('').match(LISTENING_LINE) ?? [];
  return lines.map(columnsOf).map(columns => {
    const { name, port } = socketOf(columns);
    return { name, port, host: hostOf(columns[1]!.split(':')[0]!), uid: Number(columns[7]) };
  });
}

function columnsOf(line: string): string[] {
  return line.trim().split(/\s+/);
}

function socketOf([, own = '', peer = '', , queues = '', , , , , inode]: string[]): TcpSocket {
  const hexAt = (pair: string, i: number): number => Number.parseInt(pair.split(':')[i]!, 16);
  return {
    name: `socket:[${inode}]`,
    port: hexAt(own, 1),
    peerPort: hexAt(peer, 1),
    unsentBytes: hexAt(queues, 0),
    unreadBytes: hexAt(queues, 1),
  };
}

/** The table has words of 32 bits in the machine's byte order. An IPv4 address within IPv6 is returned as IPv4. */
function hostOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const address = bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}
