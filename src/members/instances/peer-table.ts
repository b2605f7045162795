// An instance's view of the other instances: the last discovery list, and the last status received from each address.

import type { KnownMember } from '../../wire/introduction.ts';
import type { InstanceSettings } from './io.ts';
import type { InstanceStatus } from './status.ts';

const PROBE_EVERY_MS = 1000;
/** An instance that is probed every second and has not answered for this long may be gone. */
const FRESH_MS = 3000;

class Contact {
  status: InstanceStatus | null = null;
  problem: string | null = null;
  silentMs = 0;
  /** For how long the address has been both silent and off the list. */
  missingMs = 0;
  leavingMs = 0;
  sinceProbeMs = Number.POSITIVE_INFINITY;
  isProbing = false;
  /** The `serial` of the local status that was sent with the last probe. */
  sentSerial = 0;
}

export class PeerTable {
  readonly #own: InstanceSettings;
  readonly #contacts = new Map<string, Contact>();
  #listed = new Set<string>();

  constructor(own: InstanceSettings) {
    this.#own = own;
  }

  /** The listed addresses, sorted, including instances of other services. */
  get listed(): string[] {
    return [...this.#listed];
  }

  /** The listed addresses, except those at which another service answers. */
  get list(): string[] {
    const { name } = this.#own;
    return this.listed.filter(address => (this.statusAt(address)?.name ?? name) === name);
  }

  /** The recently received statuses of this service's instances. */
  get statuses(): InstanceStatus[] {
    const all = [...this.#contacts.keys()].flatMap(address => this.statusAt(address) ?? []);
    return all.filter(({ name }) => name === this.#own.name);
  }

  /** The status of the instance at this address; null unless it was received recently. */
  statusAt(address: string): InstanceStatus | null {
    const contact = this.#contacts.get(address);
    return contact !== undefined && contact.silentMs < FRESH_MS ? contact.status : null;
  }

  lastStatusAt(address: string): InstanceStatus | null {
    return this.#contacts.get(address)?.status ?? null;
  }

  leavingMs(address: string): number {
    return this.#contacts.get(address)?.leavingMs ?? 0;
  }

  problemAt(address: string): string | null {
    return this.#contacts.get(address)?.problem ?? null;
  }

  /** A list that lacks this instance is broken or stale, and says nothing about the others. */
  isUnlisted(address: string): boolean {
    return this.#listed.has(this.#own.address) && !this.#listed.has(address);
  }

  isMissing(address: string): boolean {
    return this.#contact(address).missingMs >= this.#own.lostAfterMs;
  }

  /** Whether the replica was superseded: its instance has a later incarnation, or another instance has its address. */
  isSuperseded({ id, birth, address }: KnownMember): boolean {
    const last = this.lastStatusAt(address);
    return last?.id === id ? last.birth > birth : this.statusAt(address) !== null;
  }

  /** Returns whether the list changed. */
  setList(addresses: readonly string[]): boolean {
    const before = this.listed.join();
    this.#listed = new Set([...addresses].sort());
    for (const address of addresses) this.#contact(address).missingMs = 0;
    return this.listed.join() !== before;
  }

  /** Records a status. Returns whether it is newer than the known one. */
  recordStatus(status: InstanceStatus): boolean {
    if (status.address === this.#own.address) return false;
    const contact = this.#contact(status.address);
    const known = contact.status?.id === status.id ? contact.status.serial : -1;
    if (status.serial < known) return false;
    contact.status = status;
    contact.silentMs = 0;
    contact.missingMs = 0;
    return status.serial > known;
  }

  /** Returns whether to probe now: once a second, sooner if the local status changed, and one probe at a time. */
  tryStartProbe(address: string, serial: number): boolean {
    const contact = this.#contact(address);
    if (
      contact.isProbing ||
      (contact.sentSerial === serial && contact.sinceProbeMs < PROBE_EVERY_MS)
    )
      return false;
    contact.isProbing = true;
    contact.sinceProbeMs = 0;
    contact.sentSerial = serial;
    return true;
  }

  probeEnded(address: string, problem: string | null): void {
    const contact = this.#contact(address);
    contact.isProbing = false;
    contact.problem = problem;
  }

  /** Forgets the probes in flight, which a closed transport never answers. */
  forgetProbes(): void {
    for (const contact of this.#contacts.values()) contact.isProbing = false;
  }

  /** Advances the timers of all contacts by `ms`, and forgets long-silent ones except those in `needed`. */
  advanceTime(ms: number, needed: ReadonlySet<string>): void {
    for (const [address, contact] of this.#contacts) {
      contact.silentMs += ms;
      contact.sinceProbeMs += ms;
      contact.leavingMs = contact.status?.isLeaving ? contact.leavingMs + ms : 0;
      if (this.isUnlisted(address)) contact.missingMs += ms;
      const isKept = needed.has(address) || this.#listed.has(address);
      if (!isKept && contact.silentMs > this.#own.lostAfterMs) this.#contacts.delete(address);
    }
  }

  #contact(address: string): Contact {
    if (!this.#contacts.has(address)) this.#contacts.set(address, new Contact());
    return this.#contacts.get(address)!;
  }
}
