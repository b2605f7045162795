// `kontiki run`: takes its settings from flags and variables, and ends on a signal.

import { constants } from 'node:os';
import { looksLikeUrl } from '../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../core/base/errors.ts';
import { checkExpandedOrFound } from '../../core/base/system-unexpanded.ts';
import { plainValue, wholeValue } from '../../core/base/variables.ts';
import { collectOrphans } from '../../library/run/process/orphans.ts';
import type { RunOptions } from '../../library/run/run.ts';
import { runApplication } from '../../library/run/run.ts';
import { UnusableState } from '../../library/run/state/run-state.ts';
import { openStore } from '../backup/open-store.ts';
import { tuneCollector } from '../serve/gc-tuning.ts';
import type { CliContext, Environment } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, reporting, usageError } from '../terminal/report.ts';
import { printable } from '../terminal/table.ts';
import { parsePort } from '../terminal/values.ts';
import { type DataFlags, dataSettingsOf } from './data-settings.ts';
import { ELECTION_MS_MIN, parseElectionTimeout } from './election-timeout.ts';
import { freeBuffersInTime } from './free-buffers.ts';
import { type PortFlags, portSettingsOf } from './port-settings.ts';
import { type LogFlags, runLogger } from './run-log.ts';

export interface RunFlags extends DataFlags, LogFlags, PortFlags {
  readonly ready: string;
  readonly port?: number;
  readonly dataDir?: string;
  readonly release?: string;
  readonly backup?: string;
  readonly electionTimeout?: number;
  readonly startTimeout: number;
  readonly stopTimeout: number;
}

const PORT = 3000;
const NAME = 'app';
const TOKEN_CHARS_MIN = 16;
/** The heap has an entry for each file, and the garbage that V8 allows is a share of the heap. */
const HEAP_GROWTH_PERCENT = 20;
/** With these, any time of the last week can be restored. */
const BACKUPS = { continuous: true, cron: '0 3 * * *', keep: 8 };
const TLS_VARIABLES = [
  'KONTIKI_PEER_CERT_FILE',
  'KONTIKI_PEER_KEY_FILE',
  'KONTIKI_PEER_TRUSTED_CA_FILE',
] as const;
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;
/** The STOPSIGNAL of the images of nginx and of Apache. Process 1 would ignore them until it is killed. */
const IMAGE_SIGNALS = ['SIGQUIT', 'SIGWINCH'] as const;
/** npm passes a Ctrl-C on to a process that the terminal has signalled too. */
const DUPLICATE_MS = 1000;

export function run(this: CliContext, flags: RunFlags, ...command: string[]): Promise<void> {
  collectOrphans();
  const { env } = this.process;
  return reporting(this, async () => {
    const settings = settingsOf(flags, env);
    const logger = runLogger(this.process, flags, name => variable(env, name));
    tuneCollector(HEAP_GROWTH_PERCENT);
    freeBuffersInTime();
    const location = flags.backup ?? variable(env, 'KONTIKI_BACKUP');
    const opened = location === undefined ? undefined : await openStore(location, env);
    const backups = opened && { ...BACKUPS, store: opened.store };
    const backupDirectory = location === undefined || looksLikeUrl(location) ? undefined : location;
    try {
      const signal = stopSignal();
      await runApplication({ ...settings, command, backups, backupDirectory, logger, signal });
      return ExitCode.OK;
    } catch (error) {
      if (!(error instanceof KontikiError || error instanceof UnusableState)) throw error;
      const isUsage = error instanceof KontikiError && error.code === 'INVALID_OPTION';
      const headline = printable(error instanceof KontikiError ? error.text : messageOf(error));
      throw new CliError({
        headline,
        details: [],
        exitCode: isUsage ? ExitCode.USAGE : ExitCode.FAILED,
      });
    } finally {
      opened?.close?.();
    }
  });
}

/** The options of `kontiki run` from its flags and variables. Throws a usage error or INVALID_OPTION. */
export function settingsOf(
  flags: RunFlags,
  env: Environment,
): Omit<RunOptions, 'command' | 'backups' | 'backupDirectory' | 'logger' | 'signal'> {
  const sqlToken = variable(env, 'KONTIKI_SQL_TOKEN');
  if (sqlToken !== undefined && sqlToken.length < TOKEN_CHARS_MIN)
    throw usageError(`KONTIKI_SQL_TOKEN must have at least ${TOKEN_CHARS_MIN} characters.`, [
      'openssl rand -hex 32     makes one',
    ]);
  const dataDir = flags.dataDir ?? variable(env, 'KONTIKI_DATA_DIR');
  if (dataDir !== undefined) checkExpandedOrFound('--data-dir', dataDir);
  return {
    data: dataSettingsOf(flags, env),
    ready: flags.ready,
    sqlToken,
    ...portSettingsOf(flags, env),
    startMs: flags.startTimeout,
    stopMs: flags.stopTimeout,
    name: variable(env, 'KONTIKI_NAME') ?? NAME,
    dataDir,
    release: flags.release ?? wholeValue(env['KONTIKI_RELEASE'] ?? ''),
    host: variable(env, 'HOST'),
    port: flags.port ?? parsedIn(env, 'PORT', parsePort) ?? PORT,
    adminPort: parsedIn(env, 'KONTIKI_ADMIN_PORT', parsePort),
    electionMs:
      flags.electionTimeout ??
      parsedIn(env, 'KONTIKI_ELECTION_TIMEOUT', parseElectionTimeout) ??
      ELECTION_MS_MIN,
    tls: tlsOf(env),
  };
}

function tlsOf(env: Environment): RunOptions['tls'] {
  const [certFile, keyFile, caFile] = TLS_VARIABLES.map(name => variable(env, name));
  if (certFile && keyFile && caFile) return { certFile, keyFile, caFile };
  if (certFile ?? keyFile ?? caFile)
    throw usageError(`Set all of ${TLS_VARIABLES.join(', ')}, or none.`);
  return undefined;
}

function parsedIn(
  env: Environment,
  name: string,
  parse: (text: string) => number,
): number | undefined {
  const text = variable(env, name);
  try {
    return text === undefined ? undefined : parse(text);
  } catch (error) {
    throw usageError(`${name} is not valid: ${messageOf(error)}.`);
  }
}

function variable(env: Environment, name: string): string | undefined {
  return plainValue(env[name] ?? '') || undefined;
}

/** A later Ctrl-C exits at once. */
function stopSignal(): AbortSignal {
  const stop = new AbortController();
  let firstAt: number | undefined;
  // A terminal sends SIGWINCH when its size changes.
  const ofImage = IMAGE_SIGNALS.filter(one => one !== 'SIGWINCH' || !process.stdout.isTTY);
  for (const signal of [...SIGNALS, ...(process.pid === 1 ? ofImage : [])])
    process.on(signal, () => {
      firstAt ??= performance.now();
      if (signal === 'SIGINT' && performance.now() - firstAt > DUPLICATE_MS)
        process.exit(128 + constants.signals[signal]);
      stop.abort(signal);
    });
  return stop.signal;
}
