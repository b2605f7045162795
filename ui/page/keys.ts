// Single keys for what is done most. They leave fields, buttons and lists that scroll their own.

import { back, forward, go, play } from './moves.ts';
import { dropLog, next } from './opening.ts';
import { chosenServer, closeMenu, isMenuOpen, isTouched, openMenu, shown, size } from './store.ts';
import { closeTouch, touchBy } from './touch.tsx';

/** What a key does as often as it repeats while it is held. */
const MOVES: Readonly<Record<string, (event: KeyboardEvent) => unknown>> = {
  ArrowRight: ({ shiftKey, repeat }) => (shiftKey ? forward(size.value, repeat) : next(repeat)),
  ArrowLeft: ({ shiftKey }) => back(shiftKey ? size.value : 'stop'),
};

const KEYS: Readonly<Record<string, () => unknown>> = {
  Home: () => go(0),
  End: () => go(shown.value?.length ?? 0),
  ' ': play,
  l: () => (isMenuOpen.value ? closeMenu() : openMenu()),
  Escape: () => (isMenuOpen.value ? closeMenu() : closeTouch()),
};

/** Keys that the focused element has a use for. */
function isTaken(key: string, target: Element): boolean {
  if (target.matches('input, select, textarea')) return key !== 'Escape';
  if (key === ' ') return target.closest('button, a, summary, [role=button]') !== null;
  return (
    key.startsWith('Arrow') && target.scrollWidth > target.clientWidth && target.matches('.scroll')
  );
}

export function listenToKeys(): void {
  addEventListener('pointerdown', ({ target }) => {
    if ((target as Element).closest('.server, .touch') === null) isTouched.value = false;
  });
  addEventListener('keydown', event => {
    const { key, repeat, target } = event;
    if (event.ctrlKey || event.metaKey || event.altKey || isTaken(key, target as Element)) return;
    const server = Number(key);
    if (server >= 1 && server <= (shown.value?.frame.servers.length ?? 0)) {
      chosenServer.value = server;
    }
    if (!repeat) touchBy(key);
    const act = repeat ? undefined : KEYS[key];
    if (act === undefined && MOVES[key] === undefined) return;
    event.preventDefault();
    if (act === undefined) MOVES[key]!(event);
    else act();
  });
}

/** A log may be dropped anywhere: a browser would leave the page to show the file. */
export function listenToDrops(): void {
  addEventListener('dragover', event => event.preventDefault());
  addEventListener('drop', event => {
    event.preventDefault();
    const file = event.dataTransfer?.files[0];
    if (file !== undefined) void dropLog(file);
  });
}
