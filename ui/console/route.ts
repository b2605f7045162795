// The current view, kept in the URL's fragment so that it can be linked and the back button works.

import { signal } from '@preact/signals';
import { mayDropEdits } from './unsaved.ts';

const FIELDS = ['tab', 'map', 'prefix', 'flat', 'search', 'filter', 'after', 'key'] as const;

export type Route = { readonly [Field in (typeof FIELDS)[number]]?: string | undefined };

function parse(): Route {
  const given = new URLSearchParams(location.hash.slice(1));
  return Object.fromEntries(FIELDS.map(field => [field, given.get(field) ?? undefined]));
}

export const route = signal(parse());
addEventListener('hashchange', async () => {
  if (await mayDropEdits(new URLSearchParams(location.hash.slice(1)))) route.value = parse();
  else history.pushState(null, '', href(route.value));
});

export function href(to: Route): string {
  const given = FIELDS.flatMap(field => (to[field] === undefined ? [] : [[field, to[field]]]));
  return `#${new URLSearchParams(given)}`;
}

export function go(to: Route): void {
  location.hash = href(to);
}

/** Like go(), without an entry in the browser's history. */
export function replaceRoute(to: Route): void {
  history.replaceState(null, '', href(to));
  route.value = parse();
}
