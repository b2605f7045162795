// The facts about this machine that joinCluster() needs, and the default directory in which its processes register.

import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { plainValue } from '../../../core/base/variables.ts';
import { hasContainerFile } from '../../instances/open/system-instance-checks.ts';
import type { Environment } from '../../instances/open/system-local-instances.ts';
import type { Platform } from './plan.ts';

export function systemPlatform(): Platform {
  const mounts = mountInfo();
  return {
    variables: process.env,
    // containerd leaves no marker file, but its root file system is an overlay.
    isContainer:
      hasContainerFile() || process.pid === 1 || /^(\S+ ){4}\/ .* - overlay /m.test(mounts),
    exists: existsSync,
    hostName: hostname(),
    hasPrivateTmp: /systemd-private\S* \/tmp /.test(mounts),
  };
}

function mountInfo(): string {
  try {
    return readFileSync('/proc/self/mountinfo', 'utf8');
  } catch {
    return '';
  }
}

/** The repository or else the package that contains the working directory. */
export function projectRoot(): string {
  const folders = [process.cwd()];
  for (let at = process.cwd(); dirname(at) !== at; at = dirname(at)) folders.push(dirname(at));
  const nearest = (file: string) => folders.find(folder => existsSync(join(folder, file)));
  return nearest('.git') ?? nearest('package.json') ?? process.cwd();
}

/** The directory for this user's processes with the same name and scope. It is outside the project, away from file watchers. */
export function peerDirectory(name: string, scope: string): string {
  const user = process.geteuid?.();
  // TMPDIR differs between a login shell, cron and a service manager.
  const base = user === undefined ? join(tmpdir(), 'kontiki') : `/tmp/kontiki-${user}`;
  try {
    mkdirSync(base, { recursive: true, mode: 0o700 });
    if (user !== undefined && lstatSync(base).uid !== user)
      throw new Error('it belongs to another user');
  } catch (error) {
    throw invalid(
      `${base} can't be used to find the other processes (${messageOf(error)}). Set KONTIKI_PEERS to the path of a writable directory.`,
    );
  }
  const hash = createHash('sha256').update(`${name}\n${scope}`).digest('hex');
  return join(base, `${name.replace(/[^\w-]/g, '_').slice(0, 40)}-${hash.slice(0, 12)}`);
}

/** This process's NODE_ENV, by which the directory of a whole machine tells staging from production. */
export function environmentIn(directory: string, service: string): Environment {
  const mode = plainValue(process.env['NODE_ENV'] ?? '').toLowerCase();
  const name = mode === '' ? 'no NODE_ENV' : `NODE_ENV=${mode}`;
  return {
    name,
    refusal: (other, pid) =>
      invalid(
        `process ${pid} of this machine runs ${JSON.stringify(service)} with ${other}, and this one has ${name}. They would share their locks, jobs and maps. Give another environment its own \`name\`. To join that process, use its NODE_ENV, or set KONTIKI_PEERS=${directory}.`,
      ),
  };
}
