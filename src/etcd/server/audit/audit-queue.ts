// Buffers lines for the audit log. The member never waits for the file: when the buffer is full, lines are dropped and
// a `gap` line later names the affected revisions.

import { pause, waitAtMost } from '../../../core/base/clock.ts';
import type { Host } from '../../../core/base/host.ts';
import type { Logger } from '../config/logger.ts';

const WAITING_CHARS_MAX = 16 * 1024 * 1024;
const WRITE_LINES_MAX = 4096;
const RETRY_MS = 1000;
const CLOSE_MS_MAX = 2000;

export interface LineSink {
  append(lines: string): Promise<void>;
}

export interface Gap {
  readonly from: number;
  readonly to: number;
}

export class AuditQueue {
  readonly counts = { written: 0, dropped: 0, failures: 0 };
  readonly #host: Host;
  readonly #sink: LineSink;
  readonly #logger: Logger;
  readonly #lines: string[] = [];
  #chars = 0;
  #dropping: Gap | null = null;
  #writing: Promise<void> | null = null;
  #isFailing = false;
  #isClosed = false;

  constructor(host: Host, sink: LineSink, logger: Logger) {
    this.#host = host;
    this.#sink = sink;
    this.#logger = logger;
  }

  /** `fields` is a JSON object without its first brace. */
  add(fields: string, revision: number): void {
    if (this.#chars < WAITING_CHARS_MAX) return this.#push(fields);
    this.counts.dropped += 1;
    this.#dropping = { from: this.#dropping?.from ?? revision, to: revision };
  }

  addGap({ from, to }: Gap): void {
    if (this.#chars < WAITING_CHARS_MAX) this.#push(`"op":"gap","from":${from},"revision":${to}}`);
    else this.#dropping = { from: this.#dropping?.from ?? from, to };
  }

  async close(): Promise<void> {
    if (this.#writing !== null) await waitAtMost(this.#host.clock, CLOSE_MS_MAX, this.#writing);
    this.#isClosed = true;
  }

  #push(fields: string): void {
    const line = `{"time":"${new Date(this.#host.clock.wall()).toISOString()}",${fields}\n`;
    this.#lines.push(line);
    this.#chars += line.length;
    this.#writing ??= Promise.resolve().then(() => this.#writeAll());
  }

  async #writeAll(): Promise<void> {
    while (this.#lines.length > 0 && !this.#isClosed)
      await this.#writeSome().catch(error => this.#failed(error));
    this.#writing = null;
  }

  async #writeSome(): Promise<void> {
    const lines = this.#lines.slice(0, WRITE_LINES_MAX);
    const text = lines.join('');
    await this.#sink.append(text);
    this.#lines.splice(0, lines.length);
    this.#chars -= text.length;
    this.counts.written += lines.length;
    this.#isFailing = false;
    const gap = this.#dropping;
    this.#dropping = null;
    if (gap !== null) this.addGap(gap);
  }

  #failed(error: unknown): Promise<void> {
    this.counts.failures += 1;
    if (!this.#isFailing)
      this.#logger.error("the audit log can't be written", { error: String(error) });
    this.#isFailing = true;
    return pause(this.#host.background, RETRY_MS);
  }
}
