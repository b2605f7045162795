// The parts of the machine that a running member and its services use.

import type { Host } from '../../base/host.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';

export interface MemberHost extends Host {
  readonly budget: MemoryBudget;
}
