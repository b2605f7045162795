// Assertions, which stay on in production: a replica with corrupt state must stop rather than spread it.

/** The error of a failed assertion. */
export class AssertionError extends Error {
  constructor(fact: string) {
    super(`raft: assertion failed: ${fact}`);
    this.name = 'AssertionError';
  }
}

/** Throws an AssertionError unless the condition holds. `fact` states, positively, what must be true. */
export function assert(condition: boolean, fact: string): asserts condition {
  if (!condition) throw new AssertionError(fact);
}

/** The default case of an exhaustive switch: a new member of the union becomes a compile error. */
export function unreachable(value: never): never {
  throw new AssertionError(`no other kind exists (${JSON.stringify(value)})`);
}
