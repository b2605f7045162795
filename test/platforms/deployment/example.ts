// A copy of examples/instances with its packages, as the head of its Dockerfile describes. Only server.mjs is changed:
// it gets a workload, and all replicas log to one file beside the checkpoint.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';

const LOGGER =
  // biome-ignore lint/suspicious/noTemplateCurlyInString: this is source text for server.mjs
  'fastify({ logger: { file: `${process.env.KONTIKI_STORE}/journal` }, disableRequestLogging: true })';

export function copyExample(directory: string): void {
  cpSync(join(root, 'examples', 'instances'), directory, { recursive: true });
  const npm = (...args: string[]) =>
    execFileSync('npm', [...args, '--silent', '--ignore-scripts'], { cwd: directory }).toString();
  const tarball = npm('pack', root).trim().split('\n').at(-1);
  npm('install', '--prefix', '.', '--no-audit', 'fastify', `./${tarball}`);
  const file = join(directory, 'server.mjs');
  const workload = readFileSync(join(import.meta.dirname, 'workload.txt'), 'utf8');
  const logging = replaced(readFileSync(file, 'utf8'), 'fastify({ logger: true })', LOGGER);
  writeFileSync(file, replaced(logging, 'await app.listen(', `${workload}await app.listen(`));
}

export function replaced(text: string, part: string, replacement: string): string {
  assert.equal(text.split(part).length, 2, `the example contains ${part} once`);
  return text.replace(part, () => replacement);
}
