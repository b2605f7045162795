// Turns a failed call into words: what happened, whether a write took effect, the servers asked and what
// each says, what to do next. Never the bare text of an RPC error.

import { Code, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import { LockError } from '../../client/coordination/lock-error.ts';
import { type Credentials, connect } from './connect.ts';
import { ExitCode } from './exit-codes.ts';
import type { Detail, Report } from './report.ts';
import { formatDuration } from './values.ts';

/** What was tried, for the words of its failure. */
export type Action =
  | { readonly kind: 'read' }
  /** `check`: a command that shows whether the write took effect. */
  | { readonly kind: 'write'; readonly check: string };

/** The part of a session that explanations need. */
export interface Asked extends Credentials {
  readonly client: { readonly endpoints: readonly string[] };
  readonly timeoutMs: number;
  /** --endpoints and what else it takes to reach them, for commands that are suggested. */
  readonly endpointsFlag: string;
  readonly endpointsGiven: boolean;
}

const PROBE_MS = 1000;

function isMute({ state }: Probe): boolean {
  return state === 'silent' || state === 'unreachable';
}

/** What one server says when asked for its status. */
export interface Probe {
  readonly endpoint: string;
  /** `unreachable`: no connection; `silent`: no answer in time. */
  readonly state: 'leader known' | 'no leader' | 'silent' | 'unreachable';
  readonly words: string;
}

export function isNoLeader(error: ClientError): boolean {
  return error.code === Code.UNAVAILABLE && error.text === etcdErrors.noLeader.text;
}

function isUnreachable({ code }: ClientError): boolean {
  return code === Code.UNAVAILABLE || code === Code.DEADLINE_EXCEEDED;
}

/** Reports a client error outside of a single request, as in a lock or an election. Null for other errors. */
export function clientFailureReport(error: unknown): Report | null {
  if (error instanceof LockError) {
    const exitCode = error.code === 'INVALID_OPTION' ? ExitCode.USAGE : ExitCode.UNAVAILABLE;
    return { headline: sentence(error.text), details: [], exitCode };
  }
  if (!(error instanceof ClientError)) return null;
  const details = refusalDetails(error);
  if (isUnreachable(error))
    return { headline: sentence(error.text), details, exitCode: ExitCode.UNAVAILABLE };
  return { headline: `The server refused: ${reasonOf(error)}`, details, exitCode: ExitCode.FAILED };
}

export async function explainFailure(
  error: ClientError,
  action: Action,
  asked: Asked,
  known?: readonly Probe[],
): Promise<Report> {
  if (!isUnreachable(error)) return refusalReport(error, action);
  const probes = known ?? (await askAll(asked.client.endpoints, asked));
  return unreachableReport(error, action, probes, asked);
}

/** Asks every server at the same time, each by a connection of its own. */
export function askAll(endpoints: readonly string[], credentials: Credentials): Promise<Probe[]> {
  return Promise.all(endpoints.map(endpoint => ask(endpoint, credentials)));
}

async function ask(endpoint: string, credentials: Credentials): Promise<Probe> {
  await using client = connect([endpoint], PROBE_MS, credentials);
  try {
    const { leader, raftTerm } = await client.status();
    if (leader === 0n) return { endpoint, state: 'no leader', words: 'answers, knows no leader' };
    const words = `answers, follows ${leader.toString(16)} in term ${raftTerm}`;
    return { endpoint, state: 'leader known', words };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const state = error.code === Code.UNAVAILABLE ? 'unreachable' : 'silent';
    return { endpoint, state, words: connectionWords(error, PROBE_MS) };
  }
}

/** Why a server could not be asked, without its address. */
export function connectionWords(error: ClientError, waitedMs: number): string {
  if (error.code === Code.DEADLINE_EXCEEDED) return `no answer within ${formatDuration(waitedMs)}`;
  return error.text.replace(/^(cannot connect|lost the connection) to \S+: /, '');
}

/** Exported for tests: the words depend on nothing but these values. */
export function unreachableReport(
  error: ClientError,
  action: Action,
  probes: readonly Probe[],
  asked: Pick<Asked, 'timeoutMs' | 'endpointsFlag' | 'endpointsGiven'>,
): Report {
  const details: Detail[] = [
    ['asked', probes.map(({ endpoint, words }) => `${endpoint}  ${words}`)],
  ];
  const cause = causeOf(error, probes, asked.timeoutMs);
  const unknown = error.outcome === 'unknown' && !isNoLeader(error);
  if (action.kind === 'write' && unknown) {
    const next = [
      `${action.check}     shows whether it was applied`,
      'a repeated write is safe with --if-version or --if-absent',
    ];
    return {
      headline: `${cause} It is UNKNOWN whether this write was applied.`,
      details: [...details, ['next', next]],
      exitCode: ExitCode.OUTCOME_UNKNOWN,
    };
  }
  const effect = action.kind === 'write' ? 'This write was NOT applied.' : 'Nothing was read.';
  return {
    headline: `${cause} ${effect}`,
    details: [...details, ['next', nextSteps(probes, asked)]],
    exitCode: ExitCode.UNAVAILABLE,
  };
}

function causeOf(error: ClientError, probes: readonly Probe[], timeoutMs: number): string {
  const silent = probes.every(isMute);
  const sent = error.outcome === 'unknown' && !isNoLeader(error);
  if (silent && !sent)
    return probes.length === 1 ? 'The server does not answer.' : 'No server answers.';
  if (probes.every(({ state }) => state !== 'leader known') && !silent) return 'No leader.';
  if (error.code === Code.DEADLINE_EXCEEDED) return `Timed out after ${formatDuration(timeoutMs)}.`;
  if (isNoLeader(error)) return 'There was no leader until just now.';
  return `${sentence(error.text)}`;
}

function nextSteps(
  probes: readonly Probe[],
  asked: Pick<Asked, 'endpointsFlag' | 'endpointsGiven'>,
) {
  if (probes.every(isMute)) {
    return reachSteps(
      asked,
      probes.map(({ words }) => words),
    );
  }
  return [`kontiki status${asked.endpointsFlag}     shows who is missing`, 'then try again'];
}

export function wantsUser(problem: string): boolean {
  return problem === etcdErrors.userEmpty.text || problem === etcdErrors.authFailed.text;
}

/** What to do when nobody answers; `problems` are what became of the connections. */
export function reachSteps(
  { endpointsGiven }: Pick<Asked, 'endpointsGiven'>,
  problems: readonly string[],
): string[] {
  if (problems.some(wantsUser)) return USER_STEPS;
  // A server that speaks TLS hangs up on those who don't.
  if (problems.some(words => /certificate|TLS|closed by the server/i.test(words))) return TLS_STEPS;
  if (endpointsGiven) return ['check that the servers run and that host and port are right'];
  return [
    'kontiki demo               starts a cluster to try things with',
    '--endpoints HOST:PORT      asks a server elsewhere (or set KONTIKI_ENDPOINTS)',
  ];
}

const USER_STEPS = ['--user NAME:PASSWORD     this cluster serves only users that it knows'];
const TLS_STEPS = [
  'https://HOST:PORT            for a server that speaks TLS, http:// for one that does not',
  '--cacert FILE                says whose certificates to trust',
  '--cert FILE --key FILE       show who you are, where the server asks',
];

/** What to do about the refusals that people meet; the others say it themselves. */
const ADVICE: Readonly<Record<string, readonly string[]>> = {
  [etcdErrors.userEmpty.text]: USER_STEPS,
  [etcdErrors.permissionDenied.text]: [
    'etcdctl user get NAME --detail     shows what a user may read and write',
  ],
  [etcdErrors.corrupt.text]: [
    'etcdctl alarm disarm     ends the alarm CORRUPT, once its cause is mended',
  ],
  [etcdErrors.noSpace.text]: [
    'delete what is not needed and compact the history: writes go on by themselves soon after',
    'or raise --quota-backend-bytes on every server',
  ],
  [etcdErrors.compacted.text]: ['leave out --rev to read what is newest'],
  [etcdErrors.futureRevision.text]: ['the newest revision is shown by: kontiki status'],
  [etcdErrors.requestTooLarge.text]: [
    'split the value, or raise --max-request-bytes on every server',
  ],
  [etcdErrors.tooManyOps.text]: ['split the transaction, or raise --max-txn-ops on every server'],
  [etcdErrors.leaseNotFound.text]: ['kontiki lease list     shows the leases that there are'],
  [etcdErrors.peerUrlExists.text]: ['kontiki member list     shows who has it'],
  [etcdErrors.memberNotEnoughStarted.text]: [
    'first start the members that were added: kontiki member list shows them',
  ],
  [etcdErrors.unhealthy.text]: [
    'kontiki status     shows who is missing: the change could leave too few members',
  ],
  [etcdErrors.tooManyLearners.text]: ['kontiki member promote     lets the learner vote first'],
  [etcdErrors.learnerNotReady.text]: ['try again when the learner has caught up'],
  [etcdErrors.memberBadUrls.text]: ['a peer URL looks like http://10.0.0.4:2380'],
  [kontikiErrors.notAllUpdated.text]: ['kontiki status     shows the versions of the members'],
  [etcdErrors.emptyKey.text]: ['give a key of at least one byte'],
};

function refusalDetails(error: ClientError): Detail[] {
  const next = ADVICE[error.text];
  const details: Detail[] = [['asked', [error.endpoint]]];
  if (next !== undefined) details.push(['next', next]);
  return details;
}

function reasonOf({ text }: ClientError): string {
  return sentence(text.replace(/^etcdserver: (mvcc: )?/, ''));
}

function refusalReport(error: ClientError, action: Action): Report {
  const [details, why] = [refusalDetails(error), reasonOf(error)];
  const isApplied = error.outcome === 'applied';
  if (action.kind === 'write' && (isApplied || error.outcome === 'unknown')) {
    const effect = isApplied ? '' : ' It is UNKNOWN whether this write was applied.';
    return {
      headline: `The server failed: ${why}${effect}`,
      details: [...details, ['next', [`${action.check}     shows whether it was applied`]]],
      exitCode: ExitCode.OUTCOME_UNKNOWN,
    };
  }
  const effect = action.kind === 'write' ? 'This write was NOT applied.' : 'Nothing was read.';
  return {
    headline: `The server refused: ${why} ${effect}`,
    details,
    exitCode: ExitCode.FAILED,
  };
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`;
}
