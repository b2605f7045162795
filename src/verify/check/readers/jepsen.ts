// Reads Jepsen histories of one register, or of strings by key. They are either EDN with one map per event, or lines of
// text (jepsen-log.ts):
//
//   {:process 4, :type :invoke, :f :write, :value 2}
//   {:process 4, :type :invoke, :f :append, :key "a", :value "x"}
//   INFO  jepsen.util - 4  :invoke  :cas  [3 1]
//
// `:ok` is a success, and `:fail` had no effect. `:info` has an unknown outcome, and its process is never used again.

import { HistoryError, type Operation } from '../history.ts';
import type {
  AppendInput,
  AppendOutput,
  RegisterInput,
  RegisterOutput,
  RegisterValue,
} from '../models.ts';
import { type EdnValue, readEdn } from './edn.ts';
import { historyText, nonEmpty } from './history-text.ts';
import { type JepsenEvent, logEvents } from './jepsen-log.ts';

/** Converts the events of one kind of object to a model's inputs and outputs. */
interface EventMapping<In, Out> {
  input(event: JepsenEvent): In;
  output(input: In, event: JepsenEvent): Out;
  /** The output that a `:fail` event implies; undefined if it implies none. */
  refusal(input: In, event: JepsenEvent): Out | undefined;
}

/**
 * Reads EDN maps or a log; a log may hold any other lines. Times are ordinals of the events. Throws a
 * HistoryError if the text has no operation.
 */
export function readJepsenRegister(text: string): Operation<RegisterInput, RegisterOutput>[] {
  return assemble(eventsOf(text), REGISTER);
}

/** Reads puts, appends and gets of strings, identified by each event's `:key`. For use with `appendModel`. */
export function readJepsenAppend(text: string): Operation<AppendInput, AppendOutput>[] {
  return assemble(eventsOf(text), TEXTS);
}

function eventsOf(file: string): JepsenEvent[] {
  const text = historyText(file);
  const logged = logEvents(text);
  const events = logged.length > 0 || !/^\s*[[{(;#]/.test(text) ? logged : ednEvents(text);
  return nonEmpty(events, 'the history.edn, history.txt or jepsen.log of a Jepsen test');
}

function ednEvents(text: string): JepsenEvent[] {
  let values = readEdn(text);
  if (values.length === 1 && Array.isArray(values[0])) values = values[0] as EdnValue[];
  const events: JepsenEvent[] = [];
  for (const item of values) {
    if (!(item instanceof Map)) throw new HistoryError('an event is not a map');
    const fields = new Map<string, EdnValue>();
    for (const [key, field] of item as ReadonlyMap<EdnValue, EdnValue>) {
      const name = keywordOf(key);
      if (name !== undefined) fields.set(name, field);
    }
    const process = fields.get('process');
    if (process === undefined && fields.has('f'))
      throw new HistoryError('an event has no :process');
    // The nemesis injects faults, and is not a client.
    if (typeof process !== 'number') continue;
    const type = keywordOf(fields.get('type')) ?? '';
    const f = keywordOf(fields.get('f')) ?? '';
    const hasError = (fields.get('error') ?? null) !== null;
    const value = fields.get('value') ?? null;
    events.push({ process, type, f, key: fields.get('key'), value, hasError });
  }
  return events;
}

function assemble<In, Out>(
  events: readonly JepsenEvent[],
  mapping: EventMapping<In, Out>,
): Operation<In, Out>[] {
  const history: Operation<In, Out>[] = [];
  const open = new Map<number, number>();
  for (let time = 0; time < events.length; time++) {
    const event = events[time]!;
    const { process } = event;
    const at = open.get(process);
    if (event.type === 'invoke') {
      if (at !== undefined) throw new HistoryError(`process ${process} invokes twice at ${time}`);
      open.set(process, history.length);
      const input = mapping.input(event);
      history.push({ process, callTime: time, returnTime: Infinity, input, outcome: 'unknown' });
      continue;
    }
    if (at === undefined)
      throw new HistoryError(`process ${process} returns without an invocation at ${time}`);
    if (event.f !== events[history[at]!.callTime]!.f)
      throw new HistoryError(`process ${process} returns from another operation at ${time}`);
    // After :info the process stays open for ever, which is what its unknown outcome means.
    if (event.type === 'info') continue;
    open.delete(process);
    history[at] = returned(history[at]!, event, time, mapping);
  }
  return history;
}

function returned<In, Out>(
  op: Operation<In, Out>,
  event: JepsenEvent,
  returnTime: number,
  mapping: EventMapping<In, Out>,
): Operation<In, Out> {
  if (event.type === 'ok') {
    return { ...op, returnTime, outcome: 'ok', output: mapping.output(op.input, event) };
  }
  if (event.type !== 'fail') {
    throw new HistoryError(`unknown event type ${event.type} at ${returnTime}`);
  }
  const output = mapping.refusal(op.input, event);
  if (output === undefined) return { ...op, returnTime, outcome: 'failed' };
  return { ...op, returnTime, outcome: 'ok', output };
}

const REGISTER: EventMapping<RegisterInput, RegisterOutput> = {
  input: event => {
    switch (event.f) {
      case 'read':
        return { kind: 'read' };
      case 'write':
        return { kind: 'write', value: registerValue(event.value) };
      case 'cas': {
        if (!Array.isArray(event.value) || event.value.length !== 2) {
          throw new HistoryError('a cas needs a pair of values');
        }
        const [from, to] = event.value as EdnValue[];
        return { kind: 'cas', from: registerValue(from!), to: registerValue(to!) };
      }
      default:
        throw new HistoryError(`unknown operation ${event.f}`);
    }
  },
  output: (input, event) => {
    if (input.kind === 'read') return { value: registerValue(event.value) };
    return input.kind === 'cas' ? { swapped: true } : {};
  },
  // A compare-and-set that found a different value has a result. If the event has an error or lacks its values, the
  // request may never have arrived.
  refusal: (input, event) => {
    const answered = input.kind === 'cas' && Array.isArray(event.value) && !event.hasError;
    return answered ? { swapped: false } : undefined;
  },
};

function registerValue(value: EdnValue): RegisterValue {
  if (value === null || typeof value === 'number' || typeof value === 'string') return value;
  throw new HistoryError('a register value must be a number, a string or nil');
}

const TEXTS: EventMapping<AppendInput, AppendOutput> = {
  input: event => {
    const key = textOf(event.key);
    switch (event.f) {
      case 'get':
        return { kind: 'get', key };
      case 'put':
      case 'append':
        return { kind: event.f, key, value: textOf(event.value) };
      default:
        throw new HistoryError(`unknown operation ${event.f}`);
    }
  },
  output: (input, event) => {
    if (input.kind !== 'get') return null;
    return event.value === null ? '' : textOf(event.value);
  },
  refusal: () => undefined,
};

function textOf(value: EdnValue | undefined): string {
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  throw new HistoryError('keys and values must be strings or numbers');
}

function keywordOf(value: EdnValue | undefined): string | undefined {
  if (value === null || value === undefined || typeof value !== 'object') return undefined;
  return 'keyword' in value ? value.keyword : undefined;
}
