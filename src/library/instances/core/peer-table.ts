// An instance's view of the other instances: the discovery list, and what each address last answered.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { KnownMember } from '../../../core/engine/wire/introduction.ts';
import { DiscoveryList } from './discovery-list.ts';
import type { InstanceSettings, ProbeResult } from './io.ts';
import type { InstanceStatus } from './status.ts';

const PROBE_EVERY_MS = 1000;
/** An instance that is probed every second and has not answered for this long may be gone. */
const FRESH_MS = 3000;
/** A busy instance takes seconds to answer a probe. Its last status counts meanwhile, up to this age. */
const FRESH_WHILE_PROBING_MS = 10_000;
/** An address must refuse for this long, so that a process that is just starting is not left out. */
const REFUSAL_MS_MIN = 900;

/** An address counts as silent once it has been probed for this long without an answer. */
const SILENT_MS_MIN = 3000;

/** A probe in flight. */
interface Probe {
  /** The voters that were known at the address when it began. Only they can be shown to be dead by its refusal. */
  readonly voters: readonly NodeId[];
  /** A status has arrived since it began, so a refusal is out of date. */
  isOvertaken: boolean;
}

class Contact {
  status: InstanceStatus | null = null;
  /** The status is recent, or the next one is on its way. */
  isFresh = false;
  problem: string | null = null;
  /** The address is another name for this one. */
  advertised: string | undefined;
  silentMs = 0;
  /** The time since the first probe that has brought no status; null if the address is not being probed in vain. */
  unansweredMs: number | null = null;
  /** For how long the address has been both silent and off the list. */
  missingMs = 0;
  leavingMs = 0;
  sinceProbeMs = Number.POSITIVE_INFINITY;
  probe: Probe | null = null;
  /** The `serial` of the local status that was sent with the last probe. */
  sentSerial = 0;
  /** The time since the first of an unbroken series of refusals; null if the last probe was not refused. */
  refusingMs: number | null = null;
  /** Set once the series is long enough: the voters that its last refusal shows to be dead. */
  refusedFor: readonly NodeId[] | null = null;

  forgetRefusals(): void {
    this.refusingMs = null;
    this.refusedFor = null;
  }
}

export class PeerTable {
  readonly #own: InstanceSettings;
  readonly #contacts = new Map<string, Contact>();
  readonly #listed: DiscoveryList;
  #leftOut: readonly string[] = [];

  constructor(own: InstanceSettings) {
    this.#own = own;
    this.#listed = new DiscoveryList(own);
  }

