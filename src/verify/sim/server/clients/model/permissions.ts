// The reference model of authorization, after the table in docs/operate/permissions.md.

import type { RequestOp } from '../../../../../etcd/api/kv.ts';
import { type KeyRange, rangeOf, type TextRange } from './messages.ts';
import type { State } from './state.ts';

/** A condition on a user who lacks the role root. */
export type Requirement = (state: State, user: string) => boolean;

type Access = 'read' | 'write';

export const ANY_USER: Requirement = () => true;
export const ROOT_ONLY: Requirement = () => false;

export function isAllowed(state: State, user: string, requirement: Requirement): boolean {
  return state.accounts.users.get(user)?.roles.includes('root') || requirement(state, user);
}

export function onKeys(access: Access, range: KeyRange): Requirement {
  return (state, user) => covers(state, user, access, rangeOf(range));
}

export function onLease(access: Access, lease: bigint | number): Requirement {
  const id = Number(lease);
  return (state, user) =>
    id === 0 ||
    state.kv.kvs.every(
      kv => kv.lease !== id || covers(state, user, access, { key: kv.key, rangeEnd: '' }),
    );
}

export function allOf(requirements: readonly Requirement[]): Requirement {
  return (state, user) => requirements.every(holds => holds(state, user));
}

export function requirementOf(op: RequestOp): Requirement {
  const change = (range: KeyRange & { prevKv: boolean }): Requirement =>
    allOf([onKeys('write', range), range.prevKv ? onKeys('read', range) : ANY_USER]);
  switch (op?.kind) {
    case 'range':
      return onKeys('read', op.range);
    case 'put':
      return allOf([change(op.put), onLease('write', op.put.lease)]);
    case 'deleteRange':
      return change(op.deleteRange);
    case 'txn': {
      const { compare, success, failure } = op.txn;
      return allOf([
        ...compare.map(one => onKeys('read', one)),
        ...[...success, ...failure].map(requirementOf),
      ]);
    }
    default:
      return ANY_USER;
  }
}

function covers({ accounts }: State, user: string, access: Access, range: TextRange): boolean {
  const grants =
    accounts.users.get(user)?.roles.flatMap(role => accounts.roles.get(role) ?? []) ?? [];
  for (let key = range.key; key < endOf(range);) {
    const grant = grants.find(one => one[access] && one.key <= key && key < endOf(one));
    if (grant === undefined) return false;
    key = endOf(grant);
  }
  return true;
}

function endOf({ key, rangeEnd }: TextRange): string {
  if (rangeEnd === '') return `${key}\0`;
  return rangeEnd === '\0' ? '\uffff' : rangeEnd;
}
