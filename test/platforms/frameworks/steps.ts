// The checks of each application. A step throws, or returns its result as a line.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../support/process-ports.ts';
import { pause, until, WaitError } from '../../support/process-wait.ts';
import type { Application, Script } from './application.ts';
import { dueMs } from './journal.ts';

export const STEPS = { lines, development, 'rolling-update': rollingUpdate };

const LINES_MAX = 5;
const FOR_KONTIKI =
  /kontiki|joinCluster|serveRequests|\bnode\.|probe|@Cron|ShutdownHooks|NEXT_[A-Z]/i;
const DEADLINE_MS = 240_000;
const POLL_MS = 300;
/** Longer than the second that a run gets without a drain. */
const HELD_MS = 3000;

interface Replica {
  readonly script: Script;
  readonly port: number;
}

async function lines({ example, framework }: Application): Promise<string> {
  const all = framework.setUp.flatMap(file =>
    readFileSync(join(example, file), 'utf8').split('\n'),
  );
  const own = all.filter(line => FOR_KONTIKI.test(line));
  assert(own.length <= LINES_MAX, `too many lines for Kontiki:\n${own.join('\n')}`);
  return `${own.length} for Kontiki`;
}

async function development(app: Application): Promise<string> {
  const { journal } = app;
  const copy = app.checkOut('development', 1);
  const port = (await freePorts(1))[0]!;
  const variables = {
    PORT: `${port}`,
    KONTIKI_PEERS: join(app.folder, 'peers'),
    KONTIKI_ONE_MACHINE: 'true',
  };
  const script = app.run(copy, 'dev', variables);
  for (const release of [1, 2, 3]) {
    if (release > 1) app.edit(copy, release);
    await waitFor(`version ${release} of the job runs`, async () => {
      // Next.js loads a changed module at the next request. The first version must run without one.
      if (release > 1) await answers(app, { script, port });
      return journal.entries('end').filter(run => run.release === release).length >= 2;
    });
    await waitFor('the server answers', () => answers(app, { script, port }));
  }
  script.signalGroup('SIGINT');
  await waitFor('Ctrl-C ends the server', () => script.hasEnded);
  const releases = journal.entries('start').map(({ release }) => release);
  assert.deepEqual(releases, releases.toSorted(), 'old code ran after a reload');
  return `2 reloads, ${journal.checkNoRepeats()} runs, none twice`;
}

async function rollingUpdate(app: Application): Promise<string> {
  const { journal } = app;
  const variables = {
    NODE_ENV: 'production',
    KONTIKI_PEERS: (await freePorts(3)).map(port => `127.0.0.1:${port}`).join(),
    KONTIKI_SECRET: randomBytes(32).toString('hex'),
    KONTIKI_STORE: join(app.folder, 'store'),
  };
  mkdirSync(variables.KONTIKI_STORE);
  const start = async (copy: string): Promise<Replica> => {
    const port = (await freePorts(1))[0]!;
    const replica = { port, script: app.run(copy, 'start', { ...variables, PORT: `${port}` }) };
    await waitFor('a replica answers', () => answers(app, replica));
    return replica;
  };
  const before = await build(app, 1);
  const after = await build(app, 2);
  const old = await Promise.all([before, before, before].map(start));
  const updated: Replica[] = [];
  let drained = 0;
  while (old.length > 0) {
    const port = await holdRun(app);
    const running = old.findIndex(replica => replica.port === port);
    if (running !== -1) drained += 1;
    await stop(app, old.splice(Math.max(running, 0), 1));
    updated.push(await start(after));
  }
  await holdRun(app);
  await stop(app, updated);
  const runs = journal.checkNoRepeats();
  journal.checkAllEnded();
  journal.checkNoGaps();
  assert.equal(journal.entries().at(-1)!.release, 2);
  return `${runs} due times, each run once; ${drained + 1} runs drained`;
}

async function build(app: Application, release: number): Promise<string> {
  const copy = app.checkOut(`release-${release}`, release);
  const script = app.run(copy, 'build', { NODE_ENV: 'production' });
  assert.equal(await script.ended, 0, 'the build failed');
  assert.doesNotMatch(script.log, /node_modules\/kontiki/, 'the build warns about Kontiki');
  assert.deepEqual(app.journal.entries(), [], 'the build ran a job');
  return copy;
}

/** Waits until the job has caught up, and keeps its next run in progress. Returns the HTTP port of that run's replica. */
async function holdRun({ journal }: Application): Promise<number> {
  const now = Date.now();
  await waitFor('a run is held', () => {
    const last = journal.entries().at(-1);
    if (last !== undefined && dueMs(last) > now) journal.hold();
    return last?.event === 'held';
  });
  return journal.entries().at(-1)!.port;
}

async function stop({ journal }: Application, replicas: readonly Replica[]): Promise<void> {
  for (const { script } of replicas) script.terminate();
  await pause(HELD_MS);
  journal.letGo();
  await waitFor('SIGTERM ends the replica', () => replicas.every(({ script }) => script.hasEnded));
  for (const { script } of replicas) assert.doesNotMatch(script.log, /before its node has closed/);
}

async function answers({ framework }: Application, { script, port }: Replica): Promise<boolean> {
  if (script.hasEnded) throw new WaitError('the server has ended');
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const response = await fetch(`http://127.0.0.1:${port}${framework.path}`, { signal });
  await response.arrayBuffer();
  return response.ok;
}

async function waitFor(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, () => pause(POLL_MS).then(condition), DEADLINE_MS);
}
