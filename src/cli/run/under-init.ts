// As process 1 of a container, the launcher would inherit the application's orphans. Node can't wait for a process that it
// has not started, so each would stay a zombie. A shell does, so it takes the launcher's place and starts it again.

import * as fs from 'node:fs';

const SHELL = '/bin/sh';
/** A shell drops variables whose names it can't use, such as `a.b`, so those travel in this one. */
const CARRIED = '_KONTIKI_VARIABLES';
/** A signal interrupts `wait`, which is then repeated. */
const INIT = `"$@" & child=$!
for name in TERM INT HUP; do trap "again=1; kill -s $name $child" $name; done
while again=; wait $child; code=$?; [ "$again" ]; do :; done
exit $code`;

/** Does not return in process 1, unless the image has no shell. Call it before anything is opened. */
export function runUnderInit(): void {
  const { env, execPath, execArgv, argv } = process;
  Object.assign(env, JSON.parse(env[CARRIED] ?? '{}'));
  delete env[CARRIED];
  if (process.pid !== 1 || !fs.existsSync(SHELL)) return;
  const odd = Object.entries(env).filter(([name]) => !/^[a-z_]\w*$/i.test(name));
  const launcher = [execPath, ...execArgv, ...argv.slice(1)];
  process.execve?.(SHELL, ['sh', '-c', INIT, 'kontiki', ...launcher], {
    ...env,
    [CARRIED]: JSON.stringify(Object.fromEntries(odd)),
  });
}
