import * as fs from 'node:fs';
import type { Mount } from '../decisions/link-targets.ts';

const MOUNTS = '/proc/self/mountinfo';

/** The mounts that this process sees. Empty on a system other than Linux. */
export function systemMounts(): Mount[] {
  return fs.existsSync(MOUNTS) ? mountsIn(fs.readFileSync(MOUNTS, 'utf8')) : [];
}

export function mountsIn(mountinfo: string): Mount[] {
  const character = (_: string, octal: string) => String.fromCharCode(Number.parseInt(octal, 8));
  return mountinfo.split('\n').flatMap(line => {
    const fields = line.split(' ');
    const path = fields[4]?.replace(/\\(\d{3})/g, character);
    return path === undefined ? [] : { path, type: fields[fields.indexOf('-') + 1]! };
  });
}
