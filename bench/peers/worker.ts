// The benchmark's end of a process that runs worker-main.mjs.

import type { ChildProcess } from 'node:child_process';
import { on, once } from 'node:events';

const CALL_MS_MAX = 600_000;

export class Worker {
  readonly #child: ChildProcess;
  #calls = 0;

  constructor(child: ChildProcess) {
    this.#child = child;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  async call<T>(task: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#calls;
    this.#child.send({ id, task, args });
    const options = { close: ['exit'], signal: AbortSignal.timeout(CALL_MS_MAX) };
    for await (const [answer] of on(this.#child, 'message', options)) {
      if (answer.id === id) return answer.value;
    }
    throw new Error(`a worker has ended during ${task}(); see its error above`);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.kill(signal)) await once(this.#child, 'exit');
  }
}
