// The order of the steps of `kontiki member scale-down`, and the reasons to refuse it.

export interface PlannedMember {
  /** Empty for a member that has never started. */
  readonly name: string;
  readonly isLearner: boolean;
  /** It answers, and knows a leader. */
  readonly isUp: boolean;
  readonly isLeader: boolean;
}

export type Step<M> =
  | { readonly kind: 'done' }
  | { readonly kind: 'transfer' | 'remove'; readonly member: M }
  /** Names that are no members, while others would be removed: perhaps a typing error. */
  | { readonly kind: 'unknownNames'; readonly names: readonly string[] }
  | { readonly kind: 'noQuorum'; readonly voters: number; readonly down: readonly string[] };

/** The members to remove. One without a name stays if it may be one of the kept names. */
export function surplus<M extends { readonly name: string }>(
  members: readonly M[],
  keep: readonly string[],
): M[] {
  const mayBeKept = unknownNames(members, keep).length > 0;
  return members.filter(({ name }) => !keep.includes(name) && !(name === '' && mayBeKept));
}

export function nextStep<M extends PlannedMember>(
  members: readonly M[],
  keep: readonly string[],
): Step<M> {
  const leaving = surplus(members, keep);
  const names = unknownNames(members, keep);
  if (names.length === keep.length) return { kind: 'unknownNames', names };
  if (leaving.length === 0) return { kind: 'done' };
  if (names.length > 0) return { kind: 'unknownNames', names };
  const voters = members.filter(({ name, isLearner }) => keep.includes(name) && !isLearner);
  const up = voters.filter(({ isUp }) => isUp);
  if (2 * up.length <= voters.length) {
    const down = voters.filter(({ isUp }) => !isUp).map(({ name }) => name);
    return { kind: 'noQuorum', voters: voters.length, down };
  }
  if (leaving.some(({ isLeader }) => isLeader)) return { kind: 'transfer', member: up[0]! };
  // Members that are down go first, which keeps the quorum at every step. Then the highest ordinal, as in a StatefulSet.
  const [member] = leaving.toSorted(
    (a, b) =>
      Number(a.isUp) - Number(b.isUp) || b.name.localeCompare(a.name, 'en', { numeric: true }),
  );
  return { kind: 'remove', member: member! };
}

function unknownNames(
  members: readonly { readonly name: string }[],
  keep: readonly string[],
): string[] {
  return keep.filter(name => members.every(member => member.name !== name));
}
