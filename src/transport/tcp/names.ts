// Addresses of named peers. The system's look-up holds one of the few threads that a process lends to such
// work, for ten seconds and more when the name server is silent, and can't be called off. So there is one at
// a time for each name, shared by all callers; names that were slow take turns among themselves, and rest as long as
// they took; and an address that was found is used again while a newer answer is missing.

import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

export type SystemLookup = (
  name: string,
  options: { readonly all: true },
  answered: (error: Error | null, addresses: LookupAddress[]) => void,
) => void;

/** A known address is taken when the system has not answered by then. */
const PATIENCE_MS = 1000;
const REST_MS_MAX = 30_000;
/** Whatever the hosts file says: a server there may listen in one family only. */
const LOCALHOST: readonly LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

type Answer = (error: Error | null, addresses: readonly LookupAddress[]) => void;

interface Name {
  /** The addresses that the last answer gave. */
  addresses: readonly LookupAddress[] | null;
  error: Error | null;
  isAsked: boolean;
  isSlow: boolean;
  restsUntil: number;
  waiting: Answer[];
}

export class Names {
  readonly #system: SystemLookup;
  readonly #names = new Map<string, Name>();
  #isSlowOneAsked = false;

  constructor(system: SystemLookup = dns.lookup) {
    this.#system = system;
  }

  /** For net.connect(). */
  readonly lookup: LookupFunction = (hostname, options, callback) => {
    const family = options.family === 4 || options.family === 6 ? options.family : 0;
    this.#find(hostname, (error, all) => {
      const fit = all.filter(address => family === 0 || address.family === family);
      const [first] = fit;
      if (first === undefined) callback(error ?? notFound(hostname), []);
      else if (options.all === true) callback(null, fit);
      else callback(null, first.address, first.family);
    });
  };

  #find(hostname: string, answer: Answer): void {
    if (hostname === 'localhost') return queueMicrotask(() => answer(null, LOCALHOST));
    const name = this.#nameOf(hostname);
    let isOver = false;
    const once: Answer = (error, addresses) => {
      clearTimeout(timer);
      if (!isOver) answer(error, addresses);
      isOver = true;
    };
    const timer = setTimeout(() => {
      if (name.addresses !== null) once(null, name.addresses);
    }, PATIENCE_MS).unref();
    name.waiting.push(once);
    if (name.isAsked) return;
    const mustWait = name.isSlow && this.#isSlowOneAsked;
    if (mustWait || performance.now() < name.restsUntil) queueMicrotask(() => tell(name));
    else this.#ask(hostname, name);
  }

  #ask(hostname: string, name: Name): void {
    const from = performance.now();
    const { isSlow } = name;
    name.isAsked = true;
    if (isSlow) this.#isSlowOneAsked = true;
    this.#system(hostname, { all: true }, (error, addresses) => {
      const now = performance.now();
      name.isAsked = false;
      if (isSlow) this.#isSlowOneAsked = false;
      name.isSlow = now - from >= PATIENCE_MS;
      name.restsUntil = name.isSlow ? now + Math.min(now - from, REST_MS_MAX) : 0;
      name.error = error;
      if (error === null) name.addresses = addresses;
      tell(name);
    });
  }

  #nameOf(hostname: string): Name {
    let name = this.#names.get(hostname);
    if (name === undefined) {
      const rest = { isAsked: false, isSlow: false, restsUntil: 0, waiting: [] };
      name = { addresses: null, error: null, ...rest };
      this.#names.set(hostname, name);
    }
    return name;
  }
}

function tell(name: Name): void {
  const { waiting, addresses, error } = name;
  name.waiting = [];
  for (const answer of waiting) answer(addresses === null ? error : null, addresses ?? []);
}

function notFound(hostname: string): Error {
  const text = `the name ${hostname} is being looked up, and the name server has not answered yet`;
  return Object.assign(new Error(text), { code: 'EAI_AGAIN' });
}
