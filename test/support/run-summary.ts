// A Vitest reporter that ends a run with the slowest files, one line for each failure and one line that says why tests
// were skipped, because CI systems may keep only the end of a log. In CI and the proof, a skipped test fails the run.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { IS_PROOF } from './proof.ts';
import { FORBIDS_SKIPS, MACHINE_NEEDS, MISSING } from './requirements.ts';

const MESSAGE_LENGTH_MAX = 400;
const SLOWEST_SHOWN = 5;
const SKIPPED_FILES_SHOWN = 3;
const TIMES_FOLDER = '.cache/test-times';
const TIMES_HEADER = '      wall processor';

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
    if (modules.length > 1) reportDurations(modules);
    for (const module of modules) printFailures(module);
    print('outside of any test', unhandledErrors);
    const skipped = modules
      .map(module => ({ file: module.relativeModuleId, count: this.#countSkipped(module) }))
      .filter(({ count }) => count > 0);
    if (skipped.length === 0 && this.#missing.size === 0) return;
    const total = skipped.reduce((sum, { count }) => sum + count, 0);
    const where =
      skipped.length > SKIPPED_FILES_SHOWN || skipped.length === 0
        ? `${total} in ${skipped.length} files`
        : skipped.map(({ file, count }) => `${count} in ${file}`).join(', ');
    const why = this.#missing.size > 0 ? `; missing here: ${[...this.#missing].join(', ')}` : '';
    console.error(`SKIPPED tests: ${where}${why}`);
    const forbidden = skipped.filter(({ file }) => FORBIDS_SKIPS && !(file in MACHINE_NEEDS));
    for (const { file } of forbidden)
      console.error(`FAILED ${file}: KONTIKI_NO_SKIPS=1 forbids skipping its tests`);
    if (IS_PROOF || forbidden.length > 0) process.exitCode = 1;
  }

  /** Vitest also reports the tests that `-t` leaves out as skipped. */
  #countSkipped(module: TestModule): number {
    const names = [...module.children.allTests('skipped')].map(test => test.fullName);
    return names.filter(name => this.#selected?.test(name) ?? true).length;
  }
}

/** Prints the slowest files, and writes the times of all files to a file. */
function reportDurations(modules: readonly TestModule[]): void {
  const column = (ms: number): string => `${(ms / 1000).toFixed(1)} s`.padStart(10);
  const rows = modules.map(module => {
    const { duration, collectDuration } = module.diagnostic();
    const { processorMs = 0 } = module.meta();
    return { wallMs: duration + collectDuration, processorMs, file: module.relativeModuleId };
  });
  const lines = rows
    .sort((a, b) => b.wallMs - a.wallMs)
    .map(({ wallMs, processorMs, file }) => `${column(wallMs)}${column(processorMs)}  ${file}`);
  const projects = [...new Set(modules.map(({ project }) => project.name))].sort();
  const path = join(TIMES_FOLDER, `${projects.join('-')}.txt`);
  mkdirSync(TIMES_FOLDER, { recursive: true });
  writeFileSync(path, [TIMES_HEADER, ...lines, ''].join('\n'));
  console.log(`${TIMES_HEADER}  the slowest files; all are in ${path}`);
  console.log(lines.slice(0, SLOWEST_SHOWN).join('\n'));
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
