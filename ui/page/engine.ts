// The page's side of the worker: a wish, a promise of its answer.

import { signal } from '@preact/signals';
import type { Studio } from '../engine/studio.ts';
import type { Asked, Supplied, Wish } from '../engine/worker.ts';
// Part of the page's own file: a page opened from a folder may not load a worker from another one.
import EngineWorker from '../engine/worker.ts?worker&inline';
import { LOG_READERS_FILE, LOG_READERS_SOURCE } from '../log-readers.ts';

type Answer<W extends Wish> = Awaited<ReturnType<Studio[W]>>;

interface Reply {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
  /** Not an answer: so much of what was asked for is done. */
  readonly share?: number;
  /** Not an answer: the worker waits for the source of the log readers. */
  readonly needsReaders?: true;
}

/** Of a long file, which share has been read. */
export const shareRead = signal(0);

let worker = begun();
const waiting = new Map<number, { resolve(value: never): void; reject(error: Error): void }>();
let last = 0;
/** Where the parts are that are loaded on demand. */
const HOME = new URL('.', document.baseURI).href;

function begun(): Worker {
  const fresh = new EngineWorker();
  fresh.onmessage = ({ data: { id, value, error, share, needsReaders } }: MessageEvent<Reply>) => {
    if (needsReaders) return supplyReaders(fresh);
    if (share !== undefined) {
      shareRead.value = share;
      return;
    }
    const wish = waiting.get(id);
    waiting.delete(id);
    if (error === undefined) wish?.resolve(value as never);
    else wish?.reject(new Error(error));
  };
  fresh.onerror = event => {
    for (const { reject } of waiting.values())
      reject(new Error(event.message || 'the worker failed'));
    waiting.clear();
  };
  return fresh;
}

function supplyReaders(to: Worker): void {
  const script = document.createElement('script');
  script.src = HOME + LOG_READERS_FILE;
  script.onload = script.onerror = () => {
    script.remove();
    const supplied: Supplied = { source: Reflect.get(globalThis, LOG_READERS_SOURCE) ?? null };
    to.postMessage(supplied);
  };
  document.head.append(script);
}

/** Ends whatever the engine is at; nobody is told what would have come of it. */
export function abandon(): void {
  worker.terminate();
  waiting.clear();
  worker = begun();
}

export function ask<W extends Wish>(wish: W, ...args: Parameters<Studio[W]>): Promise<Answer<W>> {
  last += 1;
  const asked: Asked = { id: last, wish, args, home: HOME };
  return new Promise((resolve, reject) => {
    waiting.set(asked.id, { resolve, reject });
    worker.postMessage(asked);
  });
}
