/**
 * Calls the user's listeners. An error that they throw becomes an uncaught exception instead of ending the caller's
 * loop.
 */
export function emitIsolated(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    process.nextTick(() => {
      throw error;
    });
  }
}
