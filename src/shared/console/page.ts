// The console's page: one HTML file with one inline script and one inline style sheet, built from ui/console.

import { readFileSync } from 'node:fs';

/** Defined by the build, so that the page survives a user's bundler. */
declare const CONSOLE_PAGE: string | undefined;

export function consolePage(): string {
  if (typeof CONSOLE_PAGE === 'string') return CONSOLE_PAGE;
  return readFileSync(new URL('../../../dist/console.html', import.meta.url), 'utf8');
}
