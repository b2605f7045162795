// The interface of a state machine that can start a new cluster from existing data.

import type { Log } from '../../../core/base/log.ts';

/** The property of a machine with transactions that has data to import. It is shared by all copies of the package. */
export const IMPORT_SOURCE: unique symbol = Symbol.for('kontiki.importSource');

export interface ImportContext {
  readonly signal: AbortSignal;
  readonly log: Log;
}

export interface ImportSource {
  /** The source, as messages name it. */
  readonly name: string;
  /** Returns the bytes for importState(). Its errors say what is wrong, for the operator. */
  read(context: ImportContext): AsyncIterable<Uint8Array>;
}
