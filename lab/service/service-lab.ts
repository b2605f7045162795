// A service on the lab's skeleton as the service under test. The Raft below it is checked by the rules of part 2.

import type { Process } from '../../src/verify/sim/time/process.ts';
import { shortened } from '../cluster/applied-log.ts';
import type { ClientLink } from '../cluster/client-link.ts';
import { type Failure, serverName } from '../cluster/failure.ts';
import { type ClientOperation, type Contradiction, callText } from '../cluster/history.ts';
import type { Settings } from '../cluster/server.ts';
import { type Client, type Perform, ServiceLab } from '../cluster/service-lab.ts';
import type { StudentServer } from '../student/server.ts';
import type { Student } from '../student/student.ts';
import type { StudentModule } from '../student/student-module.ts';
import type { ServiceParts } from './actor.ts';
import { causeOfContradiction, causeOfWaiting, unawaited } from './causes.ts';
import { ServiceClient } from './service-client.ts';
import { ServiceServer } from './service-server.ts';
import { Trace } from './trace.ts';

/** A leader with a majority has applied a command after this long. */
const APPLY_MS_MAX = 3000;
const OF_SERVICE: ReadonlySet<Failure['kind']> = new Set([
  'minorityAnswers',
  'snapshotTooLarge',
  'memoryGrows',
]);

export class StudentServiceLab extends ServiceLab<StudentServer> {
  readonly #parts: ServiceParts;
  readonly #trace = new Trace(this.applied);
  readonly #services: ServiceServer[] = [];
  readonly #clients = new Map<Process, ServiceClient>();

  constructor(settings: Settings, student: Student, module: StudentModule) {
    super(settings, student);
    this.#parts = { module, student, cluster: this, trace: this.#trace };
    student.startService = (id, raft) =>
      (this.#services[id] = new ServiceServer(id, raft, this.#parts));
  }

  memoryOf(id: number): ReadonlyMap<string, number> {
    return this.#services[id]!.memory;
  }

  holdTimeouts(server: number, clients: readonly Client[]): () => void {
    const all = [this.#services[server]!, ...clients.map(one => this.#clients.get(one.process)!)];
    const releases = all.map(one => one.holdTimers());
    return () => {
      for (const release of releases) release();
    };
  }

  override labelOf(command: string): string {
    const operation = this.#trace.commands.get(command);
    return operation ? `${serverName(operation.process)} ${callText(operation)}` : command;
  }

  protected createClient(process: Process, link: ClientLink): Perform {
    const client = new ServiceClient(process, link, this.#parts, id => this.#services[id]);
    this.#clients.set(process, client);
    return operation => client.perform(operation);
  }

  protected override contradicted(contradiction: Contradiction): Failure {
    const failure = super.contradicted(contradiction);
    const operations = contradiction.operations.map((one, i) => {
      const server = this.#trace.successOf(one)?.server;
      const answeredBy = server === undefined ? {} : { answeredBy: serverName(server) };
      return { ...failure.operations![i]!, indexes: this.#trace.indexesOf(one), ...answeredBy };
    });
    const cause = causeOfContradiction(this.#trace, contradiction);
    return { ...failure, operations, cause, isInService: true };
  }

  /** Raft is to blame if it has no leader, or does not apply what its leader has accepted. */
  protected override stuck(operation: ClientOperation, ms: number): Failure {
    const leader = this.currentLeader() ?? this.fail('noLeader', { ms });
    const { lastApplied } = this.#services[leader]!;
    const view = this.server(leader).view()!;
    for (const { server, sentMs, entries } of this.#trace.attemptsOf(operation)) {
      const entry = entries.find(({ index }) => index > lastApplied && index <= view.lastIndex);
      if (entry === undefined || server !== leader || sentMs > this.nowMs - APPLY_MS_MAX) continue;
      const { index, command } = entry;
      if (view.entryAt(index).term === view.term)
        this.fail('notApplied', { index, command: shortened(command), ms: APPLY_MS_MAX });
    }
    const cause = causeOfWaiting(this.#trace, operation, leader, this.nowMs);
    return { ...super.stuck(operation, ms), cause, isInService: true };
  }

  protected override explain(failure: Failure): Failure {
    if (failure.kind === 'tooSlow') return this.#slow(failure);
    if (failure.kind === 'logNotCompacted') return this.#longLog(failure);
    if (!OF_SERVICE.has(failure.kind)) return super.explain(failure);
    const cause = failure.kind === 'minorityAnswers' ? unawaited(this.#trace) : null;
    return { ...failure, ...(cause && { cause }), isInService: true };
  }

  #slow(failure: Failure): Failure {
    const { raftMs, attempts } = this.#trace;
    const ms = Math.round(raftMs.reduce((sum, one) => sum + one, 0) / raftMs.length);
    if (ms >= Number(failure.details['limit']) - 1)
      return { ...failure, cause: { kind: 'slowRaft', details: { ms } } };
    const calls = (attempts.length / this.history.operations.length).toFixed(1);
    return {
      ...failure,
      cause: { kind: 'slowService', details: { ms, calls } },
      isInService: true,
    };
  }

  #longLog(failure: Failure): Failure {
    const id = failure.server!;
    const index = this.#services[id]!.snapshotIndex;
    const last = this.server(id).view()!.snapshotIndex;
    if (index > last) return { kind: 'snapshotNotKept', details: { index, last }, server: id };
    return { ...failure, kind: 'snapshotOverdue', isInService: true };
  }
}
