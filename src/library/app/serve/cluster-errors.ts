// clusterErrors: the HTTP answer for a call that the cluster could not serve.

import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';

/** The fields in which ORMs pass Kontiki's error on: Drizzle in `cause`, Sequelize in `parent`, and Prisma in `meta`. */
interface Wrapped {
  readonly code?: unknown;
  readonly outcome?: unknown;
  readonly cause?: Wrapped;
  readonly parent?: Wrapped;
  readonly meta?: Wrapped;
}

interface Response {
  readonly headersSent: boolean;
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

const PRISMA_TIMEOUT = 'P2028';
/** Besides the transient codes, a retry can succeed after these. */
const RETRIED_CODES: readonly string[] = ['LOCK_HELD', 'LOCK_LOST', 'STOPPED'];

/**
 * An error handler for Express. It answers a failure of the cluster, such as overload, with 503 and `{ outcome }`, which
 * says whether the write may have committed. It passes other errors on.
 */
export function clusterErrors(
  error: unknown,
  _request: unknown,
  response: Response,
  next: (error: unknown) => void,
): void {
  const outer = (error ?? {}) as Wrapped;
  const own = [outer, outer.cause, outer.parent, outer.meta].find(one => one?.outcome);
  const isUnavailable = own === undefined ? outer.code === PRISMA_TIMEOUT : !isMistake(own);
  if (!isUnavailable || response.headersSent) return next(error);
  response.writeHead(503, { 'content-type': 'application/json' });
  response.end(JSON.stringify({ outcome: own?.outcome }));
}

/** A mistake of the program, such as an invalid option, belongs in the application's log. */
function isMistake(error: Wrapped): boolean {
  if (!(error instanceof KontikiError) || error.outcome === 'unknown') return false;
  return !TRANSIENT_CODES.has(error.code) && !RETRIED_CODES.includes(error.code);
}
