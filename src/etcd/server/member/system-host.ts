// The real machine of a running member.

import { getHeapStatistics } from 'node:v8';
import { certificateValidity } from '../../../core/base/system-certificate.ts';
import { descriptorsMax } from '../../../core/base/system-descriptors.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { memoryLimitBytes, processFacts, residentBytes } from '../../../core/base/system-memory.ts';
import { BcryptThread } from '../access/system-bcrypt.ts';
import { systemJwt } from '../access/system-jwt.ts';
import { AuditFile } from '../audit/system-audit-file.ts';
import { memoryBudget, oldSpaceBytes } from '../config/memory-budget.ts';
import { openDescriptors } from '../system/descriptors.ts';
import type { MemberHost } from './host.ts';

const heapBytes = getHeapStatistics().heap_size_limit;

export const systemMemberHost: MemberHost = {
  ...systemHost,
  budget: memoryBudget(heapBytes, memoryLimitBytes()),
  heapBytes,
  oldSpaceBytes: oldSpaceBytes(
    heapBytes,
    [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
  ),
  workClock: {
    now: () => performance.now(),
    nextTurn: run => void setImmediate(run),
    later: (run, ms) => void setTimeout(run, ms).unref(),
  },
  jwt: systemJwt,
  passwordHasher: () => new BcryptThread(),
  auditSink: config => new AuditFile(config),
  processFacts,
  processUsage() {
    const { user, system } = process.cpuUsage();
    const cpuSeconds = (user + system) / 1e6;
    return {
      memoryBytes: residentBytes(),
      startedAtMs: Date.now() - 1000 * process.uptime(),
      cpuSeconds,
      openDescriptors: openDescriptors(),
      descriptorsMax: descriptorsMax(),
    };
  },
  certificateValidity,
};
