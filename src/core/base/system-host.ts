// The real machine.

import { randomBytes } from 'node:crypto';
import type { Host } from './host.ts';
import { backgroundClock, systemClock } from './system-clock.ts';
import { systemFiles } from './system-files.ts';

export const systemHost: Host = {
  clock: systemClock,
  background: backgroundClock,
  random: () => Math.random(),
  randomBytes,
  files: systemFiles,
};
