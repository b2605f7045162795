// The trace of the production core, as `kontiki sim --trace FILE` writes it, as something seen. An event
// names only the last entry of a log. The rest follows, since an entry of an index and a term has the
// same entries before it in every log, and the one leader of its term appended it behind its own last.

import { TRACE_VERSION, type TraceEvent } from '../../src/core/engine/raft/trace.ts';
import type { LogId } from '../../src/core/engine/raft/types.ts';
import { Problem } from './problem.ts';
import type { LineReader, Received, Seen } from './seen.ts';

export interface TimedEvent extends TraceEvent {
  readonly timeMs: number;
  /** When the message was sent that it received; missing in other steps and in old files. */
  readonly sentMs?: number;
  /** The other nodes that do not run at this moment. */
  readonly down?: readonly number[];
}

/** Ticks and heartbeats that change nothing would be nine of ten steps. */
export function isWorthSeeing({ rules, was, now, halt }: TraceEvent): boolean {
  if (halt !== null) return true;
  if (was.role !== now.role || was.term !== now.term || was.votedFor !== now.votedFor) return true;
  if (was.commitIndex !== now.commitIndex || was.last.index !== now.last.index) return true;
  return was.last.term !== now.last.term || rules.some(({ note }) => note.startsWith('not '));
}

export class TraceReader {
  /** The term of the entry before the one at (index, term). */
  readonly #before = new Map<string, number>();
  /** The terms of each server's entries. */
  readonly #logs = new Map<number, number[]>();
  #line = 0;
  #at = 0;
  #down: readonly number[] = [];

  read(event: TimedEvent): Seen | null {
    this.#line += 1;
    // Time goes on in a run: behind it stands the next one.
    const isAnew = event.timeMs < this.#at;
    this.#at = event.timeMs;
    if (isAnew) for (const known of [this.#before, this.#logs]) known.clear();
    if (isAnew) this.#down = [];
    this.#learn(event);
    const others = this.#changesOfOthers(event);
    if (!isWorthSeeing(event) && event.step > 1 && others.size === 0) return null;
    const { now, node, rules, input, from, timeMs } = event;
    const cause = from === 0 ? input : `${input} of S${from}`;
    const notes = rules.map(({ rule, note }) => (note === '' ? rule : `${rule}: ${note}`));
    return {
      line: this.#line,
      text: [cause, ...notes].join(' · '),
      server: `S${node}`,
      at: timeMs,
      term: now.term,
      role: event.halt === null ? now.role : 'down',
      vote: now.votedFor === 0 ? '' : `S${now.votedFor}`,
      commit: now.commitIndex,
      applied: now.appliedIndex,
      isAnew,
      hasRestarted: event.step === 1,
      log: this.#changeOf(node, now.last),
      isCut: false,
      message: receivedBy(event),
      others,
    };
  }

  #changesOfOthers({ down }: TimedEvent): Map<string, boolean> {
    const was = this.#down;
    const now = Array.isArray(down) ? down : [];
    this.#down = now;
    const changed = [...was, ...now].filter(id => was.includes(id) !== now.includes(id));
    return new Map(changed.map(id => [`S${id}`, was.includes(id)]));
  }

  /** Only a leader makes entries, one behind the other, all of its term. */
  #learn({ now, was }: TimedEvent): void {
    if (now.role !== 'leader') return;
    for (let index = was.last.index + 1; index <= now.last.index; index++) {
      const before = index === was.last.index + 1 ? was.last.term : now.term;
      this.#before.set(`${index}/${now.term}`, before);
    }
  }

  /** Back from the last entry to the place where the server has held the same before. */
  #changeOf(node: number, last: LogId): Seen['log'] {
    const log = this.#logs.get(node) ?? [];
    this.#logs.set(node, log);
    const fresh: number[] = [];
    let { index, term }: { index: number; term: number | undefined } = last;
    while (index > 0 && log[index - 1] !== term) {
      fresh.push(term ?? 0);
      term = this.#before.get(`${index}/${term}`);
      index -= 1;
    }
    if (fresh.length === 0 && index === log.length) return null;
    log.splice(index, Number.POSITIVE_INFINITY, ...fresh.reverse());
    const cells = fresh.map((of, i) => ({ index: index + 1 + i, term: of, ...COMMAND }));
    return { from: index + 1, cells };
  }
}

function receivedBy({ input, from, sentMs }: TimedEvent): Received | null {
  if (sentMs === undefined) return null;
  const kind = input.replace('receive ', '') as Received['kind'];
  return { from: `S${from}`, sentAt: sentMs, kind };
}

const COMMAND = { kind: 'command', text: '' } as const;

export function isTrace(line: string): boolean {
  return eventOf(line) !== null;
}

export class TraceLines implements LineReader {
  readonly #reader = new TraceReader();
  #damaged: number | null = null;
  verdict: string | null = null;

  /** A writer that was ended has left half a line, and after it nothing: only another line tells. */
  read(text: string, line: number): Seen | null {
    if (text === '') return null;
    if (this.#damaged !== null) throw new Problem('badTrace', String(this.#damaged));
    const event = eventOf(text);
    this.verdict ??= event === null ? verdictOf(text) : null;
    if (this.verdict !== null) return null;
    if (event === null) this.#damaged = line;
    else if (event.version !== TRACE_VERSION)
      throw new Problem('otherTrace', String(event.version));
    return event === null ? null : this.#reader.read(event);
  }
}

/** The last line of a run that broke something. */
function verdictOf(line: string): string | null {
  try {
    const { violation } = Object(JSON.parse(line)) as { violation?: unknown };
    return typeof violation === 'string' ? violation : null;
  } catch {
    return null;
  }
}

/** Null for any other text: many programs write JSON lines. */
function eventOf(line: string): TimedEvent | null {
  try {
    const event = Object(JSON.parse(line)) as Partial<TimedEvent>;
    const { timeMs, node, rules, was, now } = event;
    const isEvent = typeof timeMs === 'number' && typeof node === 'number' && rules && was && now;
    return isEvent ? (event as TimedEvent) : null;
  } catch {
    return null;
  }
}
