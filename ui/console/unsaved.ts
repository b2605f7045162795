// Edits that are not saved yet. Whatever would close their editor asks first.

import { useLayoutEffect } from 'preact/hooks';
import { words } from './language.ts';
import { confirmed } from './parts.tsx';

interface Edit {
  /** Whether the editor stays open when the page's fragment becomes this one. */
  staysAt(fragment: URLSearchParams): boolean;
}

const edits = new Set<Edit>();

/** `staysAt` must not change while the editor is open. */
export function useUnsaved(isUnsaved: boolean, staysAt: Edit['staysAt'] = () => false): void {
  useLayoutEffect(() => {
    const edit = { staysAt };
    if (isUnsaved) edits.add(edit);
    return () => void edits.delete(edit);
  }, [isUnsaved]);
}

/** Resolves to false if the user keeps an unsaved edit. `to` is the fragment that the page is about to show. */
export async function mayDropEdits(to?: URLSearchParams): Promise<boolean> {
  if ([...edits].every(edit => to !== undefined && edit.staysAt(to))) return true;
  return confirmed(words.value.confirmDiscard, words.value.discard);
}

/** A handler that runs `action` unless the user keeps an unsaved edit. */
export function droppingEdits(action: () => void): () => Promise<void> {
  return async () => {
    if (await mayDropEdits()) action();
  };
}

addEventListener('beforeunload', event => {
  if (edits.size > 0) event.preventDefault();
});
