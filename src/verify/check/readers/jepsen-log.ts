// Finds the events in the text forms of a Jepsen history. Only the prefix of a line differs between them:
//
//   history.txt    4  :invoke  :cas  [3 1]
//   jepsen.log     2024-03-01 10:00:00,123{GMT}  INFO  [jepsen worker 4] jepsen.util: 4  :invoke  :cas  [3 1]
//   console        INFO [2024-03-01 10:00:00,123] jepsen worker 4 - jepsen.util 4  :invoke  :cas  [3 1]
//   early logs     INFO  jepsen.util - 4  :invoke  :cas  [3 1]

import { type EdnValue, readEdn } from './edn.ts';

export interface JepsenEvent {
  readonly process: number;
  readonly type: string;
  readonly f: string;
  /** Undefined in histories of one register. */
  readonly key?: EdnValue | undefined;
  readonly value: EdnValue;
  /** Whether the event carries an error in addition to its type. */
  readonly hasError: boolean;
}

/** No two neighbouring parts match the same characters, so the search takes linear time. */
const EVENT = /(?:^|jepsen\.(?:util|print)(?::|\s+-)?\s)\s*(\d+)\s+:([\w-]+)\s+:([\w-]+)/;
/** A placeholder for a value that can't be parsed. No model accepts it where a value is needed. */
const UNREADABLE = { keyword: 'unreadable' };

/** Parses the events in a log, and skips all other lines. */
export function logEvents(text: string): JepsenEvent[] {
  const events: JepsenEvent[] = [];
  for (const line of text.split(/[\r\n]/)) {
    const match = EVENT.exec(line);
    if (match === null) continue;
    const values = valuesOf(line.slice(match.index + match[0].length));
    events.push({
      process: Number(match[1]),
      type: match[2]!,
      f: match[3]!,
      value: values.length === 0 ? UNREADABLE : values[0]!,
      hasError: values.length > 1,
    });
  }
  return events;
}

function valuesOf(text: string): EdnValue[] {
  try {
    return readEdn(text);
  } catch {
    return [];
  }
}
