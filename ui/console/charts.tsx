// Small charts of the last ten minutes.

import type { JSX } from 'preact';
import type { Sample } from '../../src/shared/console/api.ts';
import { clockTime, count, duration, words } from './language.ts';

const WINDOW_MS = 600_000;
const SAMPLE_MS = 5000;
const HEIGHT = 40;

export function Charts(props: {
  samples: readonly Sample[];
  now: number;
  latencyTitle: string;
}): JSX.Element {
  const { samples, now, latencyTitle } = props;
  const w = words.value;
  const shown = samples.filter(({ at }) => at > now - WINDOW_MS);
  const common = { samples: shown, end: shown.at(-1)?.at ?? now };
  const changes = shown.reduce((sum, sample) => sum + sample.leaderChanges, 0);
  return (
    <section aria-labelledby="charts">
      <h2 id="charts">{w.lastMinutes}</h2>
      <div class="charts card">
        <Chart {...common} title={w.writes} of="writesPerSecond" format={count} />
        <Chart {...common} title={latencyTitle} of="latencyMs" format={duration} />
        <Chart
          {...common}
          title={w.leaderChanges}
          of="leaderChanges"
          format={count}
          total={changes}
        />
      </div>
    </section>
  );
}

interface ChartProps {
  readonly samples: readonly Sample[];
  readonly end: number;
  readonly title: string;
  readonly of: Exclude<keyof Sample, 'at'>;
  format(value: number): string;
  /** Shown instead of the latest value and the peak. */
  readonly total?: number;
}

function Chart({ samples, end, title, of, format, total }: ChartProps): JSX.Element {
  const peak = Math.max(0, ...samples.map(sample => sample[of] ?? 0));
  const headline = total ?? samples.at(-1)?.[of] ?? null;
  const slots = WINDOW_MS / SAMPLE_MS;
  return (
    <div class={`chart ${of}`}>
      <div>
        <h3 class="label">{title}</h3>
        <p>
          <b>{headline === null ? '–' : format(headline)}</b>{' '}
          {total === undefined && peak > 0 && (
            <span class="soft small">{words.value.peak(format(peak))}</span>
          )}
        </p>
      </div>
      <svg viewBox={`0 0 ${slots} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
        {samples.map(({ at, [of]: value }) => {
          if (!value) return null;
          const height = Math.max(1, (HEIGHT * value) / peak);
          return (
            <rect
              key={at}
              x={slots - 1 - Math.round((end - at) / SAMPLE_MS)}
              y={HEIGHT - height}
              width={0.8}
              height={height}
            >
              <title>
                {clockTime(at)} · {format(value)}
              </title>
            </rect>
          );
        })}
      </svg>
    </div>
  );
}
