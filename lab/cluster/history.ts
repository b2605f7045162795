// The operations of the clients in part 3. Each result of a get is checked for linearizability when it is returned.

import type { Operation, Verdict } from '../../src/verify/check/history.ts';
import { reduce } from '../../src/verify/check/linearizability/minimize.ts';
import { checkLinearizable } from '../../src/verify/check/linearizability/wgl.ts';
import { type AppendInput, type AppendOutput, appendModel } from '../../src/verify/check/models.ts';
import type { LabOperation } from '../../ui/engine/lab-history.ts';
import { serverName } from './failure.ts';

const CHECKER_STEPS_MAX = 5_000_000;
const VALUE_SHOWN = 60;
/** Stands for each value that is not the beginning of any result. */
const UNREAD = '\0';

type KvOperation = Operation<AppendInput, AppendOutput>;

export type ClientOperation = { -readonly [Field in keyof KvOperation]: KvOperation[Field] } & {
  readonly calledMs: number;
  returnedMs: number | null;
};

/** A smallest set of operations on one key that no order explains. */
export interface Contradiction {
  /** In the order of their calls. */
  readonly operations: readonly ClientOperation[];
  /** The get that has returned last. */
  readonly get: ClientOperation;
  /** A part of the result that no client has written to the key. */
  readonly foreign: string | undefined;
  /** A write whose value is in the result more often than it was written. */
  readonly repeated: ClientOperation | undefined;
  /** A write that had returned before the get was called, and whose value is not in the result, or too rarely. */
  readonly missing: ClientOperation | undefined;
  /** The number of writes with the value of `missing` that had returned before the get was called. */
  readonly equalWrites: number;
}

export class History {
  readonly #byKey = new Map<string, ClientOperation[]>();
  #clock = 0;

  get operations(): ClientOperation[] {
    return [...this.#byKey.values()].flat();
  }

  call(client: number, input: AppendInput, nowMs: number): ClientOperation {
    const operation: ClientOperation = {
      process: client,
      input,
      outcome: 'unknown',
      callTime: this.#clock++,
      returnTime: Infinity,
      calledMs: nowMs,
      returnedMs: null,
    };
    if (!this.#byKey.has(input.key)) this.#byKey.set(input.key, []);
    this.#byKey.get(input.key)!.push(operation);
    return operation;
  }

  /** Records the result, and judges the operations on its key. A write that returns can always come last. */
  returned(operation: ClientOperation, output: AppendOutput, nowMs: number): Verdict {
    Object.assign(operation, { output, outcome: 'ok', returnedMs: nowMs });
    operation.returnTime = this.#clock++;
    const { kind, key } = operation.input;
    return kind === 'get' ? verdictOn(this.#byKey.get(key)!) : 'legal';
  }

  /** For a get whose result was illegal. */
  contradiction(get: ClientOperation): Contradiction {
    const all = this.#byKey.get(get.input.key)!;
    // A result does not show which of two equal writes it has, so they are kept or left out together.
    const groups = [...Map.groupBy(all.keys(), i => writtenBy(all[i]!) || i).values()];
    const indexesIn = (kept: Iterable<number>): number[] => [...kept].flatMap(i => groups[i]!);
    const isIllegal = (kept: ReadonlySet<number>): boolean =>
      verdictOn(restricted(all, new Set(indexesIn(kept)))) === 'illegal';
    const smallest = indexesIn(reduce([...groups.keys()], isIllegal));
    const operations = all.filter((_, i) => smallest.includes(i));
    const parts = partsOf(get);
    const countOf = (write: ClientOperation): number =>
      parts.filter(part => part === writtenBy(write)).length;
    const writes = operations.filter(one => writtenBy(one) !== null);
    const equalTo = (write: ClientOperation): ClientOperation[] =>
      writes.filter(one => writtenBy(one) === writtenBy(write));
    const last = writes.at(-1);
    const returned = last ? equalTo(last).filter(one => one.returnTime < get.callTime) : [];
    const isMissing =
      last !== undefined && writtenBy(last) !== '' && countOf(last) < returned.length;
    return {
      operations,
      get,
      foreign: parts.find(part => !all.some(one => writtenBy(one) === part)),
      repeated: writes.find(write => countOf(write) > equalTo(write).length),
      missing: isMissing ? returned.at(-1) : undefined,
      equalWrites: returned.length,
    };
  }

  /** In the results, `…` replaces the values of the writes that are not shown. */
  shown({ operations, get }: Contradiction): LabOperation[] {
    const others = this.#byKey.get(get.input.key)!.filter(one => !operations.includes(one));
    const hidden = new Set(others.map(writtenBy));
    return operations.map(one => {
      const parts = partsOf(one).map(part => (hidden.has(part) ? '…' : part));
      const result = quoted(parts.join('').replace(/…+/g, '…'));
      return {
        client: serverName(one.process),
        calledAt: one.calledMs,
        returnedAt: one.returnedMs,
        span: [one.callTime, one.returnedMs === null ? null : one.returnTime],
        text: one.input.kind === 'get' ? `${callText(one)} → ${result}` : callText(one),
        isWrong: one === get,
      };
    });
  }
}

/** Returns a text such as `append("k", "a;")`. */
export function callText({ input }: ClientOperation): string {
  const args = input.kind === 'get' ? [input.key] : [input.key, input.value];
  return `${input.kind}(${args.map(quoted).join(', ')})`;
}

export function quoted(value: string): string {
  return JSON.stringify(value.length > VALUE_SHOWN ? `${value.slice(0, VALUE_SHOWN)}…` : value);
}

function writtenBy({ input }: KvOperation): string | null {
  return input.kind === 'get' ? null : input.value;
}

/** Splits a result into the values of single writes. The scenarios end each value but '' with `;`. */
function partsOf({ output }: KvOperation): string[] {
  return output ? output.split(/(?<=;)/) : [];
}

/**
 * Returns the history as if only the kept operations had been called. The value of another append is cut out of each
 * result, and a get that has read another put is left out. Neither step can make a linearizable history illegal.
 */
function restricted(all: readonly KvOperation[], kept: ReadonlySet<number>): KvOperation[] {
  const others = all.filter((_, i) => !kept.has(i));
  const dropped = new Map(others.map(one => [writtenBy(one), one.input.kind]));
  const emptied = others.find(({ input }) => input.kind === 'put' && input.value === '');
  const puts = new Set(all.filter(({ input }) => input.kind === 'put').map(writtenBy));
  // A put of '' leaves no value in a result. Each later get that begins with no other put may have read it.
  const mayHaveReadEmpty = (one: KvOperation): boolean =>
    one.input.kind === 'get' &&
    one.returnTime > (emptied?.callTime ?? Infinity) &&
    !partsOf(one).some(part => puts.has(part));
  return all
    .filter((one, i) => kept.has(i) && !partsOf(one).some(part => dropped.get(part) === 'put'))
    .filter(one => !mayHaveReadEmpty(one))
    .map(one => {
      const parts = partsOf(one).filter(part => !dropped.has(part));
      return one.output ? { ...one, output: parts.join('') } : one;
    });
}

/** Merges the states that no get can have read, because concurrent appends have too many orders to try them all. */
function verdictOn(operations: readonly KvOperation[]): Verdict {
  const model = appendModel();
  const step: typeof model.step = (state, input, output) => {
    const next = model.step(state, input, output);
    if (next === undefined || input.kind !== 'append') return next;
    return operations.findLast(one => one.output?.startsWith(next)) ? next : UNREAD;
  };
  return checkLinearizable(operations, { ...model, step }, { stepsMax: CHECKER_STEPS_MAX }).verdict;
}
