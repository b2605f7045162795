// Turns a failed call into a report: what happened, whether a write took effect, each server's state, and what to do
// next. The raw text of an RPC error is never shown alone.

import { Code, etcdErrors } from '../../etcd/api/errors.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import { LockError } from '../../etcd/client/coordination/lock-error.ts';
import { CERTIFICATE_REQUIRED, HANDSHAKE_FAILURE } from '../../etcd/grpc/client/channel.ts';
import { type Credentials, connect } from './connect.ts';
import { ExitCode } from './exit-codes.ts';
import type { Detail, Report } from './report.ts';
import { formatDuration } from './values.ts';

/** The kind of request that failed, which determines the wording of the report. */
export type Action =
  | { readonly kind: 'read' }
  /** `check`: a command that shows whether the write took effect. `isIdempotent`: the whole command may be repeated. */
  | {
      readonly kind: 'write';
      readonly check: string;
      readonly isIdempotent?: true;
      readonly isSlow?: boolean;
    };

/** The part of a session that explanations need. */
export interface FailureContext extends Credentials {
  readonly client: { readonly endpoints: readonly string[] };
  readonly timeoutMs: number;
  /** The connection flags to repeat in suggested commands. */
  readonly endpointsFlag: string;
  readonly endpointsGiven: boolean;
}

const PROBE_MS = 1000;
/** A sign-in is retried until its deadline, so its error is a timeout that contains the connection error. */
const NEVER_CONNECTED = /\(cannot connect to \S+: (.+)\)$/;

function hasNoAnswer({ state }: Probe): boolean {
  return state === 'silent' || state === 'unreachable';
}

/** The result of asking one server for its status. */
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
  asked: FailureContext,
  known?: readonly Probe[],
): Promise<Report> {
  if (!isUnreachable(error)) return refusalReport(error, action);
  // This refusal of a membership change has the code UNAVAILABLE, but a retry does not help.
  if (error.text === etcdErrors.unhealthy.text)
    return { ...refusalReport(error, action), exitCode: ExitCode.UNAVAILABLE };
  const probes = known ?? (await probeAll(asked.client.endpoints, asked));
  return unreachableReport(error, action, probes, asked);
}

/** Probes all servers concurrently, each over its own connection. */
export function probeAll(endpoints: readonly string[], credentials: Credentials): Promise<Probe[]> {
  return Promise.all(endpoints.map(endpoint => probeEndpoint(endpoint, credentials)));
}

async function probeEndpoint(endpoint: string, credentials: Credentials): Promise<Probe> {
  await using client = connect([endpoint], PROBE_MS, credentials);
  try {
    const { leader, raftTerm } = await client.status();
    if (leader === 0n) return { endpoint, state: 'no leader', words: 'answers, knows no leader' };
    const words = `answers, follows ${leader.toString(16)} in term ${raftTerm}`;
    return { endpoint, state: 'leader known', words };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const words = NEVER_CONNECTED.exec(error.text)?.[1];
    if (words !== undefined) return { endpoint, state: 'unreachable', words };
    const state = error.code === Code.UNAVAILABLE ? 'unreachable' : 'silent';
    return { endpoint, state, words: describeConnectionError(error, PROBE_MS) };
  }
}

/** Describes a connection failure, without the server's address. */
export function describeConnectionError(error: ClientError, waitedMs: number): string {
  if (error.code === Code.DEADLINE_EXCEEDED) return `no answer within ${formatDuration(waitedMs)}`;
  return error.text.replace(/^(cannot connect|lost the connection) to \S+: /, '');
}

