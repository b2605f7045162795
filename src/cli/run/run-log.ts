// The launcher's log, in the form of the server's.

import type { Logger } from '../../core/base/log.ts';
import { LogOutput } from '../serve/log-output.ts';
import { logSettings } from '../serve/log-settings.ts';
import { openLog } from '../serve/open-log.ts';
import type { CliProcess } from '../terminal/context.ts';

export interface LogFlags {
  readonly logLevel?: string;
  readonly logFormat?: string;
}

/** Creates the logger of `kontiki run`. Throws a CliError for an unknown level or format. */
export function runLogger(
  process: CliProcess,
  flags: LogFlags,
  variable: (name: string) => string | undefined,
): Logger {
  const setting = (flag: string, given: string | undefined, name: string) => {
    const source = given === undefined ? name : `--${flag}`;
    return [flag, { text: given ?? variable(name) ?? '', source }] as const;
  };
  const given = new Map([
    setting('log-level', flags.logLevel, 'KONTIKI_LOG_LEVEL'),
    setting('log-format', flags.logFormat, 'KONTIKI_LOG_FORMAT'),
  ]);
  // The application's output passes through this stream, and a reader that has gone must not end the node.
  new LogOutput(process.stdout);
  return openLog(process, logSettings(given)).logger;
}
