// The parts of the machine that a running member and its services use.

import type { ProcessStatus } from '../../../core/base/member-status.ts';
import type { PasswordHost } from '../access/password-job.ts';
import type { TokenHost } from '../access/tokens.ts';
import type { AuditHost } from '../audit/audit-log.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';
import type { SchedulerClock } from '../scheduling/request-scheduler.ts';

interface ProcessUsage {
  readonly memoryBytes: number;
  readonly startedAtMs: number;
  readonly cpuSeconds: number;
  readonly openDescriptors: number;
  readonly descriptorsMax: number;
}

export interface MemberHost extends PasswordHost, TokenHost, AuditHost {
  readonly budget: MemoryBudget;
  /** The limit of the JavaScript heap. */
  readonly heapBytes: number;
  /** The part of the heap for objects that live longer than a moment. */
  readonly oldSpaceBytes: number;
  /** The clock for time-sliced work. Unlike virtual time, it must advance within a turn. */
  readonly workClock: SchedulerClock;
  processFacts(): Pick<ProcessStatus, 'uptimeMs' | 'memoryBytes' | 'memoryLimitBytes'>;
  processUsage(): ProcessUsage;
  /** In milliseconds since 1970. Null if the file can't be read as a certificate. */
  certificateValidity(file: string): { readonly from: number; readonly to: number } | null;
}
