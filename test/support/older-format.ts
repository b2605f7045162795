// Clusters in an older format, as during an upgrade that skips a release, without a build of the older release.

import { onTestFinished, vi } from 'vitest';
import * as formats from '../../src/core/members/formats.ts';

/** Makes the clusters of this test start in that format. They stay in it while a node has `finishUpgrade: false`. */
export function bootstrapInFormat(version: number): void {
  const spy = vi.spyOn(formats, 'bootstrapFormats').mockReturnValue(version);
  onTestFinished(() => spy.mockRestore());
}
