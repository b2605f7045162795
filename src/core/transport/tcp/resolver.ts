// DNS lookups for peers. A system lookup occupies one of the few threads in libuv's pool, for ten seconds or more if
// the name server is silent, and can't be cancelled. So each name has at most one lookup in flight, shared by all
// callers. Names that were slow are looked up one at a time, and then pause for as long as they took. A known address
// is reused until a newer answer arrives.

import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

export type SystemLookup = (
  name: string,
  options: { readonly all: true },
  answered: (error: Error | null, addresses: LookupAddress[]) => void,
) => void;

/** A cached address is used if the lookup takes longer than this. */
const SLOW_LOOKUP_MS = 1000;
const PAUSE_MS_MAX = 30_000;
/** Both loopback addresses, whatever the hosts file says: a local server may listen in only one family. */
const LOCALHOST: readonly LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

type Answer = (error: Error | null, addresses: readonly LookupAddress[]) => void;

interface Name {
  /** The addresses that the last answer gave. */
  addresses: readonly LookupAddress[] | null;
  error: Error | null;
  isInFlight: boolean;
  isSlow: boolean;
  pausedUntil: number;
  waiting: Answer[];
}

export class CachingResolver {
  readonly #system: SystemLookup;
  readonly #names = new Map<string, Name>();
  #isSlowLookupInFlight = false;

  constructor(system: SystemLookup = dns.lookup) {
    this.#system = system;
  }

  /** The `lookup` option for net.connect(). */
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
    }, SLOW_LOOKUP_MS).unref();
    name.waiting.push(once);
    if (name.isInFlight) return;
    const mustWait = name.isSlow && this.#isSlowLookupInFlight;
    if (mustWait || performance.now() < name.pausedUntil) queueMicrotask(() => answerWaiters(name));
    else this.#lookUp(hostname, name);
  }

  #lookUp(hostname: string, name: Name): void {
    const from = performance.now();
    const { isSlow } = name;
    name.isInFlight = true;
    if (isSlow) this.#isSlowLookupInFlight = true;
    this.#system(hostname, { all: true }, (error, addresses) => {
      const now = performance.now();
      name.isInFlight = false;
      if (isSlow) this.#isSlowLookupInFlight = false;
      name.isSlow = now - from >= SLOW_LOOKUP_MS;
      name.pausedUntil = name.isSlow ? now + Math.min(now - from, PAUSE_MS_MAX) : 0;
      name.error = error;
      if (error === null) name.addresses = addresses;
      answerWaiters(name);
    });
  }

  #nameOf(hostname: string): Name {
    let name = this.#names.get(hostname);
    if (name === undefined) {
      const rest = { isInFlight: false, isSlow: false, pausedUntil: 0, waiting: [] };
      name = { addresses: null, error: null, ...rest };
      this.#names.set(hostname, name);
    }
    return name;
  }
}

function answerWaiters(name: Name): void {
  const { waiting, addresses, error } = name;
  name.waiting = [];
  for (const answer of waiting) answer(addresses === null ? error : null, addresses ?? []);
}

function notFound(hostname: string): Error {
  const text = `the name ${hostname} is being looked up, and the name server has not answered yet`;
  return Object.assign(new Error(text), { code: 'EAI_AGAIN' });
}
