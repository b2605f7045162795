// Runs commands against one server, within the test's process.

import { expect } from 'vitest';
import { type Finished, runHere } from './program.ts';

/** A string is split at its spaces. */
type Line = string | readonly string[];

const wordsOf = (line: Line) => (typeof line === 'string' ? line.split(' ') : line);

export class Operator {
  readonly #flags: readonly string[];

  constructor(endpoints: string, ...flags: string[]) {
    this.#flags = ['--endpoints', endpoints, ...flags];
  }

  run(line: Line, input: string | Uint8Array = ''): Promise<Finished> {
    return runHere([...this.#flags, ...wordsOf(line)], { input });
  }

  async ok(line: Line, input: string | Uint8Array = ''): Promise<string> {
    const { code, stdout, stderr } = await this.run(line, input);
    expect({ code, stderr }, String(line)).toEqual({ code: 0, stderr: '' });
    return stdout;
  }

  async json(line: Line) {
    return JSON.parse(await this.ok(['-o', 'json', ...wordsOf(line)]));
  }

  async fails(
    line: Line,
    code: number,
    text: string,
    input: string | Uint8Array = '',
  ): Promise<void> {
    expect(await this.run(line, input), String(line)).toMatchObject({
      code,
      stderr: expect.stringContaining(text),
    });
  }
}
