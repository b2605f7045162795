// The real clock, random source, calendars and diagnostics for the nodes of this process.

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

export const systemSurroundings: Surroundings = {
  clock: systemClock,
  random: Math.random,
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
