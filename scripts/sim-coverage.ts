// `npx tsx scripts/sim-coverage.ts [--seeds 1-200] [--plan production|all|NAME]` reports which lines of the server the
// seeds reach. It exits with 1 if a seed fails.

import { readdirSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { SourceMap } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { runInThisContext } from 'node:vm';
import { build, transformSync } from 'esbuild';
import { parseSeeds } from '../src/cli/sim/sim-flags.ts';
import { ALL_PLANS, variantOf } from '../src/cli/sim/sim-mix.ts';
import { namedPlan } from '../src/cli/sim/sim-plan.ts';
import type * as Simulator from '../src/verify/sim/simulator.ts';
import { linesBySource } from './sim-coverage/lines.ts';
import { coverageReport } from './sim-coverage/report.ts';

const SOURCE = join(import.meta.dirname, '../src');
const MEASURED = /^(etcd\/(server|kv)|core\/(members|replica))\/.*(?<!\.test)\.ts$/;
const BUNDLE = 'simulator.js';
const PROGRESS_SEEDS = 10;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1-200' },
    plan: { type: 'string', default: 'production' },
  },
});
const { first, last } = parseSeeds(values.seeds);
const mix = values.plan === 'all' ? ALL_PLANS : [{ plan: namedPlan(values.plan, 'core') }];

const { code, map } = await bundle();
const sources = linesBySource(code, map, await profile(code));
const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
  .filter(file => MEASURED.test(file))
  .sort();
const simulated = new Map(
  files.filter(file => sources.has(file)).map(file => [file, sources.get(file)!]),
);
console.log(
  coverageReport(
    simulated,
    files.filter(file => !sources.has(file) && hasCode(file)),
  ),
);

async function bundle(): Promise<{ code: string; map: SourceMap }> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(import.meta.resolve('../src/verify/sim/simulator.ts'))],
    outfile: join(SOURCE, BUNDLE),
    write: false,
    bundle: true,
    globalName: 'simulator',
    target: 'node26',
    sourcemap: 'external',
    // Unused functions have to count as not reached.
    treeShaking: false,
    ignoreAnnotations: true,
  });
  const textOf = (suffix: string) => outputFiles.find(({ path }) => path.endsWith(suffix))!.text;
  return { code: textOf('.js'), map: new SourceMap(JSON.parse(textOf('.map'))) };
}

async function profile(code: string): Promise<Profiler.FunctionCoverage[]> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: true });
  await runSeeds(runInThisContext(`${code}\nsimulator`, BUNDLE));
  const { result } = await session.post('Profiler.takePreciseCoverage');
  session.disconnect();
  return result.find(({ url }) => url === BUNDLE)!.functions;
}

async function runSeeds({ simulate }: typeof Simulator): Promise<void> {
  for (let seed = first; seed <= last; seed++) {
    if ((seed - first) % PROGRESS_SEEDS === 0)
      console.error(`running seed ${seed} of ${values.seeds}`);
    const { violation } = await simulate({ seed, ...variantOf(mix, seed), traceMax: 0 });
    if (violation === null) continue;
    console.error(`seed ${seed}: ${violation.property}: ${violation.message}`);
    process.exitCode = 1;
  }
}

/** False for a file that has only types. */
function hasCode(file: string): boolean {
  return transformSync(readFileSync(join(SOURCE, file), 'utf8'), { loader: 'ts' }).code !== '';
}
