// `kontiki playground`: opens the lessons, the sandbox and the simulation viewer in a local browser.

import { silentLogger } from '../../etcd/server/config/logger.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError, reporting } from '../terminal/report.ts';
import { StopSignals } from '../terminal/signals.ts';
import { openBrowser, type PageServer, servePage } from './page-server.ts';

export interface PlaygroundFlags {
  readonly port: number;
  readonly noOpen: boolean;
}

export function playground(this: CliContext, flags: PlaygroundFlags): Promise<void> {
  return reporting(this, async () => {
    await showPage(this, '', flags);
    return ExitCode.OK;
  });
}

/** Serves the playground until SIGINT or SIGTERM. The URL `fragment` selects the initial view. */
export async function showPage(
  context: CliContext,
  fragment: string,
  { port, noOpen }: PlaygroundFlags,
): Promise<void> {
  const signals = new StopSignals(silentLogger);
  const page = await listen(port);
  try {
    const url = `${page.url}${fragment}`;
    context.process.stdout.write(`playground  ${url}\n            Ctrl-C stops it\n`);
    // Without a terminal there is probably no browser either.
    if (!noOpen && context.process.stdout.isTTY === true) openBrowser(url);
    await signals.first;
  } finally {
    page.close();
    signals.close();
  }
}

async function listen(port: number): Promise<PageServer> {
  try {
    return await servePage(port);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    throw new CliError({
      headline: `Port ${port} is in use by another process.`,
      details: [['next', ['kontiki playground     takes any free port']]],
      exitCode: ExitCode.FAILED,
    });
  }
}
