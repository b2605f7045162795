import type { KontikiError } from '../../../core/base/errors.ts';
import { ApiError } from '../../../shared/console/source.ts';

/** The console's answer to a call of the node that has failed. */
export function apiErrorOf({ code, outcome, text }: KontikiError): ApiError {
  // A first word such as `schedules.runNow()` is code, and keeps its case.
  const message = text.replace(/^[a-z](?=[a-z]* )/, letter => letter.toUpperCase());
  if (outcome === 'unknown') return new ApiError('OUTCOME_UNKNOWN', message);
  return new ApiError(code.startsWith('INVALID_') ? 'BAD_REQUEST' : 'UNAVAILABLE', message);
}
