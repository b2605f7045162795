// Chromium, driven by playwright-core, which brings no browser of its own. The path comes from
// KONTIKI_CHROMIUM or from PATH.

import { type Browser, chromium } from 'playwright-core';
import { findProgram, requirement } from './requirements.ts';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome-stable', 'google-chrome', 'chrome'];
/** Without these it looks for updates on the network at every start. */
const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** Null when there is none. */
export function browserPath(): string | null {
  const path = process.env['KONTIKI_CHROMIUM'] ?? findProgram(...NAMES) ?? null;
  return requirement('Chromium', path !== null) ? path : null;
}

/** `timeout`: milliseconds until a browser that does not start is an error. */
export function launchBrowser(executablePath: string, timeout = 30_000): Promise<Browser> {
  return chromium.launch({ executablePath, args: QUIET, timeout });
}
