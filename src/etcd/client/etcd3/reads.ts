// get() and getAll().

import { Builder, fieldsOf } from './builder.ts';
import type { IRangeRequest, IRangeResponse, IRequestOp } from './messages.ts';
import type { Key, Rangable } from './range.ts';
import { oneOf, SortOrder, SortTarget } from './wire.ts';

export abstract class RangeBuilder<Result> extends Builder<IRangeRequest, Result> {
  revision(revision: number | string): this {
    return this.with({ revision });
  }

  serializable(serializable: boolean): this {
    return this.with({ serializable });
  }

  minModRevision(revision: number | string): this {
    return this.with({ min_mod_revision: revision });
  }

  maxModRevision(revision: number | string): this {
    return this.with({ max_mod_revision: revision });
  }

  minCreateRevision(revision: number | string): this {
    return this.with({ min_create_revision: revision });
  }

  maxCreateRevision(revision: number | string): this {
    return this.with({ max_create_revision: revision });
  }

  exec(): Promise<IRangeResponse> {
    return this.target.kv.range(this.request(), this.callOptions);
  }

  async op(): Promise<IRequestOp> {
    return { request_range: this.request() };
  }
}

/** Reads one key. Resolves to null if the key does not exist. */
export class SingleRangeBuilder extends RangeBuilder<string | null> {
  async buffer(): Promise<Buffer | null> {
    return (await this.exec()).kvs[0]?.value ?? null;
  }

  async string(encoding?: BufferEncoding): Promise<string | null> {
    return (await this.buffer())?.toString(encoding) ?? null;
  }

  async json(): Promise<unknown> {
    return JSON.parse((await this.string()) ?? 'null');
  }

  async number(): Promise<number | null> {
    const text = await this.string();
    return text === null ? null : Number(text);
  }

  async exists(): Promise<boolean> {
    return (await this.with({ keys_only: true }).exec()).count !== '0';
  }

  protected result(): Promise<string | null> {
    return this.string();
  }
}

export class MultiRangeBuilder extends RangeBuilder<Record<string, string>> {
  inRange(keys: Rangable): this {
    return this.with(fieldsOf(keys));
  }

  prefix(prefix: Key): this {
    return this.inRange({ prefix });
  }

  all(): this {
    return this.prefix('');
  }

  limit(count: number): this {
    return this.with({ limit: Number.isFinite(Number(count)) ? count : 0 });
  }

  sort(target: keyof typeof SortTarget, order: keyof typeof SortOrder): this {
    return this.with({
      sort_target: oneOf(SortTarget, target),
      sort_order: oneOf(SortOrder, order),
    });
  }

  async count(): Promise<number> {
    return Number((await this.with({ count_only: true }).exec()).count);
  }

  async keyBuffers(): Promise<Buffer[]> {
    return (await this.with({ keys_only: true }).exec()).kvs.map(({ key }) => key);
  }

  async keys(encoding?: BufferEncoding): Promise<string[]> {
    return (await this.keyBuffers()).map(key => key.toString(encoding));
  }

  buffers(): Promise<Record<string, Buffer>> {
    return this.#byKey(value => value);
  }

  strings(encoding?: BufferEncoding): Promise<Record<string, string>> {
    return this.#byKey(value => value.toString(encoding));
  }

  json(): Promise<Record<string, unknown>> {
    return this.#byKey(value => JSON.parse(String(value)));
  }

  numbers(): Promise<Record<string, number>> {
    return this.#byKey(Number);
  }

  /** As in etcd3, only this answer and watches have keys without the namespace's prefix. */
  override async exec(): Promise<IRangeResponse> {
    const answer = await super.exec();
    const { length } = this.target.prefix;
    if (length === 0) return answer;
    return { ...answer, kvs: answer.kvs.map(kv => ({ ...kv, key: kv.key.subarray(length) })) };
  }

  protected result(): Promise<Record<string, string>> {
    return this.strings();
  }

  async #byKey<T>(read: (value: Buffer) => T): Promise<Record<string, T>> {
    const { kvs } = await this.exec();
    return Object.fromEntries(kvs.map(({ key, value }) => [String(key), read(value)]));
  }
}
