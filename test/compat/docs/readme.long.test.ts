// A newcomer follows the README from top to bottom, in terminals, with no variable that its text has not set.
// The Node on the PATH runs every step, and may be too old for SQLite.

import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { systemPlatform } from '../../../src/library/entry/join/platform.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import type { RunningProgram } from '../../support/running-program.ts';
import { hasTerminal, inTerminal, pressAtLeader, pressCtrlC } from '../programs/terminal.ts';
import { commandsIn, type Sample, samplesOf, textOf } from './pages.ts';

/** The variables that let npm find programs and its registry. */
const INHERITED =
  /^(PATH|HOME|TMPDIR|NODE_EXTRA_CA_CERTS|(https?|no)_proxy|npm_config_(registry|cache))$/i;
const README = textOf('README.md');
const IN_CONTAINER = systemPlatform().isContainer
  ? `${/^In a container, add `(.+?)`/m.exec(README)![1]} `
  : '';

class Newcomer {
  readonly #project = temporaryDirectory();
  readonly #running: RunningProgram[] = [];
  readonly #env: NodeJS.ProcessEnv = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED.test(name))),
    // npm's own notices and spinner are not part of a command's output.
    npm_config_loglevel: 'error',
    npm_config_progress: 'false',
    npm_config_audit: 'false',
  };
  #cwd = resolve();
  #demo!: RunningProgram;

  async typeCommands(sample: Sample): Promise<void> {
    for (const line of commandsIn([sample])) {
      if (line.includes('/path/to/kontiki')) await this.#beginProject();
      if (line === 'npm start') {
        this.#demo = this.#start(line);
        await this.#demo.says('q quit');
      } else if (line !== 'npm test') {
        await this.#run(line.replace('/path/to/kontiki', `"${resolve()}"`));
      }
    }
  }

  async followTranscript({ text }: Sample): Promise<void> {
    for (const step of text.split(/^\$ /m).slice(1)) {
      const [line = '', ...output] = step.split('\n');
      if (line.includes('first press k')) await pressAtLeader(this.#demo, 'k');
      if (line.startsWith('export ')) this.#exportEndpoints(line);
      else expect(await this.#run(line), line).toBe(output.join('\n'));
    }
  }

  /** Runs a program with the command in the paragraph before it. */
  async runProgram({ text }: Sample): Promise<void> {
    const paragraph = README.slice(0, README.indexOf(text)).split('\n\n').at(-2)!;
    const [, printed = '', file = ''] = /`([^`]*node (\w+\.mjs)[^`]*)`/.exec(paragraph)!;
    const line = printed.startsWith('NODE_ENV=') ? `${IN_CONTAINER}${printed}` : printed;
    writeFileSync(join(this.#project, file), text);
    if (line.endsWith(' a')) return this.#runReplicas(line);
    expect((await this.#run(line)).split('\n')).toContain(
      /^console\.log.* \/\/ (.*)/m.exec(text)![1],
    );
  }

  async leave(): Promise<void> {
    await Promise.all(this.#running.map(pressCtrlC));
    removeDirectory(this.#project);
  }

  /** If the usual ports are taken, the demo prints others. */
  #exportEndpoints(line: string): void {
    const [printed, endpoints] = /export KONTIKI_ENDPOINTS=(\S+)/.exec(this.#demo.output)!;
    if (!this.#demo.output.includes('is in use')) expect(line).toBe(printed);
    this.#env['KONTIKI_ENDPOINTS'] = endpoints;
  }

  async #beginProject(): Promise<void> {
    await pressCtrlC(this.#demo);
    writeFileSync(join(this.#project, 'package.json'), '{}');
    this.#cwd = this.#project;
  }

  async #runReplicas(line: string): Promise<void> {
    const [first, ...others] = ['a', 'b', 'c'].map(name => this.#start(line.replace(/a$/, name)));
    const ran = (count: number) => () =>
      [first!, ...others].some(({ output }) => output.includes(`one of ${count}`));
    await until('one of three runs the job', ran(3), 60_000);
    await pressCtrlC(first!);
    for (const replica of [first!, ...others]) replica.output = '';
    await until('one of two runs the job', ran(2), 60_000);
    await Promise.all(others.map(pressCtrlC));
  }

  #start(line: string): RunningProgram {
    this.#running.push(inTerminal(line, { cwd: this.#cwd, env: this.#env }));
    return this.#running.at(-1)!;
  }

  async #run(line: string): Promise<string> {
    return stripVTControlCharacters(await this.#start(line).ended()).replaceAll('\r', '');
  }
}

test.runIf(hasTerminal())('the README works as printed', { timeout: 400_000 }, async () => {
  const newcomer = new Newcomer();
  onTestFinished(() => newcomer.leave());
  const samples = samplesOf('README.md', 'sh', 'console', 'js');
  expect(README.match(/^```/gm)).toHaveLength(2 * samples.length);
  for (const sample of samples) {
    if (sample.language === 'sh') await newcomer.typeCommands(sample);
    else if (sample.language === 'js') await newcomer.runProgram(sample);
    else await newcomer.followTranscript(sample);
  }
});
