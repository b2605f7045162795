// The real machine of a running member.

import { systemHost } from '../../base/system-host.ts';
import { BUDGET } from '../config/memory-budget.ts';
import type { MemberHost } from './host.ts';

export const systemMemberHost: MemberHost = { ...systemHost, budget: BUDGET };
