import { KontikiError } from '../../../core/base/errors.ts';

/** Whether an error of apply() may have hit this node alone, so that it can't count as a refusal. */
export function isLocalFailure(error: unknown): boolean {
  if (error instanceof KontikiError) return /^(STORAGE_|VERSION_AHEAD$)/.test(error.code);
  return (
    typeof error === 'object' && error !== null && ('syscall' in error || isOutOfMemory(error))
  );
}

/** V8 gives its own error no code. */
function isOutOfMemory({ code, message }: { code?: unknown; message?: unknown }): boolean {
  return code === 'ERR_MEMORY_ALLOCATION_FAILED' || message === 'Array buffer allocation failed';
}
