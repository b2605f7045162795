// `npm run proof`: the checks that are too long for CI. Continues after a failure, and ends with each part's result.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled, root } from './lib.mjs';
import { hashOfPart, proofParts } from './proof/parts.mjs';
import { formatRecord, isStale, readRecord } from './proof/record.mjs';
import { runParts } from './proof/runner.mjs';

const USAGE = `npm run proof -- [PART ...] [--minutes N] [--night] [--list] [--stale]
  --minutes N  continue with the parts that ran longest ago, for about N minutes and at least one part
  --night      run the parts without a natural end for hours
  --list       print the last result of each part, and run nothing
  --stale      list the parts that have not passed with their present inputs, and exit with 1 if there are any
The parts are ${Object.keys(proofParts(false)).join(', ')}.`;

const { parts, minutes, night, list, stale } = parseArguments();
const names = Object.keys(parts);
const fileOf = isNight => join(root, '.cache', isNight ? 'proof-night.json' : 'proof.json');
const file = fileOf(night);
if (stale) {
  reportStale();
} else if (list) {
  console.log(formatRecord(names, readRecord(file)));
} else {
  ensureInstalled();
  ensureBuilt();
  report(await runParts(parts, { file, commit: currentCommit(), minutes }));
}

/** A pass with --night also counts for the shorter run. */
function reportStale() {
  const record = readRecord(file);
  const kinds = [true, ...(night ? [] : [false])].map(isNight => ({
    all: proofParts(isNight),
    entries: readRecord(fileOf(isNight)),
  }));
  const due = names.filter(name =>
    kinds.every(
      ({ all, entries }) => !entries[name] || isStale(entries[name], hashOfPart(all[name])),
    ),
  );
  if (due.length === 0) return console.log('Each part has passed with its present inputs.');
  console.log(formatRecord(due, record));
  console.log(
    `Run them with: npm run proof -- ${[...due, ...(night ? ['--night'] : [])].join(' ')}`,
  );
  process.exitCode = 1;
}

/** A failure of an earlier run counts until its part passes. */
function report(ran) {
  const record = readRecord(file);
  const left = names.filter(name => !ran.includes(name));
  const failed = names.filter(name => record[name] && record[name].last.result !== 'passed');
  console.error(formatRecord(ran, record));
  if (left.length > 0) console.error(`Not run this time: ${left.join(', ')}`);
  if (failed.length > 0) console.error(`FAILED in their last run: ${failed.join(', ')}`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}

function currentCommit() {
  const args = ['describe', '--always', '--dirty'];
  return spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.trim() || 'no history';
}

function parseArguments() {
  try {
    const flag = { type: 'boolean', default: false };
    const options = {
      minutes: { type: 'string' },
      night: flag,
      list: flag,
      stale: flag,
      help: flag,
    };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    const minutes = Number(values.minutes ?? Infinity);
    if (!(minutes > 0)) throw new Error('--minutes needs a positive number.');
    const all = proofParts(values.night);
    const unknown = positionals.filter(name => !Object.hasOwn(all, name));
    if (unknown.length > 0) throw new Error(`No part is called ${unknown.join(', ')}.`);
    const named = Object.fromEntries(positionals.map(name => [name, all[name]]));
    return { ...values, minutes, parts: positionals.length > 0 ? named : all };
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`);
    process.exit(64);
  }
}
