// The real clock, random source, calendars and diagnostics for the nodes of this process.

import { getRandomValues } from 'node:crypto';
import { channel } from 'node:diagnostics_channel';
import { hostname } from 'node:os';
import { escapeControls } from '../../../core/base/escape.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { clockInContext } from '../../../core/base/system-context.ts';
import { processFacts } from '../../../core/base/system-memory.ts';
import { systemCalendar } from '../../../shared/coordination/system-calendar.ts';
import type { Surroundings } from './open-node.ts';
import { watchResources } from './system-resources.ts';
import { sideFilesIn } from './system-side-files.ts';

const words = new Uint32Array(1024);
let left = 0;

/** The seeds of commands come from here, and the state of Math.random() can be computed from a few of its numbers. */
function secureRandom(): number {
  if (left === 0) left = getRandomValues(words).length;
  return ((words[--left]! >>> 5) * 2 ** 26 + (words[--left]! >>> 6)) / 2 ** 53;
}

export const systemSurroundings: Surroundings = {
  clock: systemClock,
  random: secureRandom,
  createCalendar: systemCalendar,
  hostName: hostname(),
  processFacts,
  watchResources,
  channel,
  sideFiles: ({ recipe }) => (typeof recipe === 'string' ? sideFilesIn(recipe) : undefined),
  warn: text => process.emitWarning(escapeControls(text), 'KontikiWarning'),
};

/** The surroundings of a new node, whose shared work runs in the asynchronous context of this call. */
export function nodeSurroundings(): Surroundings {
  return { ...systemSurroundings, clock: clockInContext(systemClock) };
}
