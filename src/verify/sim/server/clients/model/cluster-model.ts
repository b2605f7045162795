// The reference model of one cluster. It takes only the order of the commands from the log, and decides by itself which
// of them are permitted and what they do. It keeps the state after each, so that a response can be compared with all
// states that existed during its call.

import { textOf } from '../../../../../core/base/bytes.ts';
import type { Entry } from '../../../../../core/engine/raft/types.ts';
import { compareBytes, copyOf, EMPTY } from '../../../../../etcd/kv/bytes.ts';
import { type CommandResult, CommandTag } from '../../../../../etcd/kv/commands/command.ts';
import { clockOf } from '../../../../../etcd/kv/mvcc/lease-table.ts';
import {
  ANONYMOUS_CALLER,
  CALLER_HEADER_TAG,
  type CallerHeader,
  callerHeaderLength,
  decodeCallerHeader,
} from '../../../../../etcd/server/formats/caller-header.ts';
import { CHECK_TAG } from '../../../../../etcd/server/formats/check-tag.ts';
import type { Member } from '../../../../../etcd/server/member/member.ts';
import type { RevisionEvents } from '../../../../check/kv-history.ts';
import type { Judge } from '../../../oracles/judge.ts';
import type { World } from '../../../time/world.ts';
import { LeaseModel } from '../../../workloads/lease-model.ts';
import { type Effect, meaningOf, revoke } from './commands.ts';
import { isAllowed, type Requirement } from './permissions.ts';
import { leasesOf, type State, stateOf } from './state.ts';

export interface Step {
  readonly index: number;
  readonly user: string;
  /** The tag and the request, without the caller header. */
  readonly command: Uint8Array;
  readonly outcome: 'applied' | 'denied' | 'failed';
  readonly before: State;
  readonly state: State;
}

const LEASE_TIME: readonly number[] = [
  CommandTag.LEASE_CLOCK,
  CommandTag.LEASE_RENEW,
  CommandTag.LEASE_EXPIRE,
];

export class ClusterModel {
  /** The last log entry that any member has applied. */
  index: number;
  readonly first: Step;
  readonly revisions: RevisionEvents[] = [];
  readonly #world: World;
  readonly #judge: Judge;
  readonly #steps: Step[];
  readonly #byIndex = new Map<number, Step>();
  readonly #leaseTime: LeaseModel;
  /** The true time until which a client may count on each lease. */
  readonly #promisedMs = new Map<number, number>();

  constructor(world: World, judge: Judge, member: Member) {
    const state = stateOf(member);
    this.#world = world;
    this.#judge = judge;
    this.index = member.kv.applied.index;
    this.first = {
      index: this.index,
      user: '',
      command: EMPTY,
      outcome: 'applied',
      before: state,
      state,
    };
    this.#steps = [this.first];
    this.#leaseTime = new LeaseModel(judge, () => null);
    this.#leaseTime.restore(clockOf(member.kv.view), leasesOf(member));
  }

  get state(): State {
    return this.#steps.at(-1)!.state;
  }

  /**
   * The step in force at this index, and all later ones. Null if the model began after the index, or began from a
   * lagging member's store and has not reached it.
   */
  since(index: number): Step[] | null {
    const at = this.#steps.findLastIndex(step => step.index <= index);
    return at < 0 || index > this.index ? null : this.#steps.slice(at);
  }

  statesAt(revision: number): State[] {
    return this.#steps.map(({ state }) => state).filter(({ kv }) => kv.revision === revision);
  }

  promiseLease(lease: bigint, untilMs: number): void {
    this.#promisedMs.set(Number(lease), untilMs);
  }

  /** Applies an entry, unless another member has reached it before. */
  apply({ index, data }: Entry): void {
    if (index <= this.index) return;
    const caller = data[0] === CALLER_HEADER_TAG ? decodeCallerHeader(data) : ANONYMOUS_CALLER;
    const before = this.state;
    const command = copyOf(commandIn(data));
    const effect = this.#effectOf(caller, command);
    const isRefused = typeof effect === 'string';
    const { state, events = [] }: Effect = isRefused ? { state: before } : effect;
    if (events.length > 0) this.revisions.push({ revision: state.kv.revision, events });
    if (state.leases !== before.leases) this.#trackLeases(before, state);
    const step: Step = {
      index,
      user: caller.user,
      command,
      outcome: isRefused ? effect : 'applied',
      before,
      state,
    };
    this.index = index;
    this.#steps.push(step);
    this.#byIndex.set(index, step);
  }

  /** Compares a member's result with the model's, also when the member replays its log. */
  checkResult(node: number, { index, data }: Entry, result: CommandResult): void {
    if (index <= this.first.index) return;
    const step = this.#byIndex.get(index);
    if (step === undefined || compareBytes(step.command, commandIn(data)) !== 0)
      return this.#judge.fail(
        'A-12',
        node,
        `entry ${index} differs from what another member has applied`,
      );
    const { outcome, state, command, user } = step;
    const agrees =
      'text' in result
        ? outcome !== 'applied'
        : outcome === 'applied' && result.revision === state.kv.revision;
    this.#judge.check(outcome === 'denied' ? 'access' : 'A-13', node, agrees, () => {
      const seen = 'text' in result ? result.text : `revision ${result.revision}`;
      const what = JSON.stringify(textOf(command.subarray(0, 60)));
      return `entry ${index}, ${what} by "${user}", gives ${seen}, but is ${outcome} at revision ${state.kv.revision} in the model`;
    });
  }

  #effectOf(caller: CallerHeader, command: Uint8Array): Effect | 'denied' | 'failed' {
    const state = this.state;
    const tag = command[0]!;
    if (tag === CHECK_TAG) return { state };
    if (LEASE_TIME.includes(tag)) return this.#passTime(command);
    const [requirement, effect] = meaningOf(state, tag, command.subarray(1));
    return isPermitted(state, caller, requirement) ? (effect ?? 'failed') : 'denied';
  }

  #passTime(command: Uint8Array): Effect {
    const expired = this.#leaseTime.apply(command);
    if (expired === 0) return { state: this.state };
    const earlyMs = (this.#promisedMs.get(expired) ?? 0) - this.#world.nowMs;
    this.#judge.check(
      'A-44',
      0,
      earlyMs <= 0,
      () => `lease ${expired} expires ${earlyMs} ms early`,
    );
    return revoke(this.state, expired);
  }

  #trackLeases(before: State, after: State): void {
    for (const [id, ttl] of after.leases)
      if (!before.leases.has(id)) this.#leaseTime.grant(id, 1000 * ttl);
    for (const id of before.leases.keys()) if (!after.leases.has(id)) this.#leaseTime.end(id);
  }
}

function commandIn(data: Uint8Array): Uint8Array {
  return data[0] === CALLER_HEADER_TAG ? data.subarray(callerHeaderLength(data)) : data;
}

function isPermitted(
  state: State,
  { user, signedAt, isMember }: CallerHeader,
  requirement: Requirement,
): boolean {
  if (!state.accounts.isOn || isMember) return true;
  const since = state.accounts.users.get(user)?.since ?? Infinity;
  return signedAt >= since && isAllowed(state, user, requirement);
}
