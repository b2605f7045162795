// The command line client of etcd, one process for each thing that it does.

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Etcdctl } from '../../../../support/process-etcdctl.ts';
import type { TlsAccess } from '../../../../support/tls-cluster.ts';
import { again, type Told, type TriedClient } from './users.ts';

interface Shown {
  readonly Events?: readonly {
    readonly kv: { readonly key: string; readonly mod_revision: number };
  }[];
}

export class EtcdctlUser implements TriedClient {
  readonly #ctl: Etcdctl;
  readonly #tls: readonly string[];
  #candidates = 0;

  constructor({ endpoints, caFile, certFile, keyFile }: TlsAccess) {
    this.#ctl = new Etcdctl(...endpoints);
    this.#tls = ['--cacert', caFile, '--cert', certFile, '--key', keyFile];
  }

  async create(key: string): Promise<void> {
    await this.#ctl.ok(['txn', ...this.#tls], `create("${key}") = "0"\n\nput ${key} new\n\n\n`);
  }

  async has(key: string): Promise<boolean> {
    return (await this.#ctl.ok(['get', key, ...this.#tls])) !== '';
  }

  watch(prefix: string, from: number, told: Told, end: AbortSignal): Promise<void> {
    const args = ['watch', prefix, '--prefix', '--rev', `${from}`, '-w', 'json'];
    return this.#follow(args, end, line => {
      for (const { kv } of (JSON.parse(line) as Shown).Events ?? []) {
        told(Buffer.from(kv.key, 'base64').toString(), kv.mod_revision);
      }
    });
  }

  async keepLease(key: string, renewed: () => void, end: AbortSignal): Promise<void> {
    const granted = await again(() => this.#ctl.ok(['lease', 'grant', '10', ...this.#tls]));
    const id = granted.split(' ')[1]!;
    await again(() => this.#ctl.ok(['put', key, 'new', '--lease', id, ...this.#tls]));
    let isLost = false;
    const told = (line: string) => {
      if (line.includes('keepalived')) renewed();
      else isLost = true;
    };
    while (!end.aborted && !isLost) await this.#follow(['lease', 'keep-alive', id], end, told);
    if (isLost) throw new Error('the lease ended while it was kept alive');
  }

  async lock(name: string, hold: () => Promise<void>): Promise<void> {
    await this.#inTurn(['lock', name, '--ttl', '3'], hold);
  }

  async lead(name: string, rule: () => Promise<void>): Promise<void> {
    const me = `candidate ${++this.#candidates}`;
    if (await this.#inTurn(['elect', name, me], rule)) return;
    // One that fails leaves its key, which holds up the others for a minute.
    const lines = await this.#ctl.lines(['get', `${name}/`, '--prefix', ...this.#tls]);
    const left = lines[lines.indexOf(me) - 1];
    if (left !== undefined) await this.#ctl.ok(['del', left, ...this.#tls]);
  }

  close(): void {}

  /** Both print a key when it is their turn, and give it up when they are told to end. False for no turn. */
  async #inTurn(args: readonly string[], take: () => Promise<void>): Promise<boolean> {
    const over = new AbortController();
    let turn: Promise<void> | null = null;
    await this.#follow(args, over.signal, () => {
      turn ??= take().finally(() => over.abort());
    });
    await turn;
    return turn !== null;
  }

  /** Resolves when the command has ended, by the signal or by itself. */
  async #follow(
    args: readonly string[],
    end: AbortSignal,
    told: (line: string) => void,
  ): Promise<void> {
    const child = this.#ctl.start([...args, ...this.#tls]);
    const ended = once(child, 'close');
    child.stderr.resume();
    const stop = () => child.kill('SIGTERM');
    end.addEventListener('abort', stop);
    createInterface(child.stdout).on('line', told);
    await ended;
    end.removeEventListener('abort', stop);
  }
}
