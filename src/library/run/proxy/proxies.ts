// Rule `trusted-proxies`: the value of --proxies, which decides whose requests are served, and whose forwarded headers are passed on.

import { BlockList, isIP } from 'node:net';
import { isLoopback } from '../../../core/transport/address.ts';

export class AddressRanges {
  readonly #list = new BlockList();

  /** @param entries Addresses, and ranges such as 10.0.0.0/8. Throws for anything else. */
  constructor(entries: readonly string[]) {
    for (const entry of entries) {
      const [, address = '', given] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(entry) ?? [];
      const bitsMax = isIP(address) === 6 ? 128 : 32;
      const bits = Number(given ?? bitsMax);
      if (isIP(address) === 0 || bits > bitsMax)
        throw new Error(`${JSON.stringify(entry)} is no IP address, and no range like 10.0.0.0/24`);
      this.#list.addSubnet(address, bits, familyOf(address));
    }
  }

  has(address: string): boolean {
    return isIP(address) !== 0 && this.#list.check(address, familyOf(address));
  }
}

export type Proxies = AddressRanges | 'none';

/** The trust in the sender of a request. The forwarded headers of a `client` are replaced. A `stranger` gets only the probes. */
export type SenderKind = 'proxy' | 'client' | 'stranger';

export function kindOfSender(address: string, proxies: Proxies): SenderKind {
  if (isLoopback(address)) return 'proxy';
  if (proxies === 'none') return 'client';
  return proxies.has(address) ? 'proxy' : 'stranger';
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return address.includes(':') ? 'ipv6' : 'ipv4';
}
