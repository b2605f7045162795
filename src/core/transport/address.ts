// `host:port` of a node, the one form in which addresses are configured, advertised and shown.

import { TransportError } from '../engine/wire/transport.ts';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const HOST_CHARS_MAX = 255;
const CLIENT_SUFFIX = '.client.invalid:0';

/**
 * Splits an address into host and port. Takes `name:7001`, `10.0.0.1:7001` and `[::1]:7001`. Throws a TransportError
 * BAD_ADDRESS.
 */
export function parseAddress(address: string): HostPort {
  const match = /^(?:\[([0-9a-fA-F:.%\w]+)\]|([^\s:[\]/@]+)):(\d{1,5})$/.exec(address);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || host.length > HOST_CHARS_MAX || !(port <= 65535)) {
    const shown = JSON.stringify(address.slice(0, HOST_CHARS_MAX));
    throw new TransportError('BAD_ADDRESS', `${shown} is not an address of the form host:port`);
  }
  return { host, port };
}

/** The host of an address; empty if the address is invalid. */
export function hostOf(address: string): string {
  try {
    return parseAddress(address).host;
  } catch {
    return '';
  }
}

/** Whether the host is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);
}

export function formatAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The address that a client gives in its handshakes. Nobody listens at it or dials it: the client opens all connections. */
export function clientAddress(id: number): string {
  return `${id}${CLIENT_SUFFIX}`;
}

export function isClientAddress(address: string | undefined): boolean {
  return address?.endsWith(CLIENT_SUFFIX) === true;
}
