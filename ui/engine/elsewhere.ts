// A seed of the simulator, run again in the browser.

import type { SimulateOptions, Violation } from '../../src/verify/sim/types.ts';
import { Problem } from './problem.ts';
import { Recording, STEPS_MAX } from './recording.ts';
import type { Seen } from './seen.ts';
import { TraceReader } from './trace-lines.ts';

/** src/verify/sim/run.ts, as far as it is needed. */
export type Simulator = Pick<typeof import('../../src/verify/sim/run.ts'), 'simulate'>;

export interface Verdict {
  readonly hash: string;
  readonly violation: Pick<Violation, 'property' | 'message' | 'timeMs' | 'node'> | null;
  readonly faults: readonly string[];
}

const SIMULATED_MS_MAX = 600_000;
const NODES_MAX = 9;

/** The same run, bit for bit, as `kontiki sim` with these options. */
export async function simulated(
  { simulate }: Simulator,
  options: SimulateOptions,
): Promise<{ recording: Recording; verdict: Verdict }> {
  const { durationMs = 0, nodes = 0 } = Object(options.plan) as NonNullable<typeof options.plan>;
  if (!Number.isSafeInteger(options.seed)) throw new Problem('badLink', 'seed');
  if (!(durationMs <= SIMULATED_MS_MAX && nodes <= NODES_MAX)) throw new Problem('tooLarge');
  const reader = new TraceReader();
  const seen: Seen[] = [];
  const result = await simulate({
    ...options,
    onTrace: (timeMs, event, sentMs, down = []) => {
      const timed = { ...event, timeMs, down, ...(sentMs === null ? {} : { sentMs }) };
      const read = seen.length < STEPS_MAX ? reader.read(timed) : null;
      if (read !== null) seen.push(read);
    },
  });
  const { hash, violation, faults } = result;
  const told = faults.map(
    ({ timeMs, class: name, what }) => `${timeMs.toFixed(0)} ms ${name}: ${what}`,
  );
  const broken = violation === null ? null : `${violation.property}: ${violation.message}`;
  return { recording: new Recording(seen, broken), verdict: { hash, violation, faults: told } };
}
