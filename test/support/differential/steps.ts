// What is done to both servers: one call each, as data that can be printed.

import type { RangeRequest } from '../../../src/etcd/api/kv.ts';
import type { WatchCreateRequest } from '../../../src/etcd/api/watch.ts';

export interface Call {
  /** Service and method, as people name them. */
  readonly name: string;
  readonly path: string;
  /** For the report; `message` is what is sent. */
  readonly request: unknown;
  readonly message: Uint8Array;
  readonly decode: (message: Uint8Array) => unknown;
}

export type Step =
  | { readonly kind: 'call'; readonly call: Call }
  /** A range that comes in chunks. */
  | { readonly kind: 'stream'; readonly request: RangeRequest }
  /** A place in the line of a lock or an election: answered when it is the first. */
  | { readonly kind: 'enter'; readonly key: string; readonly call: Call }
  /** The caller that waits with this key goes away. */
  | { readonly kind: 'leave'; readonly key: string }
  | { readonly kind: 'watch'; readonly create: WatchCreateRequest }
  | { readonly kind: 'unwatch'; readonly id: number }
  | { readonly kind: 'keepAlive'; readonly ids: readonly bigint[] }
  | { readonly kind: 'observe'; readonly name: string };

/** What both servers have said so far, from which the next step is drawn. */
export interface World {
  readonly revision: number;
  readonly compacted: number;
  /** Keys of those who wait or lead, by the answers they got. */
  readonly waiting: readonly string[];
  readonly watches: readonly number[];
}

/** Bytes as text, 64-bit numbers as digits. */
export function show(value: unknown): string {
  return JSON.stringify(value, (_, part) => {
    if (typeof part === 'bigint') return String(part);
    if (part instanceof Uint8Array) return Buffer.from(part).toString('latin1');
    if (part?.type === 'Buffer') return Buffer.from(part.data).toString('latin1');
    return part;
  });
}

/** Without the fields that say nothing. */
export function showStep(step: Step): string {
  return describe(step).replace(/"\w+":(false|0|"0?"|null),?/g, '');
}

function describe(step: Step): string {
  if (step.kind === 'call') return `${step.call.name} ${show(step.call.request)}`;
  if (step.kind === 'enter') return `${step.call.name} ${show(step.call.request)} (waits)`;
  const { kind, ...rest } = step;
  return `${kind} ${show(rest)}`;
}
