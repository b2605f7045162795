// Asynchronous contexts, as AsyncLocalStorage and tracing see them. A timer inherits the context of the code that starts
// it, so work that many callers share would otherwise run in the context of whichever caller came first.

import { AsyncResource } from 'node:async_hooks';
import type { Clock, InContext } from './clock.ts';

/**
 * Captures the current asynchronous context. It is much cheaper than AsyncResource.bind(), which defines properties on each
 * function.
 */
export function captureContext(): InContext {
  const resource = new AsyncResource('Kontiki');
  return run => resource.runInAsyncScope(run);
}

/** Returns a clock whose callbacks run in the context of this call, not in that of the code that schedules them. */
export function clockInContext(clock: Clock): Clock {
  const inContext = captureContext();
  return {
    now: clock.now.bind(clock),
    ...(clock.wall && { wall: clock.wall.bind(clock) }),
    ...(clock.cpu && { cpu: clock.cpu.bind(clock) }),
    after: (delayMs, fire) => clock.after(delayMs, () => inContext(fire)),
    endOfTurn: run => clock.endOfTurn(() => inContext(run)),
    ...(clock.task && { task: run => clock.task!(() => inContext(run)) }),
    captureContext,
  };
}
