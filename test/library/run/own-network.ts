// A network namespace with the addresses 10.0.0.1 to 10.0.0.3, and 192.0.2.1. Clients may use any other of the two networks.

import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

const IS_ROOT = process.getuid?.() === 0;
const UNSHARE = IS_ROOT ? '-n' : '-rn';
const SET_UP = `ip link set lo up
  for net in 10.0.0 192.0.2; do ip route add local $net.0/24 dev lo; done
  for address in 10.0.0.1 10.0.0.2 10.0.0.3 192.0.2.1; do ip address add $address/32 dev lo; done`;

export const HAS_NETWORKS = spawnSync('unshare', [UNSHARE, 'sh', '-ec', SET_UP]).status === 0;

export class OwnNetwork {
  /** The command that runs another one in the namespace. */
  readonly enter: readonly string[];
  readonly #holder: ChildProcess;

  private constructor(holder: ChildProcess) {
    this.#holder = holder;
    const asUser = IS_ROOT ? [] : ['--user', '--preserve-credentials'];
    this.enter = ['nsenter', '--target', `${holder.pid}`, '--net', ...asUser];
  }

  static async create(): Promise<OwnNetwork> {
    const holder = spawn('unshare', [UNSHARE, 'sh', '-ec', `${SET_UP}\necho; exec cat`]);
    await once(holder.stdout, 'data');
    return new OwnNetwork(holder);
  }

  /** Resolves to its output, also if it fails. */
  run(...command: string[]): Promise<string> {
    const [program, ...args] = [...this.enter, ...command];
    return new Promise(resolve =>
      execFile(program!, args, { timeout: 60_000 }, (_, out, errors) => resolve(out + errors)),
    );
  }

  /** Resolves to the status and the body, or to `000 ` if there is no answer. */
  async get(from: string, url: string, ...headers: string[]): Promise<string> {
    const flags = [
      '--silent',
      '--noproxy',
      '*',
      '--interface',
      from,
      '--write-out',
      '%{http_code}',
    ];
    const text = await this.run('curl', ...flags, ...headers.flatMap(one => ['-H', one]), url);
    return `${text.slice(-3)} ${text.slice(0, -3).trim()}`;
  }

  [Symbol.dispose](): void {
    this.#holder.kill();
  }
}
