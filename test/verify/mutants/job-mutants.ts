// Planted bugs of scheduled runs: timeouts, retries, manual runs, cancellation and competing definitions.

import type { Mutant } from './mutant.ts';

const FOLDER = 'src/shared/coordination/schedules';
const SCENES = 'src/library/node/calls/schedule-runs.long.test.ts';

function planted(
  name: string,
  trap: string,
  [file, find, replace]: [string, string, string],
): Mutant {
  return { name, trap, stack: 'node', edits: [{ file: `${FOLDER}/${file}`, find, replace }] };
}

const STORED_MUTANTS = [
  planted('stored-run-not-in-snapshot', 'a snapshot leaves out the queued run of a one-off job', [
    'stored/image.ts',
    'if (runs.length > 0) found',
    'if (runs.length > 1) found',
  ]),
  planted('stored-snapshot-shares-runs', 'a run changes while its snapshot is written', [
    'stored/image.ts',
    'found.runs = runs.map(run => ({ ...run }));',
    'found.runs = runs;',
  ]),
  planted('stored-job-due-again', 'a snapshot forgets that a one-off job was due', [
    'stored/image.ts',
    'if (until !== NOT_QUEUED) found',
    'if (until === null) found',
  ]),
  planted('upsert-keeps-old-data', 'an upsert changes the time and not the data', [
    'stored/stored-table.ts',
    '    schedule.stored = stored;\n',
    '',
  ]),
  planted(
    'moved-job-due-early',
    'the announcement of the old time starts a job that was just moved',
    ['run-queue.ts', '  if (isPending && until < at) return [];\n', ''],
  ),
  planted('removed-job-runs', 'remove() does not look among the stored schedules', [
    'schedule-table.ts',
    '    if (schedule.stored !== undefined) return this.#stored.remove(name);\n',
    '',
  ]),
  planted('failed-job-vanishes', 'a one-off job that has failed is removed like one that is done', [
    'stored/stored-table.ts',
    "oneOffEnd(schedule) === 'finished'",
    'oneOffEnd(schedule) !== null',
  ]),
];

export const JOB_MUTANTS: readonly Mutant[] = [
  ...STORED_MUTANTS.map(mutant => ({ ...mutant, plan: 'stored' })),
  planted(
    'timeout-waits-for-the-function',
    'a run that ignores its timeout still blocks the schedule',
    ['execution.ts', '      this.#settle(verdict);\n', ''],
  ),
  {
    ...planted(
      'hung-run-keeps-its-token',
      'the next run shares its token with a function that has timed out',
      [
        'runner.ts',
        "result.outcome === 'failed' ? 'continue' : 'release'",
        "result.outcome !== 'interrupted' ? 'continue' : 'release'",
      ],
    ),
    scene: [SCENES, 'a hung run times out'],
  },
  planted('retries-not-counted', 'a run that keeps failing is retried for ever', [
    'run-queue.ts',
    '    run.failures = (run.failures ?? 0) + 1;\n',
    '',
  ]),
  planted('retry-without-delay', 'any announcement of the leader ends the delay of a retry', [
    'run-queue.ts',
    'if (at <= now) delete run.retry;',
    'if (at <= now + inMs) delete run.retry;',
  ]),
  planted('manual-run-missed', 'the next due time replaces a run that runNow() has queued', [
    'run-queue.ts',
    'return attempt === 0 && isManual !== true;',
    'return attempt === 0;',
  ]),
  planted('cancelled-run-repeated', 'cancel() confirms a run that then fails and is retried', [
    'run-queue.ts',
    'if (run.token !== 0) run.isCancelled = true;',
    'if (run.token !== 0) return run.due;',
  ]),
  planted('withdrawn-definition-stays', 'the definition of a release outlives its last node', [
    'versions.ts',
    'schedule.versions = schedule.versions!.filter(({ nodes }) => nodes.length > 0);',
    '',
  ]),
  {
    ...planted(
      'definition-flaps',
      'each node of the old release that starts takes the schedule back',
      ['versions.ts', 'Math.min(known.since, since)', 'since'],
    ),
    scene: [SCENES, 'a canary rules until it closes'],
  },
  {
    ...planted(
      'crashed-canary-stays',
      'nobody asks whether the node with the newest definition is alive',
      ['workers.ts', 'unanswered > UNANSWERED_MAX ? [node] : []', 'unanswered < 0 ? [node] : []'],
    ),
    scene: [SCENES, 'a canary rules until it crashes'],
  },
  {
    ...planted(
      'drain-gives-up-its-lock',
      'close() stops renewing the lock of a run that it waits for',
      ['log-schedules.ts', '    if (drains.length > 0) await Promise.all(drains);\n', ''],
    ),
    scene: [SCENES, 'lets a run that outlasts its TTL finish'],
  },
];
