// The simulator's thread, for tests in virtual time or on a memory network.

export { openInVirtualThread } from '../../src/verify/sim/environment/virtual-thread.ts';

/** Set by the test files that repeat others with `thread`. */
export const testMode = { usesThread: false };
