// A Vitest reporter that ends a run with each file's duration, one line for each failure and one line for all that was
// skipped, because CI systems may keep only the end of a log. In the proof, a skipped test fails the run.

import { stripVTControlCharacters } from 'node:util';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { IS_PROOF } from './proof.ts';
import { MISSING } from './requirements.ts';

const MESSAGE_LENGTH_MAX = 200;

type Errors = readonly { readonly message: string }[];

export class RunSummary implements Reporter {
  readonly #missing = new Set<string>();
  #selected: RegExp | undefined;

  onInit({ config }: Vitest): void {
    this.#selected = config.testNamePattern;
  }

  onUserConsoleLog({ content }: { readonly content: string }): void {
    for (const line of content.split('\n')) {
      if (line.startsWith(MISSING)) this.#missing.add(line.slice(MISSING.length));
    }
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: Errors): void {
    if (modules.length > 1) printDurations(modules);
    for (const module of modules) printFailures(module);
    print('outside of any test', unhandledErrors);
    const skipped = modules.flatMap(module => {
      const count = this.#countSkipped(module);
      return count === 0 ? [] : [`${count} in ${module.relativeModuleId}`];
    });
    if (this.#missing.size > 0) skipped.push(`missing here: ${[...this.#missing].join(', ')}`);
    if (skipped.length === 0) return;
    console.error(`SKIPPED tests: ${skipped.join('; ')}`);
    if (IS_PROOF) process.exitCode = 1;
  }

  /** Vitest also reports the tests that `-t` leaves out as skipped. */
  #countSkipped(module: TestModule): number {
    const names = [...module.children.allTests('skipped')].map(test => test.fullName);
    return names.filter(name => this.#selected?.test(name.replaceAll(' > ', ' ')) ?? true).length;
  }
}

/** The slowest file comes last. */
function printDurations(modules: readonly TestModule[]): void {
  const column = (ms: number): string => `${(ms / 1000).toFixed(1)} s`.padStart(10);
  const rows = modules.map(module => {
    const { duration, collectDuration } = module.diagnostic();
    const { processorMs = 0 } = module.meta();
    return { wallMs: duration + collectDuration, processorMs, file: module.relativeModuleId };
  });
  console.log('      wall processor');
  for (const { wallMs, processorMs, file } of rows.sort((a, b) => a.wallMs - b.wallMs))
    console.log(`${column(wallMs)}${column(processorMs)}  ${file}`);
}

function printFailures(module: TestModule): void {
  const file = module.relativeModuleId;
  print(file, module.errors());
  for (const suite of module.children.allSuites()) {
    print(`${file} > ${suite.fullName}`, suite.errors());
  }
  for (const test of module.children.allTests('failed')) {
    print(`${file} > ${test.fullName}`, test.result().errors);
  }
}

function print(where: string, [error]: Errors = []): void {
  if (error === undefined) return;
  const message = stripVTControlCharacters(String(error.message)).replace(/\s+/g, ' ');
  console.error(`FAILED ${where}: ${message.slice(0, MESSAGE_LENGTH_MAX)}`);
}
