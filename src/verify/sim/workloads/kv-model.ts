// The reference model of the store: the committed commands, applied in log order to the checkers' model, which shares
// no code with the store. It checks watches, and what the client history cannot show: reads of old revisions,
// compactions and leases.

import type { Entry, LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { CommandResult } from '../../../etcd/kv/commands/command.ts';
import { isRefusal } from '../../../etcd/kv/mvcc/store.ts';
import type { KvOutput, KvRequest, RevisionEvents } from '../../check/kv-history.ts';
import { applyKv, EMPTY_KV, type KvState } from '../../check/kv-model.ts';
import type { Judge } from '../oracles/judge.ts';
import { outputOf } from './kv-results.ts';
import type { LeaseModel } from './lease-model.ts';

type KvCommand =
  KvRequest | { readonly compact: number } | { readonly grant: number; readonly ttlMs: number };

/** The property under which the model checks an answer; null if the linearizability check covers it. */
type JudgedBy = 'A-32' | 'A-33' | null;

interface Known {
  readonly command: KvCommand;
  readonly judgedBy: JudgedBy;
}

/** etcd's error texts, repeated here on purpose because they are part of the check. */
const REFUSALS = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  future: 'etcdserver: mvcc: required revision is a future revision',
  noLease: 'etcdserver: requested lease not found',
  leaseExists: 'etcdserver: lease already exists',
} as const;

export class KvModel {
  /** Every change, from revision 2 on. */
  readonly revisions: RevisionEvents[] = [];
  /** 0: nothing was ever compacted. */
  compactRevision = 0;
  /** The number of ended leases that had several keys. */
  keysRevoked = 0;
  /** The current state, which links to all earlier states for reads of old revisions. */
  #state: KvState = EMPTY_KV;
  #index: LogIndex = 0;
  readonly #leases: LeaseModel;
  readonly #expires: (lease: number) => void;
  /** By its bytes, since a command comes back from the wire and the disk as another object. */
  readonly #commands = new Map<string, Known>();
  /** The expected answers that no node has given yet. */
  readonly #expected = new Map<LogIndex, Known & { readonly answer: string }>();

  /** `expires` is called for each lease that expires, before any client can observe it. */
  constructor(leases: LeaseModel, expires: (lease: number) => void) {
    this.#leases = leases;
    this.#expires = expires;
  }

  get revision(): number {
    return this.#state.revision;
  }

  /** Registers a command that is about to be proposed as `data`. */
  learn(data: Uint8Array, command: KvCommand, judgedBy: JudgedBy = null): void {
    this.#commands.set(nameOf(data), { command, judgedBy });
  }

  /** Applies these entries to the model, unless another node has already reached them. */
  apply(entries: readonly Entry[]): void {
    for (const { index, data } of entries) {
      if (index <= this.#index) continue;
      this.#index = index;
      const known = this.#commands.get(nameOf(data));
      if (known === undefined) {
        this.#applyLeaseCommand(data);
        continue;
      }
      const answer = this.#refusal(known.command) ?? this.#apply(known.command);
      if (known.judgedBy === null) continue;
      this.#expected.set(index, { ...known, answer: textOf(answer) });
    }
  }

  /** Compares the first answer to a command with the model. Later answers are compared with the first. */
  judge(judge: Judge, node: NodeId, index: LogIndex, result: CommandResult): void {
    const expected = this.#expected.get(index);
    if (expected === undefined) return;
    this.#expected.delete(index);
    const { command, answer } = expected;
    const seen = textOf(answerOf(command, result));
    judge.check(expected.judgedBy!, node, seen === answer, () => {
      return `${JSON.stringify(command)} of entry ${index} is answered ${seen}, not ${answer}`;
    });
  }

  /** Applies a lease-time command, which only servers propose. */
  #applyLeaseCommand(command: Uint8Array): void {
    const lease = this.#leases.apply(command);
    if (lease === 0) return;
    this.#expires(lease);
    this.#change({ kind: 'revoke', lease });
  }

  /** Returns the expected error text, or null if the command succeeds. */
  #refusal(command: KvCommand): string | null {
    if ('grant' in command) return this.#leases.has(command.grant) ? REFUSALS.leaseExists : null;
    if ('compact' in command) {
      if (command.compact <= this.compactRevision) return REFUSALS.compacted;
      return command.compact > this.revision ? REFUSALS.future : null;
    }
    if (command.kind === 'put' || command.kind === 'revoke') {
      const { lease = 0 } = command;
      return lease === 0 || this.#leases.has(lease) ? null : REFUSALS.noLease;
    }
    return command.kind === 'txn' ? this.#unreadable(command.success[0]!) : null;
  }

  #unreadable(read: KvRequest): string | null {
    if (read.kind !== 'range' || read.revision === undefined) return null;
    if (read.revision > this.revision) return REFUSALS.future;
    return read.revision < this.compactRevision ? REFUSALS.compacted : null;
  }

  #apply(command: KvCommand): KvOutput | number {
    if ('grant' in command) this.#leases.grant(command.grant, command.ttlMs);
    else if ('compact' in command) this.compactRevision = command.compact;
    else return this.#change(command);
    return this.revision;
  }

  #change(request: KvRequest): KvOutput {
    const { state, events, output } = applyKv(this.#state, request);
    if (events.length > 0) this.revisions.push({ revision: state.revision, events });
    this.#state = state;
    if (request.kind === 'revoke') {
      this.#leases.end(request.lease);
      if (events.length > 1) this.keysRevoked += 1;
    }
    return output;
  }
}

/** The part of a result that is compared: its error text, only its revision, or the whole output. */
function answerOf(command: KvCommand, result: CommandResult): string | number | KvOutput {
  if (isRefusal(result)) return result.text;
  return 'kind' in command ? outputOf(result) : result.revision;
}

function textOf(answer: string | number | KvOutput): string {
  return typeof answer === 'string' ? answer : JSON.stringify(answer);
}

function nameOf(data: Uint8Array): string {
  return String.fromCharCode(...data);
}
