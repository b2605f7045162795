// Renders charts, and writes those that tests install: the released one, and parents with it as a subchart.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { root } from '../../../scripts/lib.mjs';
import { LAST_RELEASE } from '../../support/released.ts';
import { run } from './tools.ts';

const PLAIN_FILE = join(import.meta.dirname, 'plain-values.yaml');
/** Choices for the server's chart: as an argument of Helm, which later values override, and as an object. */
export const PLAIN_VALUES = `--values=${PLAIN_FILE}`;
export const PLAIN: object = parse(readFileSync(PLAIN_FILE, 'utf8'));

/** Returns the objects of `helm template` by `Kind/name`. The parser refuses duplicate keys. */
export function template(...args: string[]) {
  const documents = parseAllDocuments(run('helm', 'template', ...args), { version: '1.1' });
  assert.deepEqual(
    documents.flatMap(document => document.errors),
    [],
  );
  const objects = documents.map(document => document.toJS()).filter(object => object !== null);
  return Object.fromEntries(objects.map(one => [`${one.kind}/${one.metadata.name}`, one]));
}

/** Writes a chart of the last release to a new directory, and returns that. */
export function writeReleasedChart(directory: string, name = 'kontiki'): string {
  mkdirSync(directory);
  const input = execFileSync('git', ['archive', `${LAST_RELEASE}:deploy/helm/${name}`], {
    cwd: root,
  });
  execFileSync('tar', ['-x', '-C', directory], { input });
  return directory;
}

/** Writes a chart that includes `chart` once for each key of `values`, with that key as its alias. */
export function writeParentChart(directory: string, chart: string, values: object): string {
  cpSync(chart, join(directory, 'charts/kontiki'), { recursive: true });
  const dependencies = Object.keys(values).map(alias => ({ name: 'kontiki', version: '*', alias }));
  const parent = { apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies };
  writeFileSync(join(directory, 'Chart.yaml'), JSON.stringify(parent));
  writeFileSync(join(directory, 'values.yaml'), JSON.stringify(values));
  return directory;
}

/** Renders `chart` as Helm does for a namespace with these objects. A parent's definition replaces the subchart's. */
export function templateOver(
  directory: string,
  { chart, live, values }: { chart: string; live: object; values: object },
  ...args: string[]
) {
  const global = { live: { ...live, 'Secret/': { items: [] } } };
  const parent = writeParentChart(directory, chart, { store: { ...values, global } });
  const object = 'get (first .).Values.global.live (slice . 2 | join "/") | default dict';
  mkdirSync(join(parent, 'templates'));
  writeFileSync(
    join(parent, 'templates/_lookup.tpl'),
    `{{ define "kontiki.lookup" }}{{ ${object} | toJson }}{{ end }}`,
  );
  return template('shop', parent, ...args);
}
