// Runs the manual's commands in a project's folder, within a lab.

import assert from 'node:assert/strict';
import { samplesOf } from '../../compat/docs/pages.ts';
import type { Lab } from '../lab/lab.ts';

const PAGES = [
  'operate/deploy-with-disks',
  'operate/console',
  'operate/run-and-resize',
  'operate/backup',
  'operate/upgrade',
  'operate/recovery',
  'reference/helm-app',
].map(name => `docs/${name}.md`);

/** Runs the one block that contains `part`, after the replacements. */
export type Manual = (part: string, replacements?: Record<string, string>) => Promise<string>;

export function manualIn(
  lab: Lab,
  project: string,
  always: Record<string, string> = {},
  pages = PAGES,
): Manual {
  const blocks = pages.flatMap(page => samplesOf(page, 'sh').map(({ text }) => text));
  return (part, replacements = {}) => {
    const found = [...new Set(blocks.filter(text => text.includes(part)))];
    assert.equal(found.length, 1, `one block of the manual has: ${part}`);
    let script = found[0]!;
    for (const [from, to] of Object.entries({ ...replacements, ...always }))
      script = script.replaceAll(from, () => to);
    return lab.run(['env', '-C', project, 'bash', '-ec', script]);
  };
}
