// Log lines of any Raft: as lines/ understands them, or by the named groups of a regular expression.

import { Claims } from './lines/claims.ts';
import { type Correction, correctedParts } from './lines/corrections.ts';
import { type Example, Kinds } from './lines/kinds.ts';
import { KnownTerms } from './lines/known-terms.ts';
import { type Part, serverKey } from './lines/parts.ts';
import { roleOf } from './lines/roles.ts';
import { LogReader } from './log-reader.ts';
import type { Gaps, LineReader, Seen } from './seen.ts';

/** What the course's tests and `go test -v` print between two clusters. */
const NEXT_CLUSTER = /^(Test \(|Test: |=== RUN)/;
const TESTER_FAILED = /^(\s*--- FAIL|FAIL\b|panic: |Fatal: )|\bapply error: /;
const TESTER_SAYS = /^\s*(config|test|\w+_test)\.go:\d+: /;
const ROLE_PAIR = /\b(?:role|state)=/i;
const DAY_MS = 86_400_000;
const JUDGED = ['term', 'role', 'log', 'commit'] as const;
const STATE = [...JUDGED, 'vote', 'applied', 'entry'];

type Fields = Readonly<Partial<Record<string, string>>>;
type Take = <T>(name: string, read: (text: string) => T | null) => T | null;

export class TextReader implements LineReader {
  readonly #pattern: RegExp | null;
  readonly #corrections: readonly Correction[];
  readonly #logs = new LogReader();
  readonly #told = new Set<string>();
  readonly #names = new Map<string, string>();
  readonly #kinds = new Kinds();
  #terms = new KnownTerms();
  #claims = new Claims();
  #unread: Gaps['unread'] = null;
  #unclear: Gaps['unclear'] = null;
  #lacking: Gaps['lacking'] = null;
  #failed: Example | null = null;
  #midnight: number | null = null;
  #isAnew = false;
  /** Only `log=` promises that each change of a log is printed. */
  #mayLag = false;

  constructor(pattern: RegExp | null = null, corrections: readonly Correction[] = []) {
    this.#pattern = pattern;
    this.#corrections = corrections;
  }

  get gaps(): Gaps {
    const untold = JUDGED.filter(name => !this.#told.has(name));
    return {
      unread: this.#unread,
      unclear: this.#unclear ?? this.#claims.unconfirmed,
      lacking: this.#lacking,
      failed: this.#failed,
      untold,
    };
  }

  get examples(): readonly Example[] {
    return this.#kinds.examples;
  }

  read(text: string, line: number): Seen | null {
    if (this.#isOfTester({ line, text })) return null;
    const parts = this.#pattern === null ? this.#partsOf({ line, text }) : [];
    const fields: Fields =
      this.#pattern?.exec(text)?.groups ?? Object.fromEntries(parts.map(p => [p.field, p.value]));
    const claim = parts.find(({ field }) => field === 'claim');
    const shown = { line, text: text.slice(0, UNREAD_SHOWN) };
    // A vague event may be that of a second leader, even in a line of the first.
    const isOfAnyone = claim !== undefined && (claim.isEvent || fields['server'] === undefined);
    if (isOfAnyone || fields['unclear'] !== undefined) this.#unclear ??= shown;
    const hasState = STATE.some(name => fields[name] !== undefined);
    if (fields['server'] === undefined) return hasState ? this.#leaveOut(line, text) : null;
    const isEvent = parts.some(part => part.field === 'role' && part.isEvent);
    const seen = this.#seen(fields, this.#nameOf(fields['server']), { line, text }, isEvent);
    this.#claims.watch(seen);
    if (claim !== undefined)
      this.#claims.add(seen.server, numberOf(fields['term'] ?? fields['carried'] ?? ''), shown);
    if (!hasState && this.#pattern === null) return null;
    this.#isAnew = false;
    return seen;
  }

  /** A server keeps its first spelling, or it would lead beside itself. Lab servers are numbers, counted from 0. */
  #nameOf(text: string): string {
    const key = serverKey(text);
    if (!this.#names.has(key)) this.#names.set(key, /^\d+$/.test(text) ? `S${text}` : text);
    return this.#names.get(key)!;
  }

  #isOfTester({ line, text }: Example): boolean {
    if (NEXT_CLUSTER.test(text)) {
      [this.#isAnew, this.#terms] = [true, new KnownTerms()];
      this.#unclear ??= this.#claims.unconfirmed;
      this.#claims = new Claims();
      this.#logs.forget();
      return true;
    }
    if (!TESTER_FAILED.test(text)) return TESTER_SAYS.test(text) && !/\w=/.test(text);
    this.#failed ??= { line, text: text.trim().slice(0, 2 * UNREAD_SHOWN) };
    return true;
  }

  #partsOf(example: Example): Part[] {
    this.#kinds.add(example);
    const parts = correctedParts(example.text, this.#corrections);
    const log = parts.find(({ field }) => field === 'log');
    if (log !== undefined) this.#mayLag ||= !example.text.endsWith('log=', log.from);
    return parts;
  }

  #seen(fields: Fields, server: string, about: Example, isEvent: boolean): Seen {
    const take = this.#taker(fields, about.line);
    const role = take('role', roleOf);
    const vote = take('vote', text => this.#nameOf(text));
    const term = this.#terms.take(server, {
      term: take('term', numberOf),
      carried: Number(fields['carried']) || 0,
      isState: (role ?? vote) !== null,
      beginsElection: isEvent && role === 'candidate',
    });
    const isTermSure = this.#terms.isSure(server);
    const isUnjudged = role === 'leader' && !isTermSure;
    if (isUnjudged) this.#leaveOut(about.line, about.text);
    return {
      ...about,
      server,
      term,
      vote,
      ...this.#logOf(server, take, about.line),
      role: isUnjudged && isEvent && !ROLE_PAIR.test(about.text) ? null : role,
      at: take('time', text => ({ ms: this.#timeOf(text) }))?.ms ?? null,
      applied: take('applied', numberOf),
      isAnew: this.#isAnew,
      hasRestarted: false,
      message: null,
      isTermUnsure: !isTermSure,
      logMayLag: this.#mayLag,
    };
  }

  #logOf(server: string, take: Take, line: number): Pick<Seen, 'log' | 'isCut' | 'commit'> {
    const commit = take('commit', numberOf);
    const entry = take('entry', text => this.#logs.entry(server, text));
    const whole = take('log', text => this.#logs.cellsOf(text, this.#terms.highest));
    const log = whole === null ? null : this.#logs.whole(server, whole, commit ?? 0);
    const isCut = whole !== null && log === null;
    if (isCut) this.#lacking ??= { line, server };
    if (commit !== null) this.#logs.commits(server, commit);
    return { log: entry ?? log, isCut, commit };
  }

  #taker(fields: Fields, line: number): Take {
    return (name, read) => {
      const text = fields[name];
      if (text === undefined) return null;
      const value = read(text);
      if (value !== null) this.#told.add(name === 'entry' ? 'log' : name);
      else if (name === 'log') this.#mayLag = true;
      return value ?? this.#leaveOut(line, `${name}=${text}`);
    };
  }

  #leaveOut(line: number, text: string): null {
    this.#unread ??= { line, text: text.slice(0, UNREAD_SHOWN) };
    return null;
  }

  /** A time of day counts from the first one. Whole seconds are too coarse to draw anything by. */
  #timeOf(text: string): number | null {
    if (!text.includes(':')) return numberOf(text);
    const [hours, minutes, seconds, fraction] = text.split(/[:.,]/);
    const ofDay = (Number(hours) * 60 + Number(minutes)) * 60 + Number(`${seconds}.${fraction}`);
    if (Number.isNaN(ofDay)) return null;
    this.#midnight ??= ofDay * 1_000;
    const since = ofDay * 1_000 - this.#midnight;
    // A little before the first line: of two servers that wrote at the same time one was later to print.
    return Math.max(0, since < -DAY_MS / 2 ? since + DAY_MS : since);
  }
}

const UNREAD_SHOWN = 60;

/** Some count from -1 until there is anything. */
function numberOf(text: string): number | null {
  const value = Number.parseFloat(text);
  return Number.isFinite(value) ? Math.max(0, value) : null;
}
