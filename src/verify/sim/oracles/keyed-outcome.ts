// The outcomes of all calls with one idempotency key. Each gets the first answer, also a refusal, and the command takes
// no effect as long as every call was answered `not-applied`.

import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Judge } from './judge.ts';

export interface KeyedOutcomeParts {
  readonly judge: Judge;
  readonly applied: AppliedTable;
  /** Whether an expected failure may have lost the first answer. */
  mayBeLost?(): boolean;
}

export class KeyedOutcome {
  readonly operation: number;
  readonly #parts: KeyedOutcomeParts;
  #firstAnswer: string | null = null;
  /** The calls that are pending, or may have taken effect. */
  #possibleEffects = 0;

  constructor(parts: KeyedOutcomeParts, operation: number) {
    this.#parts = parts;
    this.operation = operation;
  }

  /** Makes one call with the key, and checks its outcome. */
  call<T>(node: NodeId, propose: (options: { key: string }) => Promise<T>): Promise<T> {
    this.#possibleEffects += 1;
    this.#parts.applied.retried(this.operation);
    const answer = propose({ key: `key ${this.operation}` });
    answer.then(
      result => this.#answered(node, JSON.stringify(result)),
      error => this.#failed(node, error),
    );
    return answer;
  }

  #failed(node: NodeId, error: unknown): void {
    const { judge, applied } = this.#parts;
    if (!(error instanceof KontikiError)) return judge.fail('answer', node, String(error));
    if (error.code === 'KEY_REUSED')
      judge.fail('answer', node, 'a retry was taken for another command');
    if (error.code === 'REFUSED') this.#answered(node, `the refusal "${error.message}"`);
    if (error.outcome === 'not-applied' && --this.#possibleEffects === 0)
      applied.refused(this.operation, error.message);
  }

  #answered(node: NodeId, answer: string): void {
    if (this.#parts.mayBeLost?.()) return;
    this.#firstAnswer ??= answer;
    this.#parts.judge.check('once', node, answer === this.#firstAnswer, () => {
      return `a retry of operation ${this.operation} gets ${answer} instead of ${this.#firstAnswer}`;
    });
  }
}
