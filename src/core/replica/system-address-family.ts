// Chooses between a name's A and AAAA records. An instance with an address in each family would count twice, and
// instances that list different families never agree on a bootstrap. Kubernetes publishes the two kinds of records
// separately, so the first answer that lists a dual-stack pod may lack its A record.

import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';

export type Family = 4 | 6;
export type Hosts = Readonly<Record<Family, readonly string[]>>;

export interface LocalNetwork {
  /** Only on Kubernetes may a name's A records appear later than its AAAA records. */
  isKubernetes(): boolean;
  now(): number;
  /** The addresses of each network interface. */
  interfaces(): readonly (readonly string[])[];
  isListening(host: string, port: number): Promise<boolean>;
}

/** Longer than the 30 s for which Kubernetes DNS caches an answer. */
const A_RECORD_WAIT_MS = 35_000;
const CONNECT_MS_MAX = 1000;
const PEERS_PROBED_MAX = 8;
/** IPv4 loopback and link-local addresses. Some IPv6-only pods have a link-local one for outgoing traffic. */
const UNROUTABLE = /^(127|169\.254)\./;

const systemNetwork: LocalNetwork = {
  isKubernetes: () => process.env['KUBERNETES_SERVICE_HOST'] !== undefined,
  now: () => performance.now(),
  interfaces: () =>
    Object.values(networkInterfaces()).map(list => (list ?? []).map(({ address }) => address)),
  isListening: (host, port) =>
    new Promise(resolve => {
      const socket = connect({ host, port, timeout: CONNECT_MS_MAX }, () => {
        resolve(true);
        socket.destroy();
      });
      socket.on('timeout', () => socket.destroy());
      socket.on('error', () => {});
      socket.on('close', () => resolve(false));
    }),
};

export class FamilyChoice {
  /** Set by the option, or by the first list that includes this machine. The instance listens there from then on. */
  family: Family | undefined;
  readonly #name: string;
  readonly #port: number;
  readonly #network: LocalNetwork;
  #onlyIpv6Since: number | null = null;

  constructor(name: string, port: number, family?: Family, network: LocalNetwork = systemNetwork) {
    this.#name = name;
    this.#port = port;
    this.family = family;
    this.#network = network;
  }

  /** Returns the hosts of one family. Rejects while it is too early to choose. */
  async pick(hosts: Hosts): Promise<readonly string[]> {
    if (this.family !== undefined) return hosts[this.family];
    const interfaces = this.#network.interfaces();
    const own = interfaces.flat();
    const listed = interfaces.find(addresses => addresses.some(one => hosts[6].includes(one)));
    const isDualStack = listed?.some(one => !one.includes(':') && !UNROUTABLE.test(one)) === true;
    const usual = hosts[4].length > 0 ? 4 : 6;
    const family = isDualStack ? await this.#forDualStack(hosts, own) : usual;
    if (hosts[family].some(host => own.includes(host))) this.family = family;
    return hosts[family];
  }

  /** Follows the instances that already listen on IPv6. Without any, IPv6 is chosen only if no A record appears. */
  async #forDualStack(hosts: Hosts, own: readonly string[]): Promise<Family> {
    const peers = hosts[6].filter(host => !own.includes(host)).slice(0, PEERS_PROBED_MAX);
    const probes = peers.map(host => this.#network.isListening(host, this.#port));
    if ((await Promise.all(probes)).includes(true)) return 6;
    if (hosts[4].length > 0) return 4;
    if (!this.#network.isKubernetes()) return 6;
    this.#onlyIpv6Since ??= this.#network.now();
    if (this.#network.now() - this.#onlyIpv6Since >= A_RECORD_WAIT_MS) return 6;
    throw new Error(
      `${this.#name} has only AAAA records, but this machine has an IPv4 address too. A records get ${A_RECORD_WAIT_MS / 1000} s to appear; pass { family: 6 } to dnsInstances() if there will be none`,
    );
  }
}
