// The totals of a proxy, which its parts raise.

import type { RequestCounts } from '../../../core/base/launcher-status.ts';

export type Counts = { -readonly [Name in keyof RequestCounts]: number };
