// The applications of examples/frameworks, installed from the tarball with each framework's newest release.
// Arguments choose applications and steps: `npx tsx test/platforms/frameworks.ts next --steps development`.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../scripts/lib.mjs';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { Application, FRAMEWORKS, npm } from './frameworks/application.ts';
import { STEPS } from './frameworks/steps.ts';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { steps: { type: 'string' } },
});
const frameworks = chosen(FRAMEWORKS, positionals);
const steps = chosen(STEPS, values.steps?.split(',') ?? []);

const directory = temporaryDirectory();
process.once('exit', () => removeDirectory(directory));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
const packed = npm(directory, 'pack', '--ignore-scripts', root);
const tarball = join(directory, packed.trim().split('\n').at(-1)!);

for (const [name, framework] of frameworks) {
  const application = new Application(name, framework, directory);
  const version = application.install(tarball);
  for (const [step, run] of steps) {
    try {
      console.log(`${name} ${version}, ${step}: ${await run(application)}`);
    } catch (error) {
      console.error(application.logs(), `\nFAILED: ${name} ${version}, ${step}:`, error);
      process.exitCode = 1;
    } finally {
      await application.reset();
    }
  }
}

function chosen<T>(all: Record<string, T>, names: readonly string[]): [string, T][] {
  const known = Object.keys(all);
  for (const name of names) assert(known.includes(name), `${name} is not in ${known.join(', ')}`);
  return Object.entries(all).filter(([name]) => names.length === 0 || names.includes(name));
}
