// The status that a named node without data adds to its handshake, as JSON in the field `card`. Release 0.3 ignores it,
// and so does this release for keys that it does not know. Instances use the field for their own status.

import type { Introduction } from '../wire/introduction.ts';

/** Set by a node that does not agree to an empty cluster. */
export type RestoreStatus =
  | { readonly state: 'found'; readonly checksum: string }
  /** `required`: there is no backup, and the node refuses to start an empty cluster. */
  | { readonly state: 'checking' | 'unreadable' | 'required' };

export interface Card {
  readonly restore?: RestoreStatus;
}

const CHECKSUM = /^[\w-]{1,128}$/;

/** The handshake field for this card; a card without content adds nothing. */
export function cardField(card: Card): Pick<Introduction, 'card'> {
  const text = JSON.stringify(card);
  return text === '{}' ? {} : { card: text };
}

export function cardOf({ card }: Pick<Introduction, 'card'>): Card {
  const { restore } = parseObject(card);
  return { ...(restore !== undefined && { restore: parseRestore(restore) }) };
}

function parseObject(text: string | undefined): Record<string, unknown> {
  try {
    return text === undefined ? {} : Object(JSON.parse(text));
  } catch {
    return {};
  }
}

/** An unknown status counts as unreadable, so that it blocks a bootstrap. */
function parseRestore(value: unknown): RestoreStatus {
  const { state, checksum } = Object(value) as Record<string, unknown>;
  if (state === 'checking' || state === 'required') return { state };
  const isFound = state === 'found' && typeof checksum === 'string' && CHECKSUM.test(checksum);
  return isFound ? { state, checksum } : { state: 'unreadable' };
}
