// Encodes the name of a schedule or a map as one segment of a key.

import { invalid } from './lock-error.ts';

export function keySegment(name: string): string {
  try {
    return encodeURIComponent(name);
  } catch {
    throw invalid(`the name ${JSON.stringify(name)} has a lone surrogate, which a key can't hold.`);
  }
}
