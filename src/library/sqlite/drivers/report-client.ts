// reports(): the client whose reads run in a child process.

import { type CallOptions, checkSignal } from '../../../core/base/call.ts';
import { checkNames, checkNumber, invalid } from '../../../core/base/check-options.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { Database } from '../database.ts';
import type { Query, Result } from '../engine/query.ts';
import { Client } from './client.ts';
import { read } from './read.ts';
import { REPORT_TIMEOUT_MS, withinLimits } from './report-limits.ts';
import { nodeOf, type SqlClient, type SqlNode, warnOn } from './sql-client.ts';

/**
 * Returns a client for slow reads, which run in a child process and so leave the event loop free. They are linearizable.
 * Each ends after `timeoutMs`, by default a minute. Also works with sqliteMachine().
 */
export function reports<M extends AnyStateMachine & { readonly db: Database }>(
  node: SqlNode<M>,
  options: CallOptions = {},
): SqlClient {
  checkNames(options, ['timeoutMs', 'signal']);
  const { timeoutMs = REPORT_TIMEOUT_MS, signal } = options;
  checkNumber(
    'timeoutMs',
    timeoutMs,
    timeoutMs > 0 && timeoutMs < 2 ** 31,
    'positive, and less than 2^31',
  );
  checkSignal(signal);
  nodeOf(node);
  return new ReportClient(node as unknown as SqlNode, timeoutMs, signal);
}

class ReportClient extends Client {
  readonly #source: SqlNode;
  readonly #timeoutMs: number;
  readonly #signal: CallOptions['signal'];

  constructor(source: SqlNode, timeoutMs: number, signal: CallOptions['signal']) {
    super();
    this.#source = source;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
  }

  async execute(query: Query): Promise<Result> {
    if (query.kind !== 'read') throw readOnlyError();
    const { clock } = nodeOf(this.#source).inspector;
    const limits = { clock, timeoutMs: this.#timeoutMs, signal: this.#signal };
    return withinLimits(query.sql, limits, signal =>
      read(this.#source, query, ({ database }) => database.report(query, signal), { signal }),
    );
  }

  override warn(text: string): void {
    warnOn(this.#source, text);
  }

  transaction<T>(): Promise<T> {
    return Promise.reject(readOnlyError());
  }
}

function readOnlyError(): KontikiError {
  return invalid('reports() runs single statements that only read. Use database(node) for others.');
}