  /** The listed addresses, sorted, including instances of other services. */
  get listed(): string[] {
    return [...this.#listed.addresses];
  }

  /**
   * The listed addresses at which an instance of this service may run. A process that does not listen has no state and
   * has made no promise; when it starts to listen, it finds this instance listening.
   */
  get list(): string[] {
    const { name } = this.#own;
    return this.listed.filter(
      address =>
        (this.statusAt(address)?.name ?? name) === name &&
        !this.isRefusing(address) &&
        !this.isLeftOut(address),
    );
  }

  /** The recently received statuses of this service's instances. */
  get statuses(): InstanceStatus[] {
    const all = [...this.#contacts.keys()].flatMap(address => this.statusAt(address) ?? []);
    return all.filter(({ name }) => name === this.#own.name);
  }

  /** The status of the instance at this address; null unless it was received recently. */
  statusAt(address: string): InstanceStatus | null {
    const contact = this.#contacts.get(address);
    return contact?.isFresh === true ? contact.status : null;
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

  sinceProbeMs(address: string): number {
    return this.#contacts.get(address)?.sinceProbeMs ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a probe is in flight to an address that answered the last one. */
  isProbing(address: string): boolean {
    const contact = this.#contacts.get(address);
    return contact !== undefined && contact.probe !== null && contact.problem === null;
  }

  isRefusing(address: string): boolean {
    return (this.#contacts.get(address)?.refusedFor ?? null) !== null;
  }

  /** The listed addresses that have refused connections for at least this long. */
  refusing(ms = 0): string[] {
    return this.listed.filter(
      address => this.isRefusing(address) && this.#contact(address).refusingMs! >= ms,
    );
  }

  /** Whether the address is silent, and a bootstrap does not wait for it. */
  isLeftOut(address: string): boolean {
    return this.#leftOut.includes(address) && this.#isSilent(address);
  }

  /** J7: leaves out the silent addresses that are not listed, and a listed one if it is the only one. */
  leaveOutSilent(isAllowed: boolean): void {
    const silent = isAllowed
      ? [...this.#contacts.keys()].filter(address => this.#isSilent(address))
      : [];
    const isOnly = silent.filter(address => !this.isUnlisted(address)).length === 1;
    this.#leftOut = silent.filter(address => isOnly || this.isUnlisted(address));
    for (const address of this.#leftOut) this.#contact(address).isFresh = false;
  }

  #isSilent(address: string): boolean {
    const { unansweredMs = null, refusingMs = null } = this.#contacts.get(address) ?? {};
    return unansweredMs !== null && unansweredMs >= SILENT_MS_MIN && refusingMs === null;
  }

  /** Whether discovery lists the address, or another name for it. */
  isListed(address: string): boolean {
    return this.listed.some(
      one => one === address || this.#contacts.get(one)?.advertised === address,
    );
  }

  /** Whether the voter's address has refused a probe that began when the voter was already known. */
  hasRefusedFor({ id, address }: KnownMember): boolean {
    return this.#contacts.get(address)?.refusedFor?.includes(id) === true;
  }

  /** A list that lacks this instance is broken or stale, and says nothing about the others. */
  isUnlisted(address: string): boolean {
    const { addresses } = this.#listed;
    return addresses.has(this.#own.address) && !addresses.has(address);
  }

  isMissing(address: string): boolean {
    return this.#contact(address).missingMs >= this.#own.lostAfterMs;
  }

  /** Whether the replica was superseded: its instance has a later incarnation, or another instance has its address. */
  isSuperseded({ id, birth, address }: KnownMember): boolean {
    const contact = this.#contacts.get(address);
    if (!contact?.status) return false;
    return contact.status.id === id ? contact.status.birth > birth : contact.silentMs < FRESH_MS;
  }

  /** Returns whether the list changed. */
  setList(addresses: readonly string[], mayBeCapped: boolean): boolean {
    for (const address of addresses) this.#contact(address).missingMs = 0;
    return this.#listed.answered(addresses, mayBeCapped);
  }

  /** Records a status. Returns whether it is newer than the known one. */
  recordStatus(status: InstanceStatus): boolean {
    if (status.address === this.#own.address) return false;
    const contact = this.#contact(status.address);
    const known = contact.status?.id === status.id ? contact.status.serial : -1;
    if (status.serial < known) return false;
    contact.status = status;
    contact.isFresh = true;
    contact.silentMs = 0;
    contact.unansweredMs = null;
    contact.missingMs = 0;
    contact.forgetRefusals();
    if (contact.probe !== null) contact.probe.isOvertaken = true;
    this.#listed.heard(status);
    return status.serial > known;
  }

  /** Returns whether to probe now: once a second, sooner if the local status changed, and one probe at a time. */
  tryStartProbe(address: string, serial: number, voters: readonly KnownMember[]): boolean {
    const contact = this.#contact(address);
    if (
      contact.probe !== null ||
      (contact.sentSerial === serial && contact.sinceProbeMs < PROBE_EVERY_MS)
    )
      return false;
    const there = voters.filter(voter => voter.address === address);
    contact.probe = { voters: there.map(({ id }) => id), isOvertaken: false };
    contact.sinceProbeMs = 0;
    contact.unansweredMs ??= 0;
    contact.sentSerial = serial;
    return true;
  }

  /** Returns whether the address has just begun to count as refusing. */
  probeEnded({ address, problem, isReset = false, ...result }: ProbeResult): boolean {
    // Rule `resets` of the lease: with a store, a reset counts as a refusal.
    const isRefused = result.isRefused === true || (isReset && this.#own.leaseMs !== undefined);
    const contact = this.#contact(address);
    const { probe, refusedFor } = contact;
    contact.probe = null;
    contact.problem = problem;
    contact.advertised = result.advertised;
    if (isRefused !== true || probe === null || probe.isOvertaken) {
      contact.forgetRefusals();
      return false;
    }
    contact.isFresh = false;
    contact.refusingMs ??= 0;
    if (contact.refusingMs >= REFUSAL_MS_MIN) contact.refusedFor = probe.voters;
    return refusedFor === null && contact.refusedFor !== null;
  }

  /** Forgets the probes in flight, which a closed transport never answers. */
  forgetProbes(): void {
    for (const contact of this.#contacts.values()) contact.probe = null;
  }

  /**
   * Advances the timers of all contacts by `ms`, and forgets long-silent ones except those in `needed`.
   * @param running The addresses of this instance's cluster while it has a leader.
   */
  advanceTime(ms: number, needed: ReadonlySet<string>, running: readonly string[]): void {
    this.#listed.advanceTime(ms, running);
    for (const [address, contact] of this.#contacts) {
      advance(contact, ms);
      if (this.isUnlisted(address)) contact.missingMs += ms;
      const isKept = needed.has(address) || this.#listed.addresses.has(address);
      if (!isKept && contact.silentMs > this.#own.lostAfterMs) this.#contacts.delete(address);
    }
  }

  #contact(address: string): Contact {
    if (!this.#contacts.has(address)) this.#contacts.set(address, new Contact());
    return this.#contacts.get(address)!;
  }
}

function advance(contact: Contact, ms: number): void {
  contact.silentMs += ms;
  contact.sinceProbeMs += ms;
  contact.leavingMs = contact.status?.isLeaving ? contact.leavingMs + ms : 0;
  const isAwaited = contact.probe !== null && contact.problem === null;
  if (contact.silentMs >= (isAwaited ? FRESH_WHILE_PROBING_MS : FRESH_MS)) contact.isFresh = false;
  if (contact.refusingMs !== null) contact.refusingMs += ms;
  if (contact.unansweredMs !== null) contact.unansweredMs += ms;
  // Nobody knows what runs at an address that is no longer probed.
  if (contact.probe === null && contact.sinceProbeMs >= FRESH_MS) contact.forgetRefusals();
  if (contact.probe === null && contact.sinceProbeMs >= FRESH_WHILE_PROBING_MS)
    contact.unansweredMs = null;
}
