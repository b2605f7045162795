// Checks the five properties of the Raft paper's Figure 3 against observations of servers: who leads each term, what
// the logs hold, and what is committed. It needs only what any implementation can write to a log file. It knows nothing
// of messages, which RaftModel checks.

export type RaftProperty =
  | 'Election Safety'
  | 'Leader Append-Only'
  | 'Log Matching'
  | 'Leader Completeness'
  | 'State Machine Safety';

export interface SeenEntry {
  readonly term: number;
  readonly value: string;
}

export interface BrokenProperty {
  readonly property: RaftProperty;
  readonly server: string;
  readonly message: string;
}

interface SeenServer {
  term: number;
  leads: boolean;
  commitIndex: number;
  /** The log; the entry with index i + 1 is at position i. */
  log: SeenEntry[];
}

interface Committed extends SeenEntry {
  /** The lowest term in which any server considered the entry committed. */
  inTerm: number;
}

export class RaftProperties {
  readonly #onViolation: (broken: BrokenProperty) => void;
  readonly #servers = new Map<string, SeenServer>();
  readonly #leaders = new Map<number, string>();
  readonly #committed: Committed[] = [];
  /** For each (index, term): the entry's value and the previous entry's term, which must be the same in every log. */
  readonly #entriesByPosition = new Map<string, { value: string; before: number }>();

  constructor(onViolation: (broken: BrokenProperty) => void) {
    this.#onViolation = onViolation;
  }

  /** `server` leads `term`. Election Safety: at most one leader a term (§5.2). */
  leads(server: string, term: number): void {
    const seen = this.#server(server);
    if (seen.leads && seen.term === term) return;
    seen.term = term;
    seen.leads = true;
    const other = this.#leaders.get(term);
    if (other !== undefined && other !== server) {
      this.#broken('Election Safety', server, `${other} and ${server} both lead term ${term}`);
    }
    this.#leaders.set(term, server);
    this.#checkCompleteness(server, seen);
  }

  /** Records that `server` is in `term` and is not the leader. */
  follows(server: string, term: number): void {
    const seen = this.#server(server);
    seen.term = term;
    seen.leads = false;
  }

  /** From `index` on, the log of `server` holds these entries and no others. */
  holds(server: string, index: number, entries: readonly SeenEntry[]): void {
    const seen = this.#server(server);
    // Leader Append-Only: a leader never overwrites or deletes entries in its log (§5.3).
    if (seen.leads && index <= seen.log.length) {
      this.#broken('Leader Append-Only', server, `leader ${server} replaces its entry ${index}`);
    }
    seen.log.length = Math.min(seen.log.length, index - 1);
    // An entry that replaces a committed one is checked when the server commits it.
    seen.commitIndex = Math.min(seen.commitIndex, index - 1);
    for (const entry of entries) {
      seen.log.push(entry);
      this.#checkMatching(server, seen.log);
    }
  }

  /** As holds(), for a source that repeats whole logs: unchanged entries were not replaced. */
  becomes(server: string, index: number, entries: readonly SeenEntry[]): void {
    const { log } = this.#server(server);
    let same = 0;
    while (same < entries.length && isSame(entries[same]!, log[index - 1 + same])) same += 1;
    if (same === entries.length && index - 1 + same === log.length) return;
    this.holds(server, index + same, entries.slice(same));
  }

  /** Records that `server` considers its entries up to `index` committed. */
  commits(server: string, index: number): void {
    const seen = this.#server(server);
    const end = Math.min(index, seen.log.length);
    for (let i = seen.commitIndex; i < end; i++) this.#commit(server, seen, i);
    seen.commitIndex = Math.max(seen.commitIndex, end);
  }

  /** Records a restart of `server`. Report the log that it recovered with holds(). */
  restarts(server: string): void {
    const seen = this.#server(server);
    seen.leads = false;
    seen.commitIndex = 0;
    seen.log = [];
  }

  /** A snapshot up to `index` has replaced what `server` held there. */
  restores(server: string, index: number): void {
    const seen = this.#server(server);
    const prefix = this.#committed.slice(0, index);
    seen.log.splice(0, prefix.length, ...prefix);
    seen.commitIndex = Math.max(seen.commitIndex, prefix.length);
  }

  #server(name: string): SeenServer {
    let seen = this.#servers.get(name);
    if (seen === undefined) {
      seen = { term: 0, leads: false, commitIndex: 0, log: [] };
      this.#servers.set(name, seen);
    }
    return seen;
  }

  /** Log Matching: an entry with the same index and term is the same, and so is all before it (§5.3). */
  #checkMatching(server: string, log: readonly SeenEntry[]): void {
    const { term, value } = log.at(-1)!;
    const before = log.at(-2)?.term ?? 0;
    const place = `${log.length}/${term}`;
    const known = this.#entriesByPosition.get(place);
    if (known === undefined) {
      this.#entriesByPosition.set(place, { value, before });
      return;
    }
    if (known.value === value && known.before === before) return;
    const what =
      known.value === value
        ? `follows an entry of term ${before}, elsewhere one of term ${known.before}`
        : `is ${value || 'empty'}, elsewhere ${known.value || 'empty'}`;
    const message = `entry ${log.length} of term ${term} in the log of ${server} ${what}`;
    this.#broken('Log Matching', server, message);
  }

  /** Leader Completeness: what was committed is in the logs of all leaders of higher terms (§5.4). */
  #checkCompleteness(server: string, { log, term }: SeenServer): void {
    const missing = this.#committed.findIndex(
      (entry, i) => entry.inTerm < term && !isSame(entry, log[i]),
    );
    if (missing === -1) return;
    const message = `${server} leads term ${term} without entry ${missing + 1}, which was committed in term ${this.#committed[missing]!.inTerm}`;
    this.#broken('Leader Completeness', server, message);
  }

  /** State Machine Safety: nobody ever applies another entry at the same index (§5.4.3). */
  #commit(server: string, { log, term }: SeenServer, i: number): void {
    const entry = log[i]!;
    const known = this.#committed[i];
    if (known === undefined) {
      this.#committed[i] = { ...entry, inTerm: term };
      return;
    }
    known.inTerm = Math.min(known.inTerm, term);
    if (isSame(known, entry)) return;
    const message = `${server} commits ${describe(entry)} at index ${i + 1}, where ${describe(known)} was committed`;
    this.#broken('State Machine Safety', server, message);
  }

  #broken(property: RaftProperty, server: string, message: string): void {
    this.#onViolation({ property, server, message });
  }
}

function isSame(a: SeenEntry, b: SeenEntry | undefined): boolean {
  return b !== undefined && a.term === b.term && a.value === b.value;
}

function describe({ term, value }: SeenEntry): string {
  return value === '' ? `an entry of term ${term}` : `${value} (term ${term})`;
}
