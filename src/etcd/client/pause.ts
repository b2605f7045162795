import { onAbort } from '../../core/base/abort.ts';
import { systemClock } from '../../core/base/system-clock.ts';

/** Resolves after `ms`, or earlier if the signal is aborted. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    let forget = () => {};
    const end = () => {
      timer.cancel();
      forget();
      resolve();
    };
    const timer = systemClock.after(ms, end);
    forget = onAbort(signal, end);
  });
}
