// Corrects the advice in the errors of a command that has an idempotency key, of which the driver knows nothing.

import { type ErrorCode, KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { RETRY_UNKNOWN } from '../../../core/engine/driver/proposals.ts';

/** The failures after which a retry can succeed, on this node or another. */
const TRANSIENT: readonly ErrorCode[] = ['TIMEOUT', 'LEADER_CHANGED', 'RESULT_LOST', 'STOPPED'];
const RETRY_WITH_KEY = 'Retry it with the same key, so that it is applied only once.';

export function keyedSink(sink: ProposalSink): ProposalSink {
  return {
    applied: (result, index, term) => sink.applied(result, index, term),
    failed: error => sink.failed(withKeyAdvice(error)),
  };
}

function withKeyAdvice(error: KontikiError): KontikiError {
  const { code, outcome, text, cause } = error;
  if (outcome !== 'unknown' || !TRANSIENT.includes(code)) return error;
  const advised = `${text.replace(RETRY_UNKNOWN, '').trimEnd()} ${RETRY_WITH_KEY}`;
  return new KontikiError(code, outcome, advised, cause === undefined ? {} : { cause });
}
