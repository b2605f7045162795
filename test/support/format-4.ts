// Clusters in format 4, as during an upgrade from 0.3, without a build of that release.

import { onTestFinished, vi } from 'vitest';
import * as formats from '../../src/members/formats.ts';

/** Makes the clusters of this test start in format 4. They stay in it while a node has `finishUpgrade: false`. */
export function bootstrapInFormat4(): void {
  const spy = vi.spyOn(formats, 'bootstrapFormats').mockReturnValue(4);
  onTestFinished(() => spy.mockRestore());
}
