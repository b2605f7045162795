// Random cron expressions of five and six fields, in the syntax of several schedulers.

import { seededRandom } from '../../src/verify/testing/virtual-clock.ts';

const RANGES = [
  [0, 59],
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 7],
] as const;

export function generatedCrons(count: number): string[] {
  const random = seededRandom(1);
  return Array.from({ length: count }, () => randomCron(random));
}

function randomCron(random: () => number): string {
  const between = (min: number, max: number) => min + Math.floor(random() * (max - min + 1));
  const value = (field: number) => {
    const n = between(RANGES[field]![0], RANGES[field]![1]);
    if (field < 4 || random() < 0.5) return `${n}`;
    const style = random() < 0.5 ? 'long' : 'short';
    return field === 4
      ? new Date(2023, n - 1).toLocaleString('en-US', { month: style })
      : new Date(2023, 0, 1 + n).toLocaleString('en-US', { weekday: style });
  };
  const item = (field: number) => {
    const from = value(field);
    const to = value(field);
    const step = between(1, 6);
    return [from, `${from}-${to}`, `${from}-${to}/${step}`, `${from}/${step}`, `*/${step}`][
      between(0, 4)
    ]!;
  };
  const fields = RANGES.map((_, field) => {
    if (random() < 0.55) return field < 3 ? value(field) : '*';
    return random() < 0.8 ? item(field) : `${item(field)},${item(field)}`;
  });
  return fields.slice(between(0, 1)).join(' ');
}
