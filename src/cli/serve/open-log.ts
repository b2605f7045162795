// The logger of a server, with all of its outputs.

import { systemHost } from '../../core/base/system-host.ts';
import { jsonLogger, type Logger } from '../../etcd/server/config/logger.ts';
import type { CliProcess } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError } from '../terminal/report.ts';
import { LogFile, type Rotation } from './log-file.ts';
import { LogOutput } from './log-output.ts';
import type { LogSettings } from './log-settings.ts';

export interface OpenLog {
  readonly logger: Logger;
  /** Waits until rotated files have been compressed and removed. */
  finish(): Promise<unknown>;
}

/** Opens the log's outputs. Throws a CliError when a file can't be opened. */
export function openLog(process: CliProcess, settings: LogSettings): OpenLog {
  const failed = ({ message }: Error): void =>
    logger.warn('could not compress or remove older log files', { error: message });
  const files = settings.files.map(path => openFile(path, settings.rotation, failed));
  const outputs = [...settings.streams.map(name => process[name]), ...files].map(
    stream => new LogOutput(stream),
  );
  const write = (line: string): void => {
    for (const output of outputs) output.write(line);
  };
  const logger = jsonLogger(systemHost, settings.level, write, settings.format);
  return { logger, finish: () => Promise.all(files.map(file => file.cleanedUp)) };
}

function openFile(
  path: string,
  rotation: Rotation | null,
  failed: (error: Error) => void,
): LogFile {
  try {
    return new LogFile(path, rotation, failed);
  } catch (error) {
    const headline = `--log-outputs: can't write to ${path}: ${(error as Error).message}.`;
    throw new CliError({ headline, details: [], exitCode: ExitCode.FAILED });
  }
}
