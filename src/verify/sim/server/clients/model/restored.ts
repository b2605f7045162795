// The invariant of a restore: the new cluster begins with the keys, leases, users and roles that its predecessor had at
// the backup's revision.

import type { KeyValue } from '../../../../check/kv-history.ts';
import type { Judge } from '../../../oracles/judge.ts';
import { LEDGER_PREFIX } from '../../oracles/ledger.ts';
import type { ClusterModel } from './cluster-model.ts';
import type { State } from './state.ts';

/**
 * Checks a restored state against the old cluster's states at its revision. Leases and users change without a new revision,
 * so any state at that revision may be the backup's.
 * @param predecessors The models of the old cluster, and of its copies in other deployments.
 */
export function checkRestored(
  judge: Judge,
  node: number,
  restored: State,
  { predecessors, revision }: { predecessors: readonly ClusterModel[]; revision: number },
): void {
  const states = new Set(predecessors.flatMap(model => model.statesAt(revision)));
  if (states.size === 0) return judge.mark('restore not compared');
  // The fault `wrongStore` changes a value of the ledger, which a backup may then carry.
  const hasValue = ({ key }: KeyValue) =>
    !judge.faults.wrongStore || !key.startsWith(LEDGER_PREFIX);
  const found = factsOf(restored, hasValue);
  const [closest] = [...states]
    .map(state => differences(factsOf(state, hasValue), found))
    .sort((a, b) => a.length - b.length);
  judge.check('restored', node, closest!.length === 0, () => {
    return `the store restored from revision ${revision} has ${closest!.length} differences: ${closest!.slice(0, 3).join('; ')}`;
  });
}

/** One line for each key, lease, user and role. A restore raises the store's revision and compacts its history. */
function factsOf(
  { kv, leases, accounts }: State,
  hasValue: (kv: KeyValue) => boolean,
): Set<string> {
  return new Set([
    ...kv.kvs.map(one => {
      const { key, value, createRevision, modRevision, version, lease } = one;
      const text = hasValue(one) ? JSON.stringify(value) : 'any value';
      return `key ${key} (created ${createRevision}, modified ${modRevision}, version ${version}, lease ${lease}) = ${text}`;
    }),
    ...[...leases].map(([id, ttl]) => `lease ${id} of ${ttl} s`),
    `authentication ${accounts.isOn ? 'on' : 'off'}`,
    ...[...accounts.users].map(([name, { hash, roles }]) => `user ${name} (${roles}) ${hash}`),
    ...[...accounts.roles].flatMap(([name, grants]) => [
      `role ${name}`,
      ...grants.map(
        ({ key, rangeEnd, read, write }) =>
          `role ${name} on ${key} to ${rangeEnd}: read ${read}, write ${write}`,
      ),
    ]),
  ]);
}

function differences(expected: ReadonlySet<string>, found: ReadonlySet<string>): string[] {
  return [
    ...[...expected].filter(fact => !found.has(fact)).map(fact => `missing ${fact.slice(0, 150)}`),
    ...[...found].filter(fact => !expected.has(fact)).map(fact => `extra ${fact.slice(0, 150)}`),
  ];
}
