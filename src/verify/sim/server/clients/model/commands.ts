// The meaning of each client's command in the model: the permission that it requires, and its effect.

import { textOf } from '../../../../../core/base/bytes.ts';
import type { RequestOp } from '../../../../../etcd/api/kv.ts';
import {
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
} from '../../../../../etcd/api/kv-codec.ts';
import {
  decodeLeaseGrantRequest,
  decodeLeaseRevokeRequest,
} from '../../../../../etcd/api/lease-codec.ts';
import { decodeAppendRequest } from '../../../../../etcd/api/store-codec.ts';
import { decodeTxnRequest } from '../../../../../etcd/api/txn-codec.ts';
import { CommandTag } from '../../../../../etcd/kv/commands/command-tag.ts';
import { ALARM_TAG } from '../../../../../etcd/server/access/alarm-table.ts';
import type { KvEvent, KvRequest, KvResponse } from '../../../../check/kv-history.ts';
import { applyKv } from '../../../../check/kv-model.ts';
import { CHANGE_BY_TAG, withEntry } from './accounts.ts';
import { find, requestOf } from './messages.ts';
import {
  ANY_USER,
  allOf,
  onKeys,
  onLease,
  type Requirement,
  ROOT_ONLY,
  requirementOf,
} from './permissions.ts';
import type { State } from './state.ts';

export interface Effect {
  readonly state: State;
  readonly events?: readonly KvEvent[];
}

/** The effect is null for a command that must fail. */
type Meaning = readonly [Requirement, Effect | null];

export function meaningOf(state: State, tag: number, request: Uint8Array): Meaning {
  switch (tag) {
    case CommandTag.PUT:
      return operation(state, { kind: 'put', put: decodePutRequest(request) });
    case CommandTag.DELETE_RANGE:
      return operation(state, {
        kind: 'deleteRange',
        deleteRange: decodeDeleteRangeRequest(request),
      });
    case CommandTag.TXN:
      return operation(state, { kind: 'txn', txn: decodeTxnRequest(request) });
    case CommandTag.APPEND:
      return append(state, request);
    case CommandTag.COMPACT: {
      const { revision } = decodeCompactionRequest(request);
      const isValid = revision > state.compactRevision && revision <= state.kv.revision;
      return [ROOT_ONLY, isValid ? { state: { ...state, compactRevision: revision } } : null];
    }
    case CommandTag.LEASE_GRANT: {
      const { id, ttl } = decodeLeaseGrantRequest(request);
      const leases = withEntry(state.leases, Number(id), ttl);
      return [ANY_USER, state.leases.has(Number(id)) ? null : { state: { ...state, leases } }];
    }
    case CommandTag.LEASE_REVOKE: {
      const lease = Number(decodeLeaseRevokeRequest(request).id);
      return [onLease('write', lease), state.leases.has(lease) ? revoke(state, lease) : null];
    }
    // Only an alarm that an operator raises would block writes, and no simulated client raises one.
    case ALARM_TAG:
      return [ROOT_ONLY, { state }];
    default: {
      const accounts = CHANGE_BY_TAG.get(tag)!(state.accounts, request);
      return [ROOT_ONLY, accounts && { state: { ...state, accounts } }];
    }
  }
}

export function revoke(state: State, lease: number): Effect {
  return run({ ...state, leases: withEntry(state.leases, lease, null) }, { kind: 'revoke', lease });
}

function append(state: State, request: Uint8Array): Meaning {
  const { key, value } = decodeAppendRequest(request);
  const old = find(state.kv, key);
  return [
    allOf([onKeys('read', { key }), onKeys('write', { key })]),
    run(state, {
      kind: 'put',
      key: textOf(key),
      value: (old?.value ?? '') + textOf(value),
      lease: old?.lease,
    }),
  ];
}

function operation(state: State, op: RequestOp): Meaning {
  const effect = run(state, requestOf(op, state.kv));
  return [requirementOf(op), fails(state, op, effect.response) ? null : effect];
}

function run(state: State, request: KvRequest): Effect & { readonly response: KvResponse } {
  const { state: kv, events, output } = applyKv(state.kv, request);
  return { state: { ...state, kv }, events, response: output.response };
}

/** Whether a put in the chosen branches names a missing lease, or keeps a part of a missing key. */
function fails(state: State, op: RequestOp, response: KvResponse): boolean {
  if (op?.kind === 'txn' && response.kind === 'txn') {
    const branch = response.succeeded ? op.txn.success : op.txn.failure;
    return branch.some((one, i) => fails(state, one, response.responses[i]!));
  }
  if (op?.kind !== 'put') return false;
  const { key, lease, ignoreValue, ignoreLease } = op.put;
  if ((ignoreValue || ignoreLease) && find(state.kv, key) === undefined) return true;
  return lease !== 0n && !state.leases.has(Number(lease));
}
