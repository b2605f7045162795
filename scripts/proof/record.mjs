// The record of the proof: the last result of each part on this machine, and the order in which parts are due.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * @typedef {object} Run
 * @property {'passed' | 'failed' | 'timed out'} result
 * @property {string} commit ends with `-dirty` if there were uncommitted changes
 * @property {string | null} [inputs] the hash of the part's inputs when the run began
 * @property {string} at when the run ended, in ISO 8601
 * @property {number} seconds
 * @typedef {Record<string, { last: Run, lastPass?: Run }>} ProofRecord
 */

/**
 * @param {string} file
 * @returns {ProofRecord} empty if the file is missing or damaged, so that every part is due
 */
export function readRecord(file) {
  try {
    const entries = Object.entries(JSON.parse(readFileSync(file, 'utf8')));
    return Object.fromEntries(entries.filter(([, entry]) => typeof entry?.last?.at === 'string'));
  } catch (error) {
    if (error.code !== 'ENOENT') console.error(`Ignoring ${file}: ${error.message}`);
    return {};
  }
}

/**
 * Reads the file again, because another proof may run other parts at the same time.
 * @param {string} file
 * @param {string} name
 * @param {Run} run
 */
export function recordRun(file, name, run) {
  const record = readRecord(file);
  record[name] = { last: run, lastPass: run.result === 'passed' ? run : record[name]?.lastPass };
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.${process.pid}`, `${JSON.stringify(record, null, 2)}\n`);
  renameSync(`${file}.${process.pid}`, file);
}

/**
 * @param {ProofRecord[string] | undefined} entry
 * @param {string | null} inputs the hash of the part's inputs now
 * @returns {boolean} false only if the part's last run has passed with these inputs
 */
export function isStale(entry, inputs) {
  return inputs === null || entry?.last.result !== 'passed' || entry.last.inputs !== inputs;
}

/**
 * Sorts parts by their last run, those without one first. That is the order of their last pass, except that a part
 * that keeps failing cannot use up every run's time.
 * @param {readonly string[]} names
 * @param {ProofRecord} record
 * @returns {string[]}
 */
export function oldestFirst(names, record) {
  const at = name => record[name]?.last.at ?? '';
  return names.toSorted((a, b) => at(a).localeCompare(at(b)));
}

/**
 * @param {readonly string[]} names
 * @param {ProofRecord} record
 * @returns {string} one line for each part
 */
export function formatRecord(names, record) {
  const describe = ({ result, seconds, at, commit }) =>
    `${result.padEnd(9)} ${String(seconds).padStart(5)} s  ${at.slice(0, 16)}Z  ${commit}`;
  return names
    .map(name => `${name.padEnd(14)} ${record[name] ? describe(record[name].last) : 'not run'}`)
    .join('\n');
}
