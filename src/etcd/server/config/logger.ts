// Structured log lines: one JSON object each, on stderr, in the field names that etcd's own logs use,
// so that existing log pipelines and scripts that wait for a message go on working.

import type { AdviceListener } from '../../../core/base/advice/advice.ts';
import type { Host } from '../../../core/base/host.ts';

export type Level = 'debug' | 'info' | 'warn' | 'error';

export type Fields = Readonly<Record<string, unknown>>;

export interface Logger {
  debug(message: string, fields?: Fields): void;
  info(message: string, fields?: Fields): void;
  warn(message: string, fields?: Fields): void;
  error(message: string, fields?: Fields): void;
  /** Receives the advice of the last line as data, unless advice/member-advice.ts offers it. */
  readonly advise?: AdviceListener;
}

const LEVELS: readonly Level[] = ['debug', 'info', 'warn', 'error'];

export function isLevel(text: string): text is Level {
  return (LEVELS as readonly string[]).includes(text);
}

export type LogFormat = 'json' | 'console';

/** Creates the server's logger. `write` gets whole lines with their newline. */
export function jsonLogger(
  host: Host,
  level: Level,
  write: (line: string) => void,
  format: LogFormat = 'json',
): Logger {
  const line =
    (at: Level) =>
    (message: string, fields: Fields = {}) => {
      if (LEVELS.indexOf(at) < LEVELS.indexOf(level)) return;
      const record = {
        level: at,
        ts: new Date(host.clock.wall()).toISOString(),
        msg: message,
        ...fields,
      };
      write(
        `${format === 'json' ? JSON.stringify(record) : [record.ts, at, oneLine(message), JSON.stringify(fields)].join('\t')}\n`,
      );
    };
  return { debug: line('debug'), info: line('info'), warn: line('warn'), error: line('error') };
}

function oneLine(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};
