// The client's connection on which a request has reached its first launcher, and the address from which the application gets it.

import { randomBytes } from 'node:crypto';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../../core/transport/address.ts';
import { fieldValue, type Request } from './heads.ts';
import { AddressRanges, kindOfSender, type Proxies, type SenderKind } from './proxies.ts';

export interface Sender {
  readonly address: string;
  /** Identifies the connection in the cluster. */
  readonly id: string;
  readonly kind: SenderKind;
  /** It only chooses the address from which the application is called. */
  readonly isPrivate: boolean;
}

const PRIVATE = new AddressRanges([
  ...['10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12'],
  ...['192.168.0.0/16', '::1/128', 'fc00::/7', 'fe80::/10'],
]);

const PROCESS = randomBytes(6).toString('hex');
const INTERFACES_MS = 10_000;
let connections = 0;

export function senderAt(
  address: string,
  proxies: Proxies,
  id = `${PROCESS}-${++connections}`,
): Sender {
  const plain = plainAddress(address);
  return { address: plain, id, kind: kindOfSender(plain, proxies), isPrivate: PRIVATE.has(plain) };
}

/**
 * The header line that names a request's sender to another launcher. It is a parameter of `Keep-Alive` because each launcher
 * removes that field, so no client can forge it.
 */
export function senderLine({ address, id }: Sender): string {
  return `Keep-Alive: sender="${address} ${id}"\r\n`;
}

/** The original sender of a request that another launcher has forwarded. */
export function forwardedSender({ fields }: Request, proxies: Proxies): Sender {
  const [, address, id] =
    /^sender="(\S+) (\S+)"$/.exec(fieldValue(fields, 'keep-alive') ?? '') ?? [];
  return senderAt(address ?? 'unknown', proxies, id);
}

export class SourceAddresses {
  #own: string[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  readonly #interfaces: typeof networkInterfaces;

  constructor(interfaces = networkInterfaces) {
    this.#interfaces = interfaces;
  }

  /**
   * Chooses an address of this machine beyond loopback, which an application may not take for a local client. It is
   * of the application's family and private or public like the sender, as far as the machine has such an address.
   * @param arrival The address at which the request has arrived. It is preferred among equals.
   */
  choose(sender: Sender, arrival: string, applicationHost: string): string | undefined {
    const family = isIP(applicationHost);
    const rankOf = (address: string): number =>
      2 * Number(isIP(address) !== family) + Number(PRIVATE.has(address) !== sender.isPrivate);
    // A link-local address of IPv6 can't be bound without its interface.
    const usable = [plainAddress(arrival), ...this.#addresses].filter(
      address => isIP(address) !== 0 && !isLoopback(address) && !/^fe[89ab]/i.test(address),
    );
    return usable.toSorted((a, b) => rankOf(a) - rankOf(b))[0];
  }

  get #addresses(): readonly string[] {
    if (performance.now() - this.#readAt < INTERFACES_MS) return this.#own;
    this.#readAt = performance.now();
    try {
      const lists = Object.values(this.#interfaces());
      this.#own = lists.flatMap(list => list ?? []).map(({ address }) => address);
    } catch {
      // A sandbox may forbid the call. The address of arrival remains.
    }
    return this.#own;
  }
}

/** The address without the prefix of IPv4 within IPv6, and without a zone. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)|%.*$/, '');
}
