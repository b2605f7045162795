// Decides the addresses and the child's environment of `kontiki run`, without I/O.

import { invalid, wrongValue } from '../../core/base/check-options.ts';
import { hostOf, isLoopback } from '../../core/transport/address.ts';
import type { DiskMembers } from '../entry/join/disk-members.ts';
import type { Variables } from '../entry/join/options.ts';
import type { ReadyRequest } from './process/ready-check.ts';

export interface Listening {
  /** Undefined for all addresses of the machine. */
  readonly host: string | undefined;
  /** The host at which the other launchers reach this one. */
  readonly advertised: string;
}

/** A laptop's application stays on loopback, as it may have been without the launcher. */
export function listeningOf(
  given: string | undefined,
  { self, declared }: DiskMembers,
  isContainer: boolean,
): Listening {
  const own = hostOf(self.address);
  const isSpread = declared?.some(({ address }) => !isLoopback(hostOf(address))) ?? false;
  if (given === undefined) {
    const loopback = declared === null ? '127.0.0.1' : own;
    return { host: isSpread || isContainer ? undefined : loopback, advertised: own };
  }
  if (isSpread && isLoopback(given))
    throw invalid(
      `HOST is ${given}, so the other nodes could not forward requests to this one. Leave HOST unset, or set it to an address that they reach. The application itself always gets HOST=127.0.0.1.`,
    );
  return { host: given, advertised: given === '0.0.0.0' || given === '::' ? own : given };
}

export function readyRequestOf(text: string): ReadyRequest {
  const isUrl = /^https?:\/\//i.test(text);
  const whole = isUrl ? text : `http://localhost${text}`;
  if (!(isUrl || text.startsWith('/')) || !URL.canParse(whole))
    throw wrongValue('--ready', text, 'a path such as /health, or a URL');
  const { pathname, search, host, protocol } = new URL(whole);
  const headers = isUrl ? { Host: host, 'X-Forwarded-Proto': protocol.slice(0, -1) } : {};
  return { path: pathname + search, headers };
}

/** The launcher's variables have the peers' secret, and would make a node of an application that uses Kontiki itself. */
export function childVariables(variables: Variables): Variables {
  return Object.fromEntries(
    Object.entries(variables).filter(([name]) => !/^\W?KONTIKI_/.test(name)),
  );
}
