// Three embedded nodes with disks, each in a process of its own.

import { type ChildProcess, fork } from 'node:child_process';
import { on, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PEERS = { 1: '127.0.0.1:24871', 2: '127.0.0.1:24872', 3: '127.0.0.1:24873' };

export class Trio implements AsyncDisposable {
  readonly nodes: ChildProcess[];
  readonly ready: Promise<unknown>;
  readonly #directory = mkdtempSync(join(tmpdir(), 'kontiki-many-'));
  #asked = 0;

  constructor(settings: object = {}) {
    this.nodes = [1, 2, 3].map(id => {
      const options = { ...settings, id, peers: PEERS, directory: join(this.#directory, `${id}`) };
      return fork(new URL('node.mjs', import.meta.url), [JSON.stringify(options)], {
        execArgv: ['--expose-gc'],
      });
    });
    this.ready = Promise.all(this.nodes.map(node => answerOf(node, 0)));
  }

  ask<T>(node: ChildProcess, task: string, ...args: unknown[]): Promise<T> {
    node.send({ id: ++this.#asked, task, args });
    return answerOf(node, this.#asked);
  }

  all<T>(task: string, ...args: unknown[]): Promise<T[]> {
    return Promise.all(this.nodes.map(node => this.ask<T>(node, task, ...args)));
  }

  async atLeader<T>(task: string, ...args: unknown[]): Promise<T> {
    const roles = await this.all<{ isLeader: boolean }>('metrics');
    return this.ask(this.nodes.at(roles.findIndex(role => role.isLeader))!, task, ...args);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(node => node.kill('SIGKILL') && once(node, 'exit')));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

async function answerOf<T>(node: ChildProcess, id: number): Promise<T> {
  for await (const [answer] of on(node, 'message', { close: ['exit'] })) {
    if (answer.id === id) return answer.value;
  }
  throw new Error('a node has ended');
}
