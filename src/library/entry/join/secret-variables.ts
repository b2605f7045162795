// The secret in the variables of a process that may not call joinCluster().

import type { AnyJoinOptions, Variables } from './options.ts';
import { withVariables } from './variables.ts';

/** The secret that the environment gives. Ignores the other variables, whose faults do not concern the secret. */
export function secretIn(
  { KONTIKI_SECRET, KONTIKI_SECRET_FILE }: Variables,
  exists: (path: string) => boolean,
): AnyJoinOptions['secret'] {
  const variables = { KONTIKI_SECRET, KONTIKI_SECRET_FILE };
  return withVariables({ name: '' }, variables, exists).options.secret;
}
