// Runs a test with many seeds, and prints the command that reproduces a failing one.

import { dirname, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { invalid } from '../../core/base/check-options.ts';

const VARIABLE = 'KONTIKI_SEED';

/** The seed to reproduce, from KONTIKI_SEED; null if that is not set. */
export function seedOfRun(): number | null {
  const text = process.env[VARIABLE];
  if (text === undefined || text === '') return null;
  const seed = Number(text);
  if (Number.isSafeInteger(seed) && seed >= 0) return seed;
  throw invalid(`${VARIABLE} is ${JSON.stringify(text)}, but must be a whole number.`);
}

/**
 * Runs a test with the seeds 1 to `count`, or with KONTIKI_SEED alone. Rejects at the first one that fails; the
 * message ends with the command that runs it again.
 */
export async function forSeeds(
  count: number,
  run: (seed: number) => void | Promise<void>,
): Promise<void> {
  const file = callingFile();
  for (const seed of seedsOf(count)) {
    try {
      await run(seed);
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      throw new Error(`${text}\n\nseed ${seed}. To run it again:\n  ${commandFor(seed, file)}\n`, {
        cause: error,
      });
    }
  }
}

export function seedsOf(count: number): number[] {
  const wanted = seedOfRun();
  return wanted === null ? Array.from({ length: count }, (_, i) => i + 1) : [wanted];
}

export function commandFor(seed: number, file: string): string {
  return `${VARIABLE}=${seed} ${runner()} ${file}`;
}

/** The command line of the current test runner. */
function runner(): string {
  const { VITEST, JEST_WORKER_ID, NODE_TEST_CONTEXT } = process.env;
  if (VITEST !== undefined) return 'npx vitest run';
  if (JEST_WORKER_ID !== undefined) return 'npx jest';
  const flags = NODE_TEST_CONTEXT === undefined ? process.execArgv : loaderFlags(process.execArgv);
  const isTsx = flags.some(flag => flag.includes('/tsx/'));
  const node = isTsx ? 'npx tsx' : ['node', ...flags].join(' ');
  return NODE_TEST_CONTEXT === undefined ? node : `${node} --test`;
}

/** Node's test runner passes on all of its options, even the defaults. Only those that load the test's code matter. */
function loaderFlags(flags: readonly string[]): string[] {
  const takesValue = /^(-r|-C|--(require|import|conditions|env-file|(experimental-)?loader))(=|$)/;
  const isValue = (i: number) =>
    takesValue.test(flags[i - 1] ?? '') && !flags[i - 1]!.includes('=');
  const isSwitch = (flag: string) =>
    /^--experimental-(.*-types|vm-modules|.*-mocks|sqlite)$/.test(flag);
  return flags.filter((flag, i) => takesValue.test(flag) || isValue(i) || isSwitch(flag));
}

/** The test file that made this call: the first file in the stack outside this folder and node_modules. */
export function callingFile(): string {
  const places = new Error().stack?.split('\n').slice(1) ?? [];
  const files = places.map(
    place => /(?:\(|at (?:async )?)((?:file:\/\/)?\/.*?):\d+:\d+\)?$/.exec(place)?.[1],
  );
  const paths = files.map(file => (file?.startsWith('file:') ? fileURLToPath(file) : file));
  // The first frame is this function, wherever a bundler has put it.
  const here = dirname(paths[0] ?? '/') + sep;
  const test = paths.find(
    path => path !== undefined && !path.startsWith(here) && !path.includes('/node_modules/'),
  );
  return test === undefined ? 'TEST' : relative(process.cwd(), test);
}
