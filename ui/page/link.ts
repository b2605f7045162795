// Links that open the same run at the same step: `#lesson=cut-off&step=62&hash=1f…`. The user's own
// actions go along as JSON in base64url.

import type { SimulateOptions } from '../../src/verify/sim/types.ts';
import type { Shown } from '../engine/player.ts';
import type { Place } from '../engine/studio.ts';

export interface Link extends Place {
  readonly hash: string | null;
  /** Of a run of the simulator. */
  readonly seed?: SimulateOptions;
  /** Of a log that is short enough to travel, and the pattern that reads it. */
  readonly text?: string;
  readonly pattern?: string;
  readonly corrections?: unknown;
  /** The length of a log that is too long for that. */
  readonly left?: number;
  /** Cut short on its way: what was done in the run is missing. */
  readonly isDamaged?: boolean;
}

export type Own = Omit<Partial<Link>, 'lesson' | 'step' | 'hash'>;

export function readLink(fragment: string): Link | null {
  const fields = new URLSearchParams(fragment.replace(/^#/, ''));
  const lesson = fields.get('lesson');
  if (lesson === null) return null;
  const step = Math.max(0, Number.parseInt(fields.get('step') ?? '0', 10) || 0);
  return { lesson, step, hash: fields.get('hash'), ...readOwn(fields.get('run')) };
}

/** `own`: what no lesson knows; null for a run that is the lesson's. */
export function writeLink(lesson: string, { frame }: Shown, own: Own | null): string {
  const fields = new URLSearchParams({ lesson, step: String(frame.n), hash: hashText(frame.hash) });
  if (own !== null) fields.set('run', encode(own));
  return `#${fields}`;
}

export function hashText(hash: number): string {
  return (hash >>> 0).toString(16).padStart(8, '0');
}

function readOwn(text: string | null): Own {
  if (text === null) return {};
  try {
    const bytes = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), c =>
      c.charCodeAt(0),
    );
    return Object(JSON.parse(new TextDecoder().decode(bytes))) as Own;
  } catch {
    // The lesson itself still opens.
    return { isDamaged: true };
  }
}

function encode(own: Own): string {
  const bytes = new TextEncoder().encode(JSON.stringify(own));
  const text = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
  return text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
