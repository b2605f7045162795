// The error for the calls that a node with role: 'client' can't make.

import { invalid } from '../../../core/base/check-options.ts';
import type { KontikiError } from '../../../core/base/errors.ts';

export function statelessError(): KontikiError {
  return invalid(
    "read(), localRead(), changes() and backup() need the state, which a node with role: 'client' does not have. Use a map or the result of propose(), or make the call on a member.",
  );
}
