// put(), delete() and if().

import { Builder, fieldsOf, type IOperation, type Target } from './builder.ts';
import type {
  ICompare,
  IDeleteRangeRequest,
  IDeleteRangeResponse,
  IKeyValue,
  IPutRequest,
  IPutResponse,
  IRequestOp,
  ITxnResponse,
} from './messages.ts';
import type { CallOptions } from './options.ts';
import type { Key, Rangable, Range } from './range.ts';
import { bufferOf, CompareResult, CompareTarget, type IResponseHeader, oneOf } from './wire.ts';

type LeaseId = string | number;

export class PutBuilder extends Builder<IPutRequest, IPutResponse> {
  #lease: LeaseId | Promise<LeaseId> | undefined;

  value(value: Key | number): this {
    return this.with({ value: bufferOf(value) });
  }

  lease(id: LeaseId | Promise<LeaseId>): this {
    this.#lease = id;
    return this;
  }

  /** Keeps the key's current lease. */
  ignoreLease(): this {
    return this.with({ ignore_lease: true });
  }

  /** Creates a new revision of the key without changing its value. */
  touch(): Promise<IPutResponse> {
    return this.with({ value: undefined, ignore_value: true }).exec();
  }

  async getPrevious(): Promise<IKeyValue & { header: IResponseHeader }> {
    const { header, prev_kv } = await this.with({ prev_kv: true }).exec();
    return { ...prev_kv, header };
  }

  async exec(): Promise<IPutResponse> {
    return this.target.kv.put((await this.op()).request_put!, this.callOptions);
  }

  async op(): Promise<IRequestOp> {
    if (this.#lease) this.with({ lease: await this.#lease });
    return { request_put: this.request() };
  }

  protected result(): Promise<IPutResponse> {
    return this.exec();
  }
}

export class DeleteBuilder extends Builder<IDeleteRangeRequest, IDeleteRangeResponse> {
  key(key: Key): this {
    return this.with({ key: bufferOf(key), range_end: undefined });
  }

  range(keys: Range): this {
    return this.inRange(keys);
  }

  inRange(keys: Rangable): this {
    return this.with(fieldsOf(keys));
  }

  prefix(prefix: Key): this {
    return this.inRange({ prefix });
  }

  all(): this {
    return this.prefix('');
  }

  async getPrevious(): Promise<IKeyValue[]> {
    return (await this.with({ prev_kv: true }).exec()).prev_kvs;
  }

  exec(): Promise<IDeleteRangeResponse> {
    return this.target.kv.deleteRange(this.request(), this.callOptions);
  }

  async op(): Promise<IRequestOp> {
    return { request_delete_range: this.request() };
  }

  protected result(): Promise<IDeleteRangeResponse> {
    return this.exec();
  }
}

const { Equal, NotEqual, Less, Greater } = CompareResult;
const RELATIONS = {
  '==': Equal,
  '===': Equal,
  '!=': NotEqual,
  '!==': NotEqual,
  '<': Less,
  '>': Greater,
};
const OPERANDS = {
  Version: 'version',
  Create: 'create_revision',
  Mod: 'mod_revision',
  Value: 'value',
  Lease: 'lease',
};

export type Condition = [
  key: Key,
  column: keyof typeof CompareTarget,
  relation: keyof typeof RELATIONS,
  operand: Key | number,
];
type Step = IRequestOp | IOperation;

/** A transaction. Nothing is sent before commit(). */
export class ComparatorBuilder {
  readonly #target: Target;
  readonly #compare: ICompare[] = [];
  #branches: [success: Step[], failure: Step[]] = [[], []];
  #options: CallOptions | undefined;

  constructor(target: Target) {
    this.#target = target;
  }

  and(...[key, column, relation, operand]: Condition): this {
    this.#compare.push({
      key: Buffer.concat([this.#target.prefix, bufferOf(key)]),
      target: oneOf(CompareTarget, column),
      result: oneOf(RELATIONS, relation),
      [OPERANDS[column]]: column === 'Value' ? bufferOf(operand) : operand,
    });
    return this;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is the name that programs for etcd3 call
  then(...steps: Step[]): this {
    if (typeof steps[0] === 'function')
      throw new TypeError('a transaction cannot be awaited directly: await its commit()');
    this.#branches[0] = steps;
    return this;
  }

  else(...steps: Step[]): this {
    this.#branches[1] = steps;
    return this;
  }

  options(options: CallOptions | undefined): this {
    this.#options = options;
    return this;
  }

  async commit(): Promise<ITxnResponse> {
    const opsOf = (steps: Step[]) =>
      Promise.all(steps.map(step => ('op' in step ? step.op() : step)));
    const [success = [], failure = []] = await Promise.all(this.#branches.map(opsOf));
    return this.#target.kv.txn({ compare: this.#compare, success, failure }, this.#options);
  }
}
