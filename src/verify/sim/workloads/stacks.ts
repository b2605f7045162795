// The simulator's built-in workloads, by stack.

import type { Stack } from '../types.ts';
import { KvWorkload } from './kv-workload.ts';
import { NodeWorkload } from './node-workload.ts';
import { RegisterWorkload } from './register-workload.ts';
import type { CreateWorkload } from './workload.ts';

export function workloadFor(stack: Stack): CreateWorkload {
  return parts => {
    if (stack === 'kv') return new KvWorkload(parts);
    return stack === 'node' ? new NodeWorkload(parts) : new RegisterWorkload(parts);
  };
}
