// The invariants for disk rollbacks that lose acknowledged writes. Each state lists all commands that led to it, so two
// states share a history if one is a prefix of the other.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { Raft } from '../../../core/engine/raft/raft.ts';
import type { LogIndex, NodeId, Term } from '../../../core/engine/raft/types.ts';
import { AppliedTable } from '../cluster/applied.ts';
import type { Judge } from '../oracles/judge.ts';

/** The error codes with which a node may stop after any disk was tampered with. */
const REFUSALS: readonly string[] = [
  ...['HISTORY_DIVERGED', 'TWO_LEADERS'],
  ...['STORAGE_LOST', 'STORAGE_MISMATCH', 'STORAGE_CORRUPT'],
];

export class DivergenceChecker {
  /** Today's outcomes only: a disk that is put back may have an entry that was replaced since. */
  applied: AppliedTable;
  readonly #judge: Judge;
  readonly #ledTerms = new Set<Term>();
  readonly #committed = new Map<LogIndex, Term>();
  /** A term had two leaders, or a leader lacked a committed entry. */
  #isForked = false;
  /** Today's newest linearizable read of each node that has not stopped. */
  readonly #reads = new Map<NodeId, string>();
  /** Today's newest linearizable read in each term. */
  readonly #readsInTerm = new Map<Term, string>();

  constructor(judge: Judge) {
    this.#judge = judge;
    this.applied = new AppliedTable(judge);
  }

  get counts(): { readonly elections: number; readonly committed: number } {
    return { elections: this.#ledTerms.size, committed: this.#committed.size };
  }

  elected(leader: Raft): void {
    const { currentTerm, compacted } = leader.report();
    this.#isForked ||= this.#ledTerms.has(currentTerm);
    this.#ledTerms.add(currentTerm);
    for (const [index, term] of this.#committed) {
      this.#isForked ||= index >= compacted.index && leader.termAt(index) !== term;
    }
  }

  committed(node: Raft, after: LogIndex, upTo: LogIndex): void {
    for (let index = after + 1; index <= upTo; index++) {
      const term = node.termAt(index);
      if (term === undefined) continue;
      this.#isForked ||= (this.#committed.get(index) ?? term) !== term;
      this.#committed.set(index, term);
    }
  }

  read(node: NodeId, term: Term, history: string): void {
    const before = this.#readsInTerm.get(term) ?? '';
    this.#judge.check('history', node, isOneHistory(before, history), () => {
      return `node ${node} answers a read from another history than a read before it in term ${term}`;
    });
    this.#readsInTerm.set(term, history);
    this.#reads.set(node, history);
  }

  /** Checks a state that was replaced by a leader's snapshot. */
  replaced(node: NodeId, before: string, now: string): void {
    this.#judge.check('history', node, now.startsWith(before), () => {
      return `node ${node} has given up writes that it had applied, without reporting it`;
    });
  }

  stopped(node: NodeId, { code, message }: KontikiError): void {
    this.#reads.delete(node);
    this.#judge.mark(code);
    this.#judge.check('A-53', node, REFUSALS.includes(code), () => `node ${node}: ${message}`);
    this.#judge.check('loss', node, code !== 'HISTORY_DIVERGED' || this.#isForked, () => {
      return `the history has not diverged, but node ${node} stops: ${message}`;
    });
  }

  /** Checks that the nodes still running at the end of a round agree, since they could all reach each other. */
  endDay(): void {
    for (const [a, ours] of this.#reads) {
      for (const [b, theirs] of this.#reads) {
        this.#judge.check('history', a, isOneHistory(ours, theirs), () => {
          return `nodes ${a} and ${b} answer reads from different histories, and neither has reported it`;
        });
      }
    }
    this.#reads.clear();
    this.#readsInTerm.clear();
    this.applied = new AppliedTable(this.#judge);
  }
}

function isOneHistory(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}
