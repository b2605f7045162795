// What the benchmarks' application does with files beside its database. Each route takes one number.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';

const MIB = 2 ** 20;

export function fileRoutes(folder) {
  const open = [];
  let pages = 0;
  const large = new Map();
  return {
    /** Keeps so many files open for writing. */
    open(count) {
      while (open.length > count) fs.closeSync(open.pop());
      while (open.length < count) {
        open.push(fs.openSync(`${folder}/open-${open.length}`, 'w'));
        fs.writeSync(open.at(-1), 'open');
      }
    },
    publish(count) {
      for (; pages < count; pages++) fs.writeFileSync(`${folder}/${pages}.html`, randomBytes(4096));
    },
    static: () => fs.readFileSync(`${folder}/${Math.floor(Math.random() * pages)}.html`),
    /** Changes a few bytes in a file of so many MiB, which stays open. */
    patch(size) {
      const file = large.getOrInsertComputed(size, () => {
        fs.writeFileSync(`${folder}/large-${size}`, randomBytes(size * MIB));
        return fs.openSync(`${folder}/large-${size}`, 'r+');
      });
      fs.writeSync(file, randomBytes(8), 0, 8, Math.floor(Math.random() * (size * MIB - 8)));
    },
    /** Makes a file of so many MiB without writing them. */
    allocate(size) {
      fs.writeFileSync(`${folder}/zeros`, '');
      fs.truncateSync(`${folder}/zeros`, size * MIB);
    },
    /** Writes so many MiB of zeros. */
    zeros(size) {
      fs.writeFileSync(`${folder}/zeros`, Buffer.alloc(size * MIB));
    },
  };
}