/** Builds the report for an unavailable cluster. Pure, and exported for tests. */
export function unreachableReport(
  error: ClientError,
  action: Action,
  probes: readonly Probe[],
  asked: Pick<FailureContext, 'timeoutMs' | 'endpointsFlag' | 'endpointsGiven'>,
): Report {
  const details: Detail[] = [
    ['asked', probes.map(({ endpoint, words }) => `${endpoint}  ${words}`)],
  ];
  const cause = causeOf(error, probes, asked.timeoutMs);
  const isIdempotent = action.kind === 'write' && action.isIdempotent === true;
  // The client retries an idempotent call like a read, and reports no outcome for it.
  const mayBeApplied = error.outcome === 'unknown' || (isIdempotent && error.outcome === null);
  const unknown = mayBeApplied && !isNoLeader(error);
  if (action.kind === 'write' && unknown) {
    const next = [
      `${action.check}     shows whether it was applied`,
      isIdempotent
        ? 'it is safe to repeat this command'
        : 'a repeated write is safe with --if-version or --if-absent',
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
  const silent = probes.every(hasNoAnswer);
  const sent = error.outcome === 'unknown' && !isNoLeader(error);
  const refusal = certificateCause(probes.map(({ words }) => words));
  if (silent && refusal !== undefined) return `${refusal}.`;
  if (silent && !sent)
    return probes.length === 1 ? 'The server does not answer.' : 'No server answers.';
  if (probes.every(({ state }) => state !== 'leader known') && !silent) return 'No leader.';
  if (error.code === Code.DEADLINE_EXCEEDED) return `Timed out after ${formatDuration(timeoutMs)}.`;
  if (isNoLeader(error)) return 'There was no leader until just now.';
  return `${sentence(error.text)}`;
}

function nextSteps(
  probes: readonly Probe[],
  asked: Pick<FailureContext, 'endpointsFlag' | 'endpointsGiven'>,
) {
  if (probes.every(hasNoAnswer)) {
    return connectionAdvice(
      asked,
      probes.map(({ words }) => words),
    );
  }
  return [
    `kontiki status${asked.endpointsFlag}     shows which members are down`,
    'then try again',
  ];
}

/** The headline, without a period, if one of the connection errors is about either side's certificate. */
export function certificateCause(problems: readonly string[]): string | undefined {
  const missing = problems.find(needsCertificate);
  if (missing !== undefined) return sentence(missing).slice(0, -1);
  const isRejected = problems.some(problem => /\bcertificate\b/i.test(problem));
  return isRejected ? 'A TLS certificate was rejected' : undefined;
}

function needsCertificate(problem: string): boolean {
  return problem === CERTIFICATE_REQUIRED || problem === HANDSHAKE_FAILURE;
}

export function isAuthProblem(problem: string): boolean {
  return problem === etcdErrors.userEmpty.text || problem === etcdErrors.authFailed.text;
}

/** Returns advice for when no server answers. `problems` are the connection errors. */
export function connectionAdvice(
  { endpointsGiven }: Pick<FailureContext, 'endpointsGiven'>,
  problems: readonly string[],
): string[] {
  if (problems.some(isAuthProblem)) return USER_STEPS;
  if (problems.some(needsCertificate)) return CERTIFICATE_STEPS;
  // A TLS server closes the connection of a plaintext client.
  if (problems.some(words => /certificate|TLS|closed by the server/i.test(words))) return TLS_STEPS;
  if (endpointsGiven) return ['check that the servers run and that host and port are right'];
  return [
    'kontiki demo               starts a cluster to try things with',
    '--endpoints HOST:PORT      asks a server elsewhere (or set KONTIKI_ENDPOINTS)',
  ];
}

const USER_STEPS = ['--user NAME:PASSWORD     this cluster requires authentication'];
const CERTIFICATE_STEPS = [
  '--cert FILE --key FILE     send a client certificate; --user does not replace it',
];
const TLS_STEPS = [
  'https://HOST:PORT            for a server that speaks TLS, http:// for one that does not',
  '--cacert FILE                names the CA to trust',
  '--cert FILE --key FILE       send a client certificate, if the server requires one',
];

/** Advice for common server errors. The other errors explain themselves. */
const ADVICE: Readonly<Record<string, readonly string[]>> = {
  [etcdErrors.userEmpty.text]: USER_STEPS,
  [etcdErrors.permissionDenied.text]: [
    'kontiki user get NAME --detail     shows what a user may read and write',
    '--user root                        may also manage users, members, alarms and the database',
  ],
  [etcdErrors.userNotFound.text]: ['kontiki user list     lists the users'],
  [etcdErrors.roleNotFound.text]: ['kontiki role list     lists the roles'],
  [etcdErrors.userExists.text]: ['kontiki user passwd NAME     changes its password'],
  [etcdErrors.roleNotGranted.text]: ["kontiki user get NAME     lists the user's roles"],
  [etcdErrors.permissionNotGranted.text]: [
    'kontiki role get NAME     lists its permissions: name the keys exactly as they were granted',
  ],
  [etcdErrors.invalidAuthManagement.text]: [
    'while authentication is on, the user root must exist and keep the role root',
  ],
  [etcdErrors.corrupt.text]: [
    'kontiki alarm disarm     clears the CORRUPT alarm, once its cause is fixed',
  ],
  [etcdErrors.noSpace.text]: [
    'delete what is not needed and run kontiki compact REVISION: writes resume automatically soon after',
    'or raise --quota-backend-bytes on every server',
  ],
  [etcdErrors.compacted.text]: ['leave out --rev to read the latest revision'],
  [etcdErrors.futureRevision.text]: ['the newest revision is shown by: kontiki status -o table'],
  [etcdErrors.requestTooLarge.text]: [
    'split the value, or raise --max-request-bytes on every server',
  ],
  [etcdErrors.tooManyOps.text]: ['split the transaction, or raise --max-txn-ops on every server'],
  [etcdErrors.leaseNotFound.text]: ['kontiki lease list     lists the existing leases'],
  [etcdErrors.peerUrlExists.text]: ['kontiki member list     shows which member uses the URL'],
  [etcdErrors.memberNotEnoughStarted.text]: [
    'first start the members that were added: kontiki member list shows them',
  ],
  [etcdErrors.unhealthy.text]: [
    'kontiki status            shows which members are down: the change could leave too few for a quorum',
    'kontiki member remove     removes a member that is gone for good: do that first, then repeat this command',
    'or start the member that is down',
  ],
  [etcdErrors.tooManyLearners.text]: [
    'kontiki member promote     promotes the existing learner first',
  ],
  [etcdErrors.learnerNotReady.text]: ['try again when the learner has caught up'],
  [etcdErrors.memberBadUrls.text]: ['a peer URL looks like http://10.0.0.4:2380'],
  [etcdErrors.emptyKey.text]: ['give a key of at least one byte'],
};

const EXIT_CODES: Readonly<Record<string, ExitCode>> = {
  [etcdErrors.userNotFound.text]: ExitCode.NOT_FOUND,
  [etcdErrors.roleNotFound.text]: ExitCode.NOT_FOUND,
  [etcdErrors.roleNotGranted.text]: ExitCode.NOT_FOUND,
  [etcdErrors.permissionNotGranted.text]: ExitCode.NOT_FOUND,
  [etcdErrors.userExists.text]: ExitCode.CONFLICT,
  [etcdErrors.roleExists.text]: ExitCode.CONFLICT,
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
  const details = refusalDetails(error);
  const why = reasonOf(error);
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
    exitCode: EXIT_CODES[error.text] ?? ExitCode.FAILED,
  };
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1).replace(/\.$/, '')}.`;
}
