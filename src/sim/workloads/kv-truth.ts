// What really happened to the store: the committed commands, in the order of the log, applied to the
// checkers' model. Watches are judged by it, for it shares no line of code with them; and so is what
// the history of clients can't tell: reads of the past, compactions, leases.

import type { KvOutput, KvRequest, RevisionEvents } from '../../check/kv-history.ts';
import { applyKv, EMPTY_KV, type KvState } from '../../check/kv-model.ts';
import type { CommandResult } from '../../kv/commands/command.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Entry, LogIndex, NodeId } from '../../raft/types.ts';
import type { Judge } from '../oracles/judge.ts';
import { outputOf } from './kv-results.ts';
import type { LeaseTruth } from './lease-truth.ts';

type KvCommand =
  | KvRequest
  | { readonly compact: number }
  | { readonly grant: number; readonly ttlMs: number };

/** The property by which the answer is judged here; null: the history of clients judges it. */
type JudgedBy = 'A-32' | 'A-33' | null;

interface Known {
  readonly command: KvCommand;
  readonly judgedBy: JudgedBy;
}

/** Etcd's words, written a second time: they are part of what is judged. */
const REFUSALS = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  future: 'etcdserver: mvcc: required revision is a future revision',
  noLease: 'etcdserver: requested lease not found',
  leaseExists: 'etcdserver: lease already exists',
} as const;

export class KvTruth {
  /** Every change, from revision 2 on. */
  readonly revisions: RevisionEvents[] = [];
  /** 0: nothing was ever compacted. */
  compactRevision = 0;
  /** Leases that took several keys with them. */
  keysRevoked = 0;
  /** Holds on to all states before it: the past is read there. */
  #state: KvState = EMPTY_KV;
  #index: LogIndex = 0;
  readonly #leases: LeaseTruth;
  readonly #expires: (lease: number) => void;
  /** By its bytes, since a command comes back from the wire and the disk as another object. */
  readonly #commands = new Map<string, Known>();
  /** Answers that nobody has given yet. */
  readonly #expected = new Map<LogIndex, Known & { readonly answer: string }>();

  /** `expires` hears of each lease that ends by itself, before any client can. */
  constructor(leases: LeaseTruth, expires: (lease: number) => void) {
    this.#leases = leases;
    this.#expires = expires;
  }

  get revision(): number {
    return this.#state.revision;
  }

  /** `data` is on its way into the log. */
  learn(data: Uint8Array, command: KvCommand, judgedBy: JudgedBy = null): void {
    this.#commands.set(nameOf(data), { command, judgedBy });
  }

  /** Some node is about to apply these; the first to come that far counts. */
  apply(entries: readonly Entry[]): void {
    for (const { index, data } of entries) {
      if (index <= this.#index) continue;
      this.#index = index;
      const known = this.#commands.get(nameOf(data));
      if (known === undefined) {
        this.#tellLeases(data);
        continue;
      }
      const answer = this.#refusal(known.command) ?? this.#apply(known.command);
      if (known.judgedBy === null) continue;
      this.#expected.set(index, { ...known, answer: textOf(answer) });
    }
  }

  /** The first answer to a command is compared with the truth; the others are with the first. */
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

  /** Servers make these commands, clients don't. */
  #tellLeases(command: Uint8Array): void {
    const lease = this.#leases.tell(command);
    if (lease === 0) return;
    this.#expires(lease);
    this.#change({ kind: 'revoke', lease });
  }

  /** Null: it is carried out. */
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

/** A refusal, the revision of an answer that has nothing else, or what it is in full. */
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
