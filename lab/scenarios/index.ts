// All scenarios, in the order in which they run. The division into parts follows the Raft labs of MIT's course 6.824.

import { AGREEMENT } from './agreement.ts';
import { ELECTIONS } from './elections.ts';
import { PERSISTENCE } from './persistence.ts';
import type { Scenario } from './scenario.ts';
import { SERVICE } from './service.ts';
import { SERVICE_SNAPSHOTS } from './service-snapshots.ts';
import { SNAPSHOTS } from './snapshots.ts';

export const SCENARIOS: readonly Scenario[] = [
  ...ELECTIONS,
  ...AGREEMENT,
  ...PERSISTENCE,
  ...SNAPSHOTS,
  ...SERVICE,
  ...SERVICE_SNAPSHOTS,
];
