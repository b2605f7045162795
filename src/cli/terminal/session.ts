// Code shared by all client commands: endpoints, timeouts and output format.

import { shellWord } from '../../core/base/shell-word.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import type { ClientAuth } from '../../etcd/client/rpc/auth-token.ts';
import type { ClientTls } from '../../etcd/client/rpc/tls.ts';
import { connect } from './connect.ts';
import type { CliContext } from './context.ts';
import {
  type Action,
  clientFailureReport,
  explainFailure,
  isNoLeader,
  type Probe,
  probeAll,
} from './failure.ts';
import { option } from './flags.ts';
import { CliError, reporting, usageError } from './report.ts';
import { type Style, styleFor } from './style.ts';
import { formatTlsFlags, type TlsFlags, tlsFlags, tlsOf } from './tls-flags.ts';
import { authOf, formatUserFlag, type UserFlags, userFlags } from './user-flags.ts';
import { parseDuration } from './values.ts';

export const OUTPUTS = ['table', 'plain', 'json'] as const;
export type OutputFormat = (typeof OUTPUTS)[number];

export interface ClientFlags extends TlsFlags, UserFlags {
  readonly endpoints?: readonly string[];
  readonly output?: OutputFormat;
  readonly timeout?: number;
}

export const DEFAULT_ENDPOINT = '127.0.0.1:2379';
export const DEFAULT_TIMEOUT_MS = 5000;
const ENDPOINTS_MAX = 64;

export const clientFlags = {
  endpoints: option(
    parseEndpoints,
    'host:port,...',
    `Servers to connect to [${DEFAULT_ENDPOINT}, or KONTIKI_ENDPOINTS or ETCDCTL_ENDPOINTS]`,
  ),
  output: {
    kind: 'enum',
    values: OUTPUTS,
    optional: true,
    brief: 'Output format [table on a terminal, else plain]',
  },
  timeout: option(parseDuration, '2s', 'Give up after this time [5s]'),
  ...tlsFlags,
  ...userFlags,
} as const;

export const clientAliases = { o: 'output' } as const;

export function parseEndpoints(text: string): readonly string[] {
  const endpoints = text.split(',').map(part => part.trim());
  if (endpoints.includes('')) throw new Error('expected host:port, or several with commas between');
  if (endpoints.length > ENDPOINTS_MAX) throw new Error(`more than ${ENDPOINTS_MAX} endpoints`);
  return endpoints;
}

export class Session {
  readonly client: EtcdClient;
  readonly format: OutputFormat;
  readonly timeoutMs: number;
  readonly timeoutGiven: boolean;
  readonly style: Style;
  readonly tls: ClientTls | undefined;
  readonly auth: ClientAuth | undefined;
  /** The connection flags to repeat in suggested commands, with a leading space. */
  readonly endpointsFlag: string;
  readonly endpointsGiven: boolean;
  readonly #context: CliContext;

  constructor(context: CliContext, flags: ClientFlags) {
    const { stdout, env } = context.process;
    const fromEnvironment = env['KONTIKI_ENDPOINTS'] || env['ETCDCTL_ENDPOINTS'];
    const endpoints = flags.endpoints ?? environmentEndpoints(fromEnvironment);
    this.#context = context;
    this.timeoutGiven = flags.timeout !== undefined;
    this.timeoutMs = flags.timeout ?? DEFAULT_TIMEOUT_MS;
    this.format = flags.output ?? (stdout.isTTY === true ? 'table' : 'plain');
    this.style = styleFor(stdout, env);
    this.endpointsGiven = flags.endpoints !== undefined || Boolean(fromEnvironment);
    const endpointsFlag = flags.endpoints && ` --endpoints ${shellWord(flags.endpoints.join(','))}`;
    this.endpointsFlag = (endpointsFlag ?? '') + formatTlsFlags(flags) + formatUserFlag(flags);
    this.tls = tlsOf(flags, env);
    this.auth = authOf(flags, env);
    this.client = connect(endpoints, this.timeoutMs, this);
  }

  print(text: string | Uint8Array): void {
    this.#context.process.stdout.write(text);
  }

  printJson(value: unknown): void {
    this.print(`${JSON.stringify(value)}\n`);
  }

  warn(text: string): void {
    this.#context.process.stderr.write(`${text}\n`);
  }
}

function environmentEndpoints(text: string | undefined): readonly string[] {
  if (!text) return [DEFAULT_ENDPOINT];
  try {
    return parseEndpoints(text);
  } catch (error) {
    throw usageError(`KONTIKI_ENDPOINTS or ETCDCTL_ENDPOINTS: ${(error as Error).message}.`);
  }
}

/** Runs a client command: connects, reports failures, sets the exit code and closes the client. */
export function runClientCommand(
  context: CliContext,
  flags: ClientFlags,
  command: (session: Session) => Promise<number>,
): Promise<void> {
  return reporting(context, async () => {
    const session = new Session(context, flags);
    try {
      return await command(session);
    } catch (error) {
      const report = clientFailureReport(error);
      throw report === null ? error : new CliError(report);
    } finally {
      session.client.close();
    }
  });
}

const RETRY_MS = 100;
/** Without --timeout, a request fails after this time if no server is reachable. */
const UNREACHABLE_MS = 1000;
/** Without --timeout, the time for a request that works through the whole database. */
const SLOW_TIMEOUT_MS = 600_000;

/**
 * Sends one request. A "no leader" error means that it had no effect, so it is retried until the timeout to ride out an
 * election. Any other failure is thrown as a CliError.
 */
export async function request<T>(
  session: Session,
  action: Action,
  call: (settings: { readonly deadlineMs: number }) => Promise<T>,
): Promise<T> {
  const isSlow = action.kind === 'write' && action.isSlow === true && !session.timeoutGiven;
  const timeoutMs = isSlow ? SLOW_TIMEOUT_MS : session.timeoutMs;
  const endAt = performance.now() + timeoutMs;
  const retryUntil = performance.now() + session.timeoutMs;
  const reachability = session.timeoutGiven ? null : new ReachabilityCheck(session);
  try {
    for (;;) {
      try {
        return await call({ deadlineMs: Math.max(1, endAt - performance.now()) });
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        const again = isNoLeader(error) && performance.now() + RETRY_MS < retryUntil;
        if (!again) {
          const asked = { ...session, timeoutMs };
          throw new CliError(await explainFailure(error, action, asked, reachability?.probes));
        }
        await new Promise(resolve => setTimeout(resolve, RETRY_MS));
      }
    }
  } finally {
    reachability?.end();
  }
}

/** Ends a request early when no server can be reached: its call then fails as not sent. */
class ReachabilityCheck {
  /** The probe results, if the request was ended early. */
  probes: readonly Probe[] | undefined;
  readonly #session: Session;
  readonly #timer: NodeJS.Timeout;
  #ended = false;

  constructor(session: Session) {
    this.#session = session;
    this.#timer = setTimeout(() => void this.#probe(), UNREACHABLE_MS);
  }

  end(): void {
    this.#ended = true;
    clearTimeout(this.#timer);
  }

  async #probe(): Promise<void> {
    const { client } = this.#session;
    const probes = await probeAll(client.endpoints, this.#session);
    if (this.#ended || probes.some(({ state }) => state !== 'unreachable')) return;
    this.probes = probes;
    client.close();
  }
}
