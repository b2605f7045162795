// The conformance test for checkpoint stores. store-rules.ts and journal-rules.ts have the rules.

import { checkNames, checkNumber, invalid, wrongValue } from '../../core/base/check-options.ts';
import { messageOf } from '../../core/base/errors.ts';
import { type CheckpointStore, checkMethods } from '../../library/stores/checkpoint-options.ts';
import { JOURNAL_RULES, MESSAGE_RULES } from './journal-rules.ts';
import { CHECKPOINT_RULES, LEASE_RULES, type Rule, StoreClient } from './store-rules.ts';

export interface CheckStoreOptions {
  /** Has no effect, because every store needs the lease. False is refused. */
  readonly lease?: boolean;
  /** The time limit for each rule. Default 60,000. */
  readonly timeoutMs?: number;
}

/**
 * Tests a checkpoint store, and rejects with the first rule that it breaks. The messages are tested
 * if the store has their methods.
 * @param open Returns a new store object. Objects of the same name share their data, and a new name starts empty.
 */
export async function checkStore(
  open: (name: string) => CheckpointStore | Promise<CheckpointStore>,
  options: CheckStoreOptions = {},
): Promise<void> {
  if (typeof open !== 'function')
    throw wrongValue('open', open, 'a function that returns the store for a name');
  if ((options as { lease?: unknown } | null)?.lease === false)
    throw invalid(
      'checkStore() no longer takes lease: false, because every store needs the lease and the journal. Add their methods, and remove the option: docs/guide/stores.md#a-store-of-your-own',
    );
  checkNames(options, ['lease', 'timeoutMs']);
  const { timeoutMs = 60_000 } = options;
  checkNumber(
    'timeoutMs',
    timeoutMs,
    timeoutMs > 0 && timeoutMs < 2 ** 31,
    'positive, and less than 2^31',
  );
  const attempt = async (rule: Rule, signal: AbortSignal): Promise<void> => {
    const name = `check_${crypto.randomUUID().replaceAll('-', '')}`;
    const client = async (): Promise<StoreClient> => {
      const store = await open(name);
      checkMethods(store);
      return new StoreClient(store, signal);
    };
    await rule(await client(), await client());
  };
  const rules = {
    ...CHECKPOINT_RULES,
    ...LEASE_RULES,
    ...JOURNAL_RULES,
    ...ifPresent('sendMessage', MESSAGE_RULES),
  };
  for (const [text, rule] of Object.entries(rules))
    await within(timeoutMs, signal => attempt(rule, signal)).catch(cause => {
      throw new Error(`the store breaks the rule "${text}": ${messageOf(cause)}`, { cause });
    });
}

function ifPresent(
  method: keyof CheckpointStore,
  rules: Readonly<Record<string, Rule>>,
): Record<string, Rule> {
  const entries = Object.entries(rules).map(([text, rule]): [string, Rule] => [
    text,
    async (a, b) => (a.store[method] === undefined ? undefined : rule(a, b)),
  ]);
  return Object.fromEntries(entries);
}

function within(timeoutMs: number, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const controller = new AbortController();
    const timer = setTimeout(() => {
      controller.abort(new Error(`it did not finish within ${timeoutMs} ms`));
      reject(controller.signal.reason);
    }, timeoutMs);
    void work(controller.signal)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}
