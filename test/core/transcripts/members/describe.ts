// The lines of a transcript.

import type { PeerAddress } from '../../../../src/core/engine/wire/introduction.ts';
import type { MembershipVersion } from '../../../../src/core/members/address-book.ts';
import type { Effect } from '../../../../src/core/members/io.ts';

export function homeOf(id: number): string {
  return `home-${id}`;
}

/** Null for what a transcript leaves out, or shows by its result. */
export function describeEffect(effect: Effect): string | null {
  switch (effect.kind) {
    case 'dial':
      return `dials ${effect.peers.map(describePeer).join(' ') || 'no peer'}`;
    case 'bootstrap':
      return 'writes the first entry';
    case 'loadBackup':
      return `loads the backup ${effect.checksum}`;
    case 'installBackup':
      return 'installs the backup';
    case 'discardBackup':
      return 'discards the backup';
    case 'abstain':
      return effect.abstains ? 'abstains from elections' : 'votes again';
    case 'persistRecovery':
      return effect.recovery === null ? 'removes its note' : 'notes the recovery on its disk';
    case 'recoveredAgain':
      return `ends: ${effect.peer} is in the cluster of an earlier recovery`;
    case 'notify':
      if (effect.notice.code === 'alarm') return `alarm: ${describeFacts(effect.notice.alarm)}`;
      return effect.notice.code === 'waiting' ? null : `logs: ${describeFacts(effect.notice)}`;
    case 'endDelayed':
      return 'is removed, and does not end yet';
    case 'removed':
      return `ends: removed, says its ${effect.by}`;
    case 'diverged':
      return `ends: its log has diverged at ${effect.index}`;
    case 'foreignState':
      return 'ends: its state is of another cluster';
    default:
      return null;
  }
}

export function describeFacts<Facts extends { readonly code: string }>({
  code,
  ...facts
}: Facts): string {
  const shown = (value: unknown) =>
    Array.isArray(value) ? value.map(item => item.id ?? item).join(' ') || 'none' : value;
  return [code, ...Object.entries(facts).map(([name, value]) => `${name} ${shown(value)}`)].join(
    ', ',
  );
}

export function describePage({
  index,
  config,
  members,
  wishes,
  declared,
}: MembershipVersion): string {
  const peer = (id: number) => describePeer({ id, ...(members.get(id) ?? wishes.get(id))! });
  const lists: [string, readonly number[]][] = Object.entries({
    ...config,
    wished: [...wishes.keys()],
  });
  const filled = lists.filter(([, ids]) => ids.length > 0);
  const parts = filled.map(([name, ids]) => `${name} ${ids.map(peer).join(' ')}`);
  if (declared !== undefined)
    parts.push(`declared ${declared.list.join(' ').replaceAll('home-', '')}`);
  return `entry ${index}: ${parts.join(', ')}`;
}

function describePeer({ id, address }: PeerAddress): string {
  return address === homeOf(id) ? `${id}` : `${id}@${address}`;
}
