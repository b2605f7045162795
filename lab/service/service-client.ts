// A student's KvClient. Its requests and their replies cross the lab's network as JSON.

import type { AppendOutput } from '../../src/verify/check/models.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import type { ClientLink } from '../cluster/client-link.ts';
import { FIRST_CLIENT, serverName } from '../cluster/failure.ts';
import { type ClientOperation, callText } from '../cluster/history.ts';
import type { ClientHost, KvClient, Reply, Request } from '../service-skeleton.ts';
import { BadValue, checkShape, INDEX, type Shape } from '../student/state.ts';
import { Actor, type ServiceParts } from './actor.ts';
import type { ServiceServer } from './service-server.ts';
import type { Answer, Attempt } from './trace.ts';

/** A call whose request or reply was lost resolves after a delay in this range. */
const LOSS_NOTICE_MS = { min: 50, max: 300 };
const DUPLICATE_MS_MAX = 150;
/** For one operation in one second. */
const CALLS_MAX = 400;
const REQUEST: Shape = { clientId: INDEX, requestId: INDEX, kind: 'string', key: 'string' };

export class ServiceClient {
  readonly #actor: Actor;
  readonly #link: ClientLink;
  readonly #parts: ServiceParts;
  readonly #serverOf: (id: number) => ServiceServer | undefined;
  #client: KvClient | null = null;
  /** The operation that was called last, and its calls since `fromMs`. */
  #current: { readonly operation: ClientOperation; fromMs: number; calls: number } | null = null;

  constructor(
    process: Process,
    link: ClientLink,
    parts: ServiceParts,
    serverOf: (id: number) => ServiceServer | undefined,
  ) {
    this.#actor = new Actor(process, parts);
    this.#link = link;
    this.#parts = parts;
    this.#serverOf = serverOf;
  }

  /** Stays pending if the student's code throws, which ends the run. */
  perform(operation: ClientOperation): Promise<AppendOutput> {
    const { input, calledMs } = operation;
    this.#current = { operation, fromMs: calledMs, calls: 0 };
    return new Promise(resolve => {
      this.#actor.run({ kind: 'operation', content: callText(operation) }, async () => {
        const client = (this.#client ??= this.#construct());
        if (input.kind !== 'get') {
          await client[input.kind](input.key, input.value);
          this.#noteReturn(operation);
          return resolve(null);
        }
        const value = await client.get(input.key);
        if (typeof value !== 'string') throw new BadValue('get()', value, 'string');
        this.#noteReturn(operation);
        resolve(value);
      });
    });
  }

  holdTimers(): () => void {
    return this.#actor.holdTimers();
  }

  #noteReturn(operation: ClientOperation): void {
    const { trace, student } = this.#parts;
    if (student.world.nowMs > operation.calledMs) return;
    const attempts = trace.attemptsOf(operation);
    if (attempts.length > 0 && attempts.every(({ answer }) => answer === undefined))
      trace.unawaited ??= operation;
  }

  #construct(): KvClient {
    const host: ClientHost = {
      id: this.#actor.process.node - FIRST_CLIENT,
      servers: [...Array(this.#parts.cluster.settings.servers).keys()],
      call: (server, request) => this.#call(server, request),
    };
    return this.#actor.construct<KvClient>('KvClient', host, ['get', 'put', 'append']);
  }

  #call(server: number, request: Request): Promise<Reply | null> {
    const { cluster, student, trace } = this.#parts;
    if (!Number.isInteger(server) || server < 0 || server >= cluster.settings.servers)
      throw new BadValue('call(server)', server, 'host.servers[number]');
    checkShape(`call(${serverName(server)}, request)`, request, REQUEST);
    const operation = this.#countCall();
    const content = JSON.stringify(request);
    const sentMs = student.world.nowMs;
    const attempt = { operation, server, request: JSON.parse(content), sentMs, entries: [] };
    trace.attempts.push(attempt);
    return new Promise(resolve => {
      this.#send(attempt, content, answer => this.#respond(attempt, answer, resolve));
    });
  }

  #countCall(): ClientOperation {
    const current = this.#current!;
    const { nowMs } = this.#parts.student.world;
    if (nowMs >= current.fromMs + 1000) Object.assign(current, { fromMs: nowMs, calls: 0 });
    if (++current.calls > CALLS_MAX) {
      const details = { operation: callText(current.operation), limit: CALLS_MAX };
      this.#actor.abortOn(['clientStorm', details]);
    }
    return current.operation;
  }

  #send(attempt: Attempt, content: string, respond: (answer: Answer | null) => void): void {
    const { cluster, student } = this.#parts;
    const { random } = this.#actor;
    const deliver = (ms: number, back: typeof respond): void => {
      student.world.after(ms * 1000, 'client', null, () => {
        const server = this.#serverOf(attempt.server);
        if (server === undefined || !this.#link.reaches(attempt.server)) back(null);
        else server.receive(attempt, content, back);
      });
    };
    const delayMs = this.#link.requestDelay(() => deliver(0, () => {}));
    if (delayMs === null) return respond(null);
    deliver(delayMs, respond);
    if (random.chance(cluster.network.conditions.duplicated))
      deliver(delayMs + random.below(DUPLICATE_MS_MAX), () => {});
  }

  #respond(attempt: Attempt, answer: Answer | null, resolve: (reply: Reply | null) => void): void {
    const delayMs = answer && this.#link.replyDelay(attempt.server);
    const arrived = delayMs === null ? null : answer;
    const content = JSON.stringify(arrived?.reply ?? attempt.request);
    const kind = arrived === null ? 'lost' : 'reply';
    const ms = delayMs ?? this.#actor.random.between(LOSS_NOTICE_MS.min, LOSS_NOTICE_MS.max);
    this.#actor.after(ms, { kind, method: 'handle', peer: attempt.server, content }, () => {
      attempt.answer = arrived;
      resolve(arrived && JSON.parse(content));
    });
  }
}
