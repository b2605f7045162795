// Draws the kind of an operation, and the credentials with which it is called.

import type { Caller } from '../caller.ts';
import {
  changeAccounts,
  checkAuthStaysOn,
  isProvisioned,
  provision,
  readAccounts,
  revokeDuring,
  signInWithOldPassword,
} from './accounts.ts';
import { USERS } from './keys.ts';
import { lease } from './leases.ts';
import { election, lock } from './locks.ts';
import { invalidRequest, maintain, monitor } from './maintenance.ts';
import { pagedRange, range, readTxn, repeatedRange, streamedRange } from './reads.ts';
import { watch } from './watches.ts';
import { append, compact, deleteRange, largeTxn, put, smallTxn } from './writes.ts';

type Operation = (caller: Caller) => Promise<unknown>;

function weighted(...kinds: [Operation, number][]): Operation[] {
  return kinds.flatMap(([operation, weight]) => new Array<Operation>(weight).fill(operation));
}

const OF_ROOT = weighted(
  [changeAccounts, 5],
  [compact, 2],
  [maintain, 2],
  [invalidRequest, 2],
  [readAccounts, 2],
  [checkAuthStaysOn, 1],
);
const COMMON = [
  ...OF_ROOT,
  ...weighted([put, 30], [smallTxn, 14], [largeTxn, 4], [deleteRange, 5], [append, 6]),
  ...weighted([range, 50], [repeatedRange, 3], [pagedRange, 4], [streamedRange, 5], [readTxn, 5]),
  ...weighted([watch, 4], [monitor, 6], [signInWithOldPassword, 2]),
];
const WITH_LEASES = [...COMMON, ...weighted([lease, 10], [lock, 5], [election, 4])];
/** While any lease exists, the leader logs its clock several times a second. So only some periods have leases. */
const LEASE_PERIOD = { every: 300, lasts: 50 };
const OLD_TOKENS = 20;

export function runOperation(caller: Caller): Promise<unknown> {
  const { random, number, model, keyring } = caller;
  const hasLeases = Math.floor((number % LEASE_PERIOD.every) / LEASE_PERIOD.lasts) === 1;
  const operation = random.pick(hasLeases ? WITH_LEASES : COMMON);
  const user = random.pick(USERS);
  if (random.chance(0.12) && model !== null && !isProvisioned(model.state.accounts, user))
    return provision(caller, user);
  if (random.chance(0.85))
    caller.actAs(random.chance(OF_ROOT.includes(operation) ? 0.8 : 0.25) ? 'root' : user);
  else if (random.chance(0.5))
    caller.token = random.pick(keyring.issued.slice(-OLD_TOKENS)) ?? null;
  return random.chance(0.03) ? revokeDuring(caller, operation) : operation(caller);
}
