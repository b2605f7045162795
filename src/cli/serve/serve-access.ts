// The flags that say who is served, and what is logged of them.

import type { AuditConfig } from '../../etcd/member/config.ts';
import { usageError } from '../terminal/report.ts';
import { integerOf } from './go-flags.ts';
import type { Given } from './serve-flags.ts';

const AUDIT_COUNT_MAX = 10_000;

export function auditConfig(given: Given): AuditConfig | null {
  const path = given.get('audit-log')?.text;
  if (!path) return null;
  return {
    path,
    fileBytesMax: auditCount(given, 'audit-log-maxsize', 100) * 2 ** 20,
    olderFilesMax: auditCount(given, 'audit-log-maxbackups', 9),
  };
}

function auditCount(given: Given, name: string, otherwise: number): number {
  const value = given.get(name);
  if (value === undefined) return otherwise;
  const count = integerOf(value);
  if (count >= 1 && count <= AUDIT_COUNT_MAX) return count;
  throw usageError(`${value.source}: ${count} is not between 1 and ${AUDIT_COUNT_MAX}.`);
}
