// Turns Ctrl-C into an AbortSignal, so that a command can clean up. A second Ctrl-C exits immediately.

import { silentLogger } from '../../etcd/config/logger.ts';
import { StopSignals } from './signals.ts';

export interface Interruption {
  /** Aborted by the first SIGINT or SIGTERM. */
  readonly signal: AbortSignal;
  forget(): void;
}

export function interruption(): Interruption {
  const controller = new AbortController();
  const signals = new StopSignals(silentLogger);
  void signals.first.then(name => controller.abort(name));
  return { signal: controller.signal, forget: () => signals.close() };
}
