import { onAbort } from '../../core/base/abort.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { Code, type ErrorStatus, plainErrors } from '../api/errors.ts';
import { ClientError } from './client-error.ts';
import { ABORTED } from './rpc/failure.ts';

/** Extra time to wait for a shared call, so that its own error, which has the reason, arrives before a bare timeout. */
export const ERROR_GRACE_MS = 100;

/** Waits for a prerequisite of a call, such as a token or a session, within the call's deadline and signal. */
export function within(next: Promise<void>, leftMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (end: () => void) => {
      timer.cancel();
      forget();
      end();
    };
    const never = ({ code, text }: ErrorStatus, cause?: unknown) => {
      const error = new ClientError({ code, text, outcome: 'not-applied', endpoint: '' });
      error.cause = cause;
      settle(() => reject(error));
    };
    const timer = systemClock.after(Math.max(0, leftMs), () => never(plainErrors.deadlineExceeded));
    let forget = () => {};
    forget = onAbort(signal, () => {
      never({ code: Code.CANCELED, text: ABORTED }, signal?.reason);
    });
    next.then(
      () => settle(resolve),
      error => settle(() => reject(error)),
    );
  });
}
