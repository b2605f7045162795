// One server that runs a student's Raft, across its crashes.

import type { Server, ServerView, Surroundings } from '../cluster/server.ts';
import { Incarnation } from './incarnation.ts';
import { SavedState } from './saved-state.ts';
import { entryAt, lastOf, type State } from './state.ts';
import type { Student } from './student.ts';

export class StudentServer implements Server {
  incarnation: Incarnation | null = null;
  readonly #id: number;
  readonly #student: Student;
  readonly #cluster: Surroundings;
  readonly #saved = new SavedState();
  #installedEarlier = 0;

  constructor(id: number, student: Student, cluster: Surroundings) {
    this.#id = id;
    this.#student = student;
    this.#cluster = cluster;
  }

  get isUp(): boolean {
    return this.incarnation !== null;
  }

  get isRunning(): boolean {
    return this.#state !== null;
  }

  get term(): number {
    return this.#state?.currentTerm ?? -1;
  }

  get isLeader(): boolean {
    return this.#state?.role === 'leader';
  }

  get snapshotsInstalled(): number {
    return this.#installedEarlier + (this.incarnation?.snapshotsInstalled ?? 0);
  }

  get snapshotBytes(): number {
    return this.#saved.durable.snapshotData?.length ?? 0;
  }

  get #state(): State | null {
    return this.incarnation?.state ?? null;
  }

  view(): ServerView | null {
    const state = this.#state;
    if (state === null) return null;
    const { role, currentTerm: term, votedFor, commitIndex, lastApplied } = state;
    return {
      role,
      term,
      votedFor,
      commitIndex,
      lastApplied,
      snapshotIndex: state.lastIncludedIndex,
      lastIndex: lastOf(state).index,
      entryAt: index => entryAt(state, index)!,
    };
  }

  start(): void {
    this.#saved.serverStarts();
    this.#cluster.applied.reset(this.#id);
    this.incarnation = new Incarnation(this.#id, this.#student, this.#cluster, this.#saved);
  }

  kill(): void {
    this.#installedEarlier = this.snapshotsInstalled;
    this.incarnation?.kill();
    this.incarnation = null;
  }

  submit(command: string): number | null {
    return this.isRunning ? this.incarnation!.submit(command) : null;
  }
}
