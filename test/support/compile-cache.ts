import { join } from 'node:path';

/** The variable with which Vitest's workers and the programs that they start share their compiled code. */
export const COMPILE_CACHE = {
  NODE_COMPILE_CACHE: join(import.meta.dirname, '../../.cache/compiled'),
};
