// The flags for automatic compaction and for the progress notifications of watches.

import { CONFIG_DEFAULTS, type Retention } from '../../etcd/server/config/config.ts';
import { usageError } from '../terminal/report.ts';
import { durationOf, durationWithUnitOf, type GivenValue, integerOf } from './go-flags.ts';
import type { Given } from './serve-flags.ts';

const ZERO = /^(0+[a-z]*)?$/;
/** Ten years. */
const RETENTION_HOURS_MAX = 87_600;

/** Parses --watch-progress-notify-interval. As in etcd, 0 selects the default. */
export function progressInterval(value: GivenValue): number {
  return ZERO.test(value.text) ? CONFIG_DEFAULTS.watchProgressNotifyIntervalMs : durationOf(value);
}

/** Parses the auto-compaction flags. As in etcd, a whole number means hours, or revisions in revision mode. */
export function retention(given: Given): Retention | null {
  const mode = given.get('auto-compaction-mode');
  const isCounted = mode?.text === 'revision';
  if (mode?.text && !isCounted && mode.text !== 'periodic') {
    throw usageError(
      `${mode.source}: ${JSON.stringify(mode.text)} is neither periodic nor revision.`,
    );
  }
  const value = given.get('auto-compaction-retention');
  if (value === undefined || ZERO.test(value.text)) return null;
  if (value.text.startsWith('-')) {
    throw usageError(`${value.source}: ${value.text} is less than 0.`);
  }
  if (isCounted) return { kind: 'revisions', count: integerOf(value) };
  const isPlain = /^\d+$/.test(value.text);
  const time = { ...value, text: isPlain ? `${value.text}h` : value.text };
  return { kind: 'time', ms: durationWithUnitOf(time, RETENTION_HOURS_MAX) };
}
