// The licences of other projects' code in a bundle. They ask that their notices travel with each copy.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const NOTICE_FILE = /^(licen[cs]e|notice|copyright|copying)\b/i;

/**
 * @param {string[]} files absolute paths of all that went into the bundle
 * @returns {string} Markdown, with a section for each package among them
 */
export function noticesOf(files) {
  const folders = files.flatMap(file => PACKAGE.exec(file.replaceAll('\\', '/')) ?? []);
  const sections = [...new Set(folders)].map(noticeOf).sort();
  return ['# Code of other projects in this folder\n', ...sections].join('\n');
}

/** @param {string} folder */
function noticeOf(folder) {
  const read = name => readFileSync(join(folder, name), 'utf8').trim();
  const { name, version, license, author } = JSON.parse(read('package.json'));
  const texts = readdirSync(folder)
    .filter(file => NOTICE_FILE.test(file))
    .map(read);
  if (texts.length === 0) {
    if (!['MIT', 'Apache-2.0'].includes(license) || !author)
      throw new Error(`${name} is bundled, but has no licence file`);
    texts.push(
      `By ${author.name ?? author}, under the ${license} licence, whose terms stand in this file.`,
    );
  }
  return `## ${name} - ${version} (${license})\n\n${texts.join('\n\n')}\n`;
}

/**
 * Reads the headings of noticesOf(), which Vite's notices have too. Vite lists the folders of preact as packages of version 0.0.0.
 *
 * @param {string} notices
 * @returns {{ name: string, version: string }[]}
 */
export function packagesInNotices(notices) {
  const headings = new Set(notices.match(/(?<=^## )\S+ - \d\S*(?= \(|$)/gm));
  return [...headings]
    .map(heading => heading.split(' - '))
    .map(([name, version]) => ({ name, version }))
    .filter(({ version }) => version !== '0.0.0');
}
