// A process that kills the application if the launcher dies. It reads lists of process groups. When its input closes, which the
// launcher's death does, it kills the groups of the last list, and then the marked processes that are newer than that list.
// The launcher may die before it has sent the first.

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';

const SHELL = '/bin/sh';
const IN_SHELL = `groups=
while read -r next; do groups=$next; done
for id in $groups; do kill -s KILL -- "-$id"; done
for file in $(grep -ls "$1" /proc/[0-9]*/environ); do id=\${file#/proc/}; kill -s KILL "\${id%/*}"; done
sleep 0.1; touch -c "$0"`;
/** The same steps for a machine without a shell. Node takes longer to start, and needs much more memory. */
const IN_NODE = `const fs = require('node:fs');
const [touched, mark] = process.argv.slice(1);
const attempt = call => { try { call(); } catch {} };
const groups = fs.readFileSync(0, 'latin1').split('\\n').at(-2) ?? '';
for (const id of groups.match(/\\d+/g) ?? []) attempt(() => process.kill(-id, 'SIGKILL'));
for (const id of fs.readdirSync('/proc').filter(Number))
  attempt(() => fs.readFileSync('/proc/' + id + '/environ').includes(mark) && process.kill(+id, 'SIGKILL'));
setTimeout(() => attempt(() => fs.utimesSync(touched, new Date(), new Date())), 100);`;

export class Watchdog {
  /** Null in process 1, with which the kernel ends all other processes. */
  readonly #process: ChildProcess | null;
  #lastList = '';

  /**
   * @param mark An entry in the environment of the application's processes.
   * @param touched A file that gets the time of their end.
   */
  constructor(mark: string, touched: string) {
    this.#process = process.pid === 1 ? null : start(mark, touched);
    this.#process?.on('error', () => {}).stdin?.on('error', () => {});
  }

  watch(groups: readonly number[]): void {
    const list = [...new Set(groups)].join(' ');
    if (list !== this.#lastList) this.#process?.stdin?.write(`${list}\n`);
    this.#lastList = list;
  }

  close(): void {
    this.#process?.kill('SIGKILL');
  }
}

function start(mark: string, touched: string): ChildProcess {
  const [program, ...args] = existsSync(SHELL)
    ? [SHELL, '-c', IN_SHELL]
    : [process.execPath, '--input-type=commonjs', '--eval', IN_NODE];
  return spawn(program, [...args, touched, mark], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
    env: {},
  });
}
