// `kontiki status`: shows the cluster's health as a summary line and a table. Works without a leader.

import { buildCommand } from '@stricli/core';
import { asksConsole, checkNoUrlFlags, type UrlFlags, urlFlags } from '../console/connection.ts';
import { consoleStatus } from '../console/status.ts';
import type { CliContext } from '../terminal/context.ts';
import { connectionAdvice } from '../terminal/failure.ts';
import { CliError } from '../terminal/report.ts';
import {
  type ClientFlags,
  clientAliases,
  clientFlags,
  runClientCommand,
} from '../terminal/session.ts';
import { viewCluster } from './cluster-view.ts';
import { formatProblems } from './status-problems.ts';
import {
  assess,
  formatStatus,
  HEALTH_EXIT,
  jsonStatus,
  plainStatus,
  unknownStateReport,
} from './status-report.ts';

type StatusFlags = ClientFlags & UrlFlags;

async function status(this: CliContext, flags: StatusFlags): Promise<void> {
  if (asksConsole(flags)) return consoleStatus(this, flags);
  await runClientCommand(this, flags, async session => {
    checkNoUrlFlags(flags);
    const view = await viewCluster(session);
    if ('asked' in view) {
      const problems = view.asked.map(({ problem }) => problem);
      throw new CliError(unknownStateReport(view, connectionAdvice(session, problems)));
    }
    // A suggested command names the endpoints, so that it means the same cluster in another shell.
    const isFromEnvironment = session.endpointsGiven && flags.endpoints === undefined;
    const assessment = assess(view, {
      flags: session.endpointsFlag,
      ...(isFromEnvironment && { target: session.client.endpoints.join(',') }),
    });
    switch (session.format) {
      case 'json':
        session.printJson(jsonStatus(view, assessment));
        break;
      case 'plain':
        session.print(plainStatus(view, assessment));
        break;
      case 'table':
        session.print(
          formatStatus(view, assessment, session.style) +
            formatProblems(assessment.problems, session.style),
        );
    }
    return HEALTH_EXIT[assessment.health];
  });
}

export const statusCommand = buildCommand<StatusFlags, [], CliContext>({
  func: status,
  parameters: {
    flags: { ...clientFlags, ...urlFlags },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Show the health of the cluster',
    fullDescription: [
      'Fetches the member list, then the status of every member, waiting at most a second for each.',
      'With --user each has the whole --timeout, since a sign-in takes time.',
      'Endpoints that belong to different clusters count as degraded.',
      'On a terminal or with -o table, each problem is listed with its name, meaning and remedy.',
      'Exit codes: 0 healthy, 1 degraded, 2 unavailable (no leader), 3 no server reachable.',
    ].join('\n'),
  },
});
