// `kontiki serve`: runs a server until a signal or a failure ends it.

import { KontikiError } from '../../core/base/errors.ts';
import { ConfigError } from '../../etcd/server/config/config.ts';
import type { Logger } from '../../etcd/server/config/logger.ts';
import { serveUntilEnd } from '../../etcd/server/runtime/serve-loop.ts';
import { EtcdServer } from '../../etcd/server/server.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { ownCommand } from '../terminal/own-command.ts';
import { CliError, reporting } from '../terminal/report.ts';
import { StopSignals } from '../terminal/signals.ts';
import { styleFor } from '../terminal/style.ts';
import { discovered } from './discovery.ts';
import { tuneCollector } from './gc-tuning.ts';
import { nodeFailureReport, stopReport } from './node-advice.ts';
import { openLog } from './open-log.ts';
import { type ServeSettings, serveSettings } from './serve-config.ts';
import { serveHelp, serveVersion } from './serve-help.ts';
import { notifyReady } from './systemd.ts';

export function serve(context: CliContext, args: readonly string[]): Promise<void> {
  const { stdout } = context.process;
  return reporting(context, async () => {
    if (args.some(arg => /^--?(help|h)$/.test(arg))) {
      stdout.write(serveHelp());
    } else if (args.some(arg => /^--?version$/.test(arg))) {
      stdout.write(serveVersion());
    } else {
      await run(context, serveSettings(args, context.process.env));
    }
    return ExitCode.OK;
  });
}

async function run(context: CliContext, settings: ServeSettings): Promise<void> {
  const { logger, finish } = openLog(context.process, settings.log);
  for (const warning of settings.warnings) logger.warn(warning);
  const signals = new StopSignals(logger);
  logUncaught(logger);
  tuneCollector();
  // Node defines this global as a getter. Make it a plain value, because every turn reads the clock several times.
  Object.defineProperty(globalThis, 'performance', { value: performance, writable: true });
  try {
    const { config, discovery } = settings;
    const failure = await serveUntilEnd({
      autoMembers: config.autoMembers,
      stopRequested: signals.first,
      start: async options =>
        EtcdServer.start(await discovered(config, discovery, logger), logger, options),
      onReady(server) {
        notifyReady(context.process.env, logger);
        hint(context, settings, server);
      },
    }).catch(reportFailedStart);
    if (failure !== null) throw new CliError(stopReport(failure));
  } finally {
    await finish();
    signals.close();
  }
}

/** The state of a process with an uncaught error is unknown, so it ends; its disk is crash-safe. */
function logUncaught(logger: Logger): void {
  process.once('uncaughtException', (error: Error) => {
    logger.error('uncaught error, exiting', { error: String(error), stack: error?.stack });
    process.exit(ExitCode.FAILED);
  });
}

function reportFailedStart(error: unknown): never {
  // The settings are already validated, so the cause is the environment: ports, files or other servers.
  if (error instanceof ConfigError) {
    const headline = `The server can't start: ${error.message}.`;
    throw new CliError({ headline, details: [], exitCode: ExitCode.FAILED });
  }
  if (!(error instanceof KontikiError)) throw error;
  throw new CliError(nodeFailureReport("The server can't start.", error));
}

/** Prints example commands if stderr is a terminal. */
function hint({ process }: CliContext, { config }: ServeSettings, server: EtcdServer): void {
  const { stderr, env } = process;
  if (stderr.isTTY !== true) return;
  const { bold, dim } = styleFor(stderr, env);
  const [url = ''] = server.clientUrls;
  stderr.write(
    `\n${bold(`${config.name} is ready: ${url}`)}\n` +
      dim(`  ${ownCommand(env)} put greeting hello --endpoints ${url}\n`) +
      dim(`  ${ownCommand(env)} status --endpoints ${url}\n`) +
      dim('  Ctrl-C stops\n\n'),
  );
}
