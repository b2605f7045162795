// `npm run lab`. Exit codes: 0 if all scenarios pass, 1 at the first failure, 2 for bad input.

import { openBrowser, servePage } from '../../src/cli/demo/page-server.ts';
import { LAB_RECORDING } from '../../ui/engine/lab-lines.ts';
import { type Check, isScenario } from '../checks.ts';
import { isOfService } from '../scenarios/scenario.ts';
import { fill, WORDS } from '../words/words.ts';
import { type Arguments, languageOf, readArguments, select } from './arguments.ts';
import { InputError } from './input-error.ts';
import { type Layers, readLayers } from './layers.ts';
import {
  failureLines,
  helpLines,
  passedLine,
  repeatCommand,
  skippedLine,
  titleOf,
} from './report.ts';
import { Runner } from './runner.ts';

const args = process.argv.slice(2);
const language = languageOf(args, Intl.DateTimeFormat().resolvedOptions().locale);
const words = WORDS[language];

/** The scenario that ran last. */
interface Outcome {
  readonly scenario: Check;
  readonly seed: number;
  readonly status: 'passed' | 'failed' | 'stuck';
}

/** Prints one line for each scenario, or for each seed if there are several. Stops at the first failure. */
async function runAll(runner: Runner, options: Arguments, { own }: Layers): Promise<Outcome> {
  const { files, names, firstSeed, seeds } = options;
  const scenarios = select(names, own);
  const skipped = new Set<Check>();
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const totals = { virtualMs: 0, messages: 0, bytes: 0 };
    for (const scenario of scenarios) {
      const result = await runner.run({ scenario: scenario.name, seed, records: false });
      if (result.failure !== null) {
        const repeat = repeatCommand(files, scenario, seed);
        const layers = files.length > 0 && isOfService(scenario) ? own : null;
        console.log(failureLines(words, titleOf(scenario), result, repeat, layers).join('\n'));
        return {
          scenario,
          seed,
          status: result.failure.kind === 'endlessLoop' ? 'stuck' : 'failed',
        };
      }
      if (result.unknownField !== undefined) {
        if (!skipped.has(scenario))
          console.log(skippedLine(words, titleOf(scenario), result.unknownField));
        skipped.add(scenario);
        continue;
      }
      if (seeds === 1) console.log(passedLine(words, titleOf(scenario), result));
      totals.virtualMs += result.virtualMs;
      totals.messages += result.messages;
      totals.bytes += result.bytes;
    }
    if (seeds > 1) console.log(passedLine(words, fill(words.seed, { seed }), totals));
  }
  console.log(
    fill(words.passed, {
      raft: files.join(' + ') || 'Kontiki',
      scenarios: scenarios.length - skipped.size,
      seeds,
    }),
  );
  const last = scenarios.filter(isScenario).at(-1) ?? scenarios[0]!;
  return { scenario: last, seed: firstSeed + seeds - 1, status: 'passed' };
}

/** Repeats the run with a recorder, and serves the playground until the process is interrupted. */
async function show(runner: Runner, { scenario, seed }: Outcome): Promise<void> {
  if (!isScenario(scenario)) return console.log(words.caseNotShown);
  const { recording } = await runner.run({ scenario: scenario.name, seed, records: true });
  const page = await servePage(0, new Map([[`/${LAB_RECORDING}`, recording ?? '']]));
  const url = `${page.url}?lab#lesson=own`;
  console.log(fill(words.playground, { url }));
  // Without a terminal there is probably no browser either.
  if (process.stdout.isTTY) openBrowser(url);
}

async function main(): Promise<number> {
  const options = readArguments(args);
  if (options.showsHelp) {
    console.log(helpLines(words).join('\n'));
    return 0;
  }
  // npm runs scripts in the project's root, and INIT_CWD is the directory in which it was called.
  const directory = process.env['INIT_CWD'] ?? process.cwd();
  const layers = await readLayers(options.files, directory);
  const runner = new Runner(layers.programs, language);
  try {
    const outcome = await runAll(runner, options, layers);
    if (options.opens && outcome.status !== 'stuck') await show(runner, outcome);
    return outcome.status === 'passed' ? 0 : 1;
  } finally {
    await runner.close();
  }
}

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof InputError)) throw error;
  console.error(fill(words.inputErrors[error.kind], error.details));
  process.exitCode = 2;
}
