// The start-up decision: what a starting member does, as a pure function of what it has inspected. plan.test.ts lists its
// cases, and docs/operate/startup.md the common ones. replica/start.ts executes the plans that need a closed data directory, and the
// members' core those that need a running replica. Both ask again whenever a fact changes.

import { unreachable } from '../../engine/raft/assert.ts';
import type { Introduction } from '../../engine/wire/introduction.ts';
import type { LineageRecord } from '../lineage.ts';
import type { WaitReason } from '../notices.ts';
import { type EmptyFacts, type EmptyPeers, planForEmpty } from './empty.ts';

export type StartFacts =
  /** The recovery setting names this member. `successors` have replaced its cluster, says the backup location. */
  | {
      readonly directory: 'named';
      /** The setting names this data's cluster too. */
      readonly isAccepted: boolean;
      /** An accepted recovery of this directory was interrupted. */
      readonly isUnfinished: boolean;
      readonly successors: readonly LineageRecord[];
    }
  | { readonly directory: 'damaged'; readonly autoRepair: boolean }
  | { readonly directory: 'removed'; readonly autoMembers: boolean }
  /** Locked, forbidden, of another node, or of a newer release. */
  | { readonly directory: 'unusable' }
  /** It has an identity, but has never held an entry or a vote. */
  | {
      readonly directory: 'unused';
      /** The settings now give another member id or cluster token. */
      readonly hasOtherIdentity: boolean;
      /** The settings for the first start are invalid. A member with data ignores them. */
      readonly hasInvalidSettings: boolean;
      /** It holds the files of a replaced replica, and its cluster has given it this identity. */
      readonly hasSetAside: boolean;
      readonly hasRoom: boolean;
    }
  | ({ readonly directory: 'empty' } & EmptyFacts)
  | {
      readonly directory: 'intact';
      readonly hasLeader: boolean;
      /** The operator has decided against this data's cluster. */
      readonly isIgnored?: boolean | undefined;
      /** It was restored by hand, and has had no leader since. */
      readonly isJustRestored?: boolean;
      /** Null while the backup location has not answered. Empty if there is none, or if it can't be read. */
      readonly successors: readonly LineageRecord[] | null;
      readonly waitedMs: number;
    };

export type StartPlan =
  | { readonly action: 'open' | 'recover' }
  /** `unused`: the directory gets a new identity. Otherwise the cluster has to replace the replica first. */
  | { readonly action: 'replace'; readonly reason: 'damaged' | 'removed' | 'unused' }
  | {
      readonly action: 'refuse';
      readonly reason: 'damaged' | 'removed' | 'unusable' | 'noRoom' | 'invalidSettings';
    }
  | { readonly action: 'join'; readonly via: Introduction }
  | { readonly action: 'bootstrap' | 'restore'; readonly peers: EmptyPeers }
  | { readonly action: 'wait'; readonly reason: WaitReason };

/** The time for which a member with data waits for a backup location that hangs. */
export const LOCATION_WAIT_MS = 3000;

const OPEN: StartPlan = { action: 'open' };

export function planStart(facts: StartFacts): StartPlan {
  switch (facts.directory) {
    case 'named':
      return facts.isUnfinished || (facts.isAccepted && facts.successors.length === 0)
        ? { action: 'recover' }
        : OPEN;
    case 'damaged':
      return { action: facts.autoRepair ? 'replace' : 'refuse', reason: 'damaged' };
    case 'removed':
      return { action: facts.autoMembers ? 'replace' : 'refuse', reason: 'removed' };
    case 'unusable':
      return { action: 'refuse', reason: 'unusable' };
    case 'unused':
      if (facts.hasSetAside) return facts.hasRoom ? OPEN : { action: 'refuse', reason: 'noRoom' };
      // Without a list of initial members, it would bootstrap a cluster of its own.
      if (facts.hasInvalidSettings) return { action: 'refuse', reason: 'invalidSettings' };
      return facts.hasOtherIdentity ? { action: 'replace', reason: 'unused' } : OPEN;
    case 'empty':
      return planForEmpty(facts);
    case 'intact':
      return planForIntact(facts);
    default:
      return unreachable(facts);
  }
}

function planForIntact({
  hasLeader,
  isIgnored,
  isJustRestored,
  successors,
  waitedMs,
}: StartFacts & { directory: 'intact' }): StartPlan {
  if (hasLeader) return OPEN;
  if (isIgnored) return { action: 'wait', reason: { code: 'clusterIgnored' } };
  // The same file and token give the same cluster id, so the successors are those of an earlier attempt.
  if (isJustRestored) return OPEN;
  if (successors === null)
    return waitedMs < LOCATION_WAIT_MS
      ? { action: 'wait', reason: { code: 'checkingSuccessors' } }
      : OPEN;
  return successors.length === 0
    ? OPEN
    : { action: 'wait', reason: { code: 'superseded', successors } };
}
