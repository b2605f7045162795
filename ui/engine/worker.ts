// The engine in its own thread: the page asks, and gets one answer to each wish.

import type { BrokenCores } from '../broken.ts';
import type { Simulator } from './elsewhere.ts';
import { Problem } from './problem.ts';
import type { CoreClass } from './server.ts';
import { type LogReaders, Studio } from './studio.ts';

export type Wish = Exclude<keyof Studio, symbol>;

export interface Asked {
  readonly id: number;
  readonly wish: Wish;
  readonly args: readonly unknown[];
  /** The folder of the page, with a slash at its end. */
  readonly home: string;
}

/** The page's answer to `needsReaders`: the source of the log readers, or null if it could not load them. */
export interface Supplied {
  readonly source: string | null;
}

let home = '';
let supply: (source: Supplied['source']) => void;
let logReaders: LogReaders | undefined;

/** What few visitors need are files of their own beside the page. */
async function beside<T>(file: string, load: (url: string) => Promise<T>): Promise<T> {
  try {
    return await load(`${home}${file}`);
  } catch (error) {
    if (!home.startsWith('file:')) throw error;
    throw new Problem('fromFolder');
  }
}

/** The production core has no switch for its rules: the source of another one is put together. */
async function loadCore(name: string): Promise<CoreClass> {
  const get = async (url: string) => (await fetch(url)).json() as Promise<BrokenCores>;
  const { core, pieces } = await beside('broken-cores.json', get);
  const piece = Object.hasOwn(pieces, name) ? pieces[name] : undefined;
  if (piece === undefined) throw new Problem('noRule', name);
  const source = core.slice(0, piece.from) + piece.text + core.slice(piece.to);
  return (await evaluate<{ Raft: CoreClass }>(source)).Raft;
}

async function loadLogReaders(): Promise<LogReaders> {
  const source = await new Promise<Supplied['source']>(resolve => {
    supply = resolve;
    self.postMessage({ needsReaders: true });
  });
  if (source === null) throw new Problem('notLoaded');
  return evaluate(source);
}

async function evaluate<Module>(source: string): Promise<Module> {
  const url = URL.createObjectURL(new Blob([source], { type: 'text/javascript' }));
  const module = (await import(/* @vite-ignore */ url)) as Module;
  URL.revokeObjectURL(url);
  return module;
}

const studio = new Studio({
  reading: share => self.postMessage({ share }),
  core: loadCore,
  logReaders: async () => (logReaders ??= await loadLogReaders()),
  simulator: () => {
    return beside('simulator.js', url => import(/* @vite-ignore */ url) as Promise<Simulator>);
  },
});

/** One wish after the other: some wait for a file, and none may be answered out of turn. */
let turn = Promise.resolve();
self.onmessage = ({ data }: MessageEvent<Asked | Supplied>) => {
  if ('source' in data) supply(data.source);
  else turn = turn.then(() => answer(data));
};

async function answer({ id, wish, args, home: page }: Asked): Promise<void> {
  home = page;
  try {
    const run = studio[wish] as (...args: readonly unknown[]) => unknown;
    self.postMessage({ id, value: await run.call(studio, ...args) });
  } catch (error) {
    self.postMessage({ id, error: error instanceof Error ? error.message : String(error) });
  }
}
