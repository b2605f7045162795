// Parses the `peers` of joinCluster() into a source of instances.

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { isAbsolute, resolve } from 'node:path';
import { invalid, mayHavePassword, wrongValue } from '../../../core/base/check-options.ts';
import { dnsInstances } from '../../../core/replica/system-dns.ts';
import {
  formatAddress,
  hostOf,
  isLoopback,
  parseAddress,
} from '../../../core/transport/address.ts';
import type { InstanceSource } from '../../instances/base/options.ts';
import {
  type Environment,
  LOCAL_SOURCES,
  PeerDirectory,
} from '../../instances/open/system-local-instances.ts';

export interface Peers {
  readonly instances: InstanceSource | readonly string[];
  /** `directory` and `loopback` stay on this machine. */
  readonly kind: 'directory' | 'loopback' | 'network';
  readonly description: string;
  /** Rejects if the peers belong to another environment. */
  checkEnvironment?(): Promise<void>;
}

export const PORT = 7000;
const HOST = /^[\w.%:-]+$/;

export function parsePeers(peers: string | readonly string[] | InstanceSource): Peers {
  if (typeof peers === 'function') {
    const kind = LOCAL_SOURCES.has(peers) ? 'directory' : 'network';
    return { instances: peers, kind, description: 'peers from a function' };
  }
  if (typeof peers !== 'string') return listedPeers(entriesOf(peers));
  // A path that exists stays valid. Any other would be created, and printed.
  if (mayHavePassword(peers) && !existsSync(peers)) throw wrongPeers(peers);
  if (isDirectory(peers)) return directoryPeers(resolve(peers));
  const entries = entriesOf(peers);
  if (entries.length !== 1) return listedPeers(entries);
  const name = entries[0]!;
  const { host, port } = parseAddress(addressOf(name));
  if (isIP(host) !== 0 || isLoopback(host)) return listedPeers(entries);
  const isSrv = name === host && name.startsWith('_');
  return {
    instances: isSrv ? dnsInstances(host) : dnsInstances(host, port),
    kind: 'network',
    description: `peers from the DNS name ${host}${isSrv ? '' : `, port ${port}`}`,
  };
}

export function isDirectory(peers: string): boolean {
  return isAbsolute(peers) || peers.startsWith('.');
}

/** The entries of a list, of which there is at least one. */
export function entriesOf(peers: string | readonly string[]): readonly string[] {
  // Splitting could separate a password from the text by which it is recognised.
  if (typeof peers === 'string' && mayHavePassword(peers)) throw wrongPeers(peers);
  // A shell and xargs cut `a, b, c` to `a,`, and an unset variable in `$A,$B,$C` leaves a gap.
  if (typeof peers === 'string' && /(^|,)\s*,|,\s*$/.test(peers))
    throw invalid(
      'peers (KONTIKI_PEERS) has a comma without an entry before or after it, so the list may have been cut, as a shell does at a space. Write all entries with one comma and no space between them, and no comma at the end.',
    );
  const entries =
    typeof peers === 'string' ? peers.split(/[\s,]+/).filter(entry => entry !== '') : peers;
  if (!Array.isArray(entries) || entries.length === 0) throw wrongPeers(entries);
  return entries;
}

/**
 * The peers that share a directory on this machine. This avoids localInstances(), which createNode() would refuse although
 * the limit to one machine is declared.
 */
export function directoryPeers(path: string, environment?: Environment): Peers {
  const directory = new PeerDirectory(path, environment);
  return {
    instances: directory.source,
    kind: 'directory',
    description: `peers on this machine only (${path})`,
    checkEnvironment: () => directory.checkEnvironment(),
  };
}

function listedPeers(entries: readonly string[]): Peers {
  const instances = [...new Set(entries.map(addressOf))];
  const kind = instances.every(address => isLoopback(hostOf(address))) ? 'loopback' : 'network';
  return { instances, kind, description: `peers ${instances.join(', ')}` };
}

/** Adds the default port. */
export function addressOf(entry: unknown): string {
  if (typeof entry !== 'string') throw wrongPeers(entry);
  const bare = isIP(entry) === 0 ? `${entry}:${PORT}` : formatAddress({ host: entry, port: PORT });
  const address = [entry, bare].find(one => HOST.test(hostOf(one)));
  if (address === undefined || parseAddress(address).port === 0) throw wrongPeers(entry);
  return address;
}

function wrongPeers(value: unknown): Error {
  const wanted = "a DNS name, a list of host:port, or a directory's path that begins with / or ./";
  if (typeof value !== 'string' || /^(https?:\/\/)?[\w./-]*(:\d*)?$/.test(value))
    return wrongValue('peers (KONTIKI_PEERS)', value, wanted);
  return invalid(
    `peers (KONTIKI_PEERS) must be ${wanted}. A database URL belongs in KONTIKI_STORE. The value is not shown, because it may have a password.`,
  );
}
