// The request of a node without data to be added by automatic membership. It travels in the node's handshake.

import type { Introduction } from '../engine/wire/introduction.ts';
import {
  type Declarations,
  isListIds,
  type ListId,
  listId,
  outdatedLists,
} from './declarations.ts';
import type { EmptyNodeStatus } from './empty-node-status.ts';

export class Application {
  /** Never reset: a process that has outlived its list must not pass for a later scale-up with the same list. */
  isOutdated: boolean;
  readonly #list: readonly string[];
  readonly #hasServed: boolean;

  /** @param hasServed This process was a member until its removal, so its list is older than that. */
  constructor(list: readonly string[], hasServed = false) {
    this.#list = list;
    this.#hasServed = hasServed;
    this.isOutdated = hasServed;
  }

  get status(): EmptyNodeStatus {
    return {
      declares: this.#list,
      ...(this.isOutdated && { outdated: true }),
      ...(this.#hasServed && { served: true }),
    };
  }

  recordAnswer(theirs: Introduction): void {
    if (theirs.isLed && outdatedIn(theirs).includes(listId(this.#list))) this.isOutdated = true;
  }
}

/** A member's part of its handshake, from which an applicant learns that its list is outdated. */
export function memberCard(declared: Declarations | undefined): Pick<Introduction, 'card'> {
  const lists = declared === undefined ? [] : outdatedLists(declared);
  return lists.length === 0 ? {} : { card: JSON.stringify({ outdatedLists: lists }) };
}

function outdatedIn({ card = '{}' }: Introduction): ListId[] {
  try {
    const { outdatedLists: lists } = JSON.parse(card) as Record<string, unknown>;
    return isListIds(lists) ? lists : [];
  } catch {
    return [];
  }
}
