/** Runs a program's listeners. What they throw is an uncaught exception, and does not end the loop that calls them. */
export function emitApart(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    process.nextTick(() => {
      throw error;
    });
  }
}
