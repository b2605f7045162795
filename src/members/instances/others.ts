// An instance's view of the other instances: the last discovery list, and the last status received from each address.

import type { KnownMember } from '../../wire/introduction.ts';
import type { Card } from './card.ts';
import type { InstanceSettings } from './io.ts';

const ASK_MS = 1000;
/** An instance that is probed every second and has not answered for this long may be gone. */
const FRESH_MS = 3000;

class Contact {
  card: Card | null = null;
  problem: string | null = null;
  silentMs = 0;
  /** For how long the address has been both silent and off the list. */
  missingMs = 0;
  leavingMs = 0;
  unaskedMs = Number.POSITIVE_INFINITY;
  isAsked = false;
  /** The `serial` of the local status that was sent with the last probe. */
  told = 0;
}

export class Others {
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
    return this.listed.filter(address => (this.at(address)?.name ?? name) === name);
  }

  /** The recently received statuses of this service's instances. */
  get cards(): Card[] {
    const all = [...this.#contacts.keys()].flatMap(address => this.at(address) ?? []);
    return all.filter(({ name }) => name === this.#own.name);
  }

  /** The status of the instance at this address; null unless it was received recently. */
  at(address: string): Card | null {
    const contact = this.#contacts.get(address);
    return contact !== undefined && contact.silentMs < FRESH_MS ? contact.card : null;
  }

  lastAt(address: string): Card | null {
    return this.#contacts.get(address)?.card ?? null;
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
  isSucceeded({ id, birth, address }: KnownMember): boolean {
    const last = this.lastAt(address);
    return last?.id === id ? last.birth > birth : this.at(address) !== null;
  }

  /** Returns whether the list changed. */
  setList(addresses: readonly string[]): boolean {
    const before = this.listed.join();
    this.#listed = new Set([...addresses].sort());
    for (const address of addresses) this.#contact(address).missingMs = 0;
    return this.listed.join() !== before;
  }

  /** Records a status. Returns whether it is newer than the known one. */
  heard(card: Card): boolean {
    if (card.address === this.#own.address) return false;
    const contact = this.#contact(card.address);
    const known = contact.card?.id === card.id ? contact.card.serial : -1;
    if (card.serial < known) return false;
    Object.assign(contact, { card, silentMs: 0, missingMs: 0 });
    return card.serial > known;
  }

  /** Returns whether to probe now: once a second, sooner if the local status changed, and one probe at a time. */
  beginQuestion(address: string, serial: number): boolean {
    const contact = this.#contact(address);
    if (contact.isAsked || (contact.told === serial && contact.unaskedMs < ASK_MS)) return false;
    Object.assign(contact, { isAsked: true, unaskedMs: 0, told: serial });
    return true;
  }

  answered(address: string, problem: string | null): void {
    Object.assign(this.#contact(address), { isAsked: false, problem });
  }

  /** Forgets the probes in flight, which a closed transport never answers. */
  dropQuestions(): void {
    for (const contact of this.#contacts.values()) contact.isAsked = false;
  }

  /** Advances the timers of all contacts by `ms`, and forgets long-silent ones except those in `needed`. */
  pass(ms: number, needed: ReadonlySet<string>): void {
    for (const [address, contact] of this.#contacts) {
      contact.silentMs += ms;
      contact.unaskedMs += ms;
      contact.leavingMs = contact.card?.isLeaving ? contact.leavingMs + ms : 0;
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
