// Marks the errors of store calls that have certainly had no effect. Only such a message may be sent again.

const ERRORS = new WeakSet<object>();

export function notPerformed<E>(error: E): E {
  if (error instanceof Error) ERRORS.add(error);
  return error;
}

/** Whether a store's error proves that the call had no effect. False for all errors of the application's own store. */
export function wasNotPerformed(error: unknown): boolean {
  return error instanceof Error && ERRORS.has(error);
}
