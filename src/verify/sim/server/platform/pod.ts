// One ordinal of a StatefulSet: its volume, its current process, and the kubelet's probes and restarts.

import type { Advice, AdviceListener } from '../../../../core/base/advice/advice.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import type { Phase } from '../../../../etcd/server/advice/failure-advice.ts';
import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import type { Fields, Level, Logger } from '../../../../etcd/server/config/logger.ts';
import { checks, READYZ } from '../../../../etcd/server/http/probes.ts';
import type { Member } from '../../../../etcd/server/member/member.ts';
import type { ServerHost } from '../../../../etcd/server/startup/host.ts';
import type { Endpoint } from '../../host/calls/connection.ts';
import { SimVolume } from '../../host/files/volume.ts';
import { Prng } from '../../time/prng.ts';
import { SimClient } from '../clients/client.ts';
import { type RunContext, sleep, unexpected } from '../context.ts';
import { Container } from './container.ts';
import type { Deployment } from './deployment.ts';
import { podConfig, ROOT_PASSWORD, type Values } from './values.ts';

const VOLUME_BYTES = 256 * 1024 ** 2;
const RESTART_MS = { min: 100, max: 3000 };
const GRACE_MS = 30_000;
const PROBE_MS = 1000;
/** A process that fails its liveness probe for this long is restarted. */
const LIVENESS_MS = 45_000;
const LOG_LINES_MAX = 100;
const NO_QUERY = { searchParams: { get: () => null, getAll: () => [], has: () => false } };

export interface LogLine {
  readonly timeMs: number;
  readonly level: Level;
  readonly message: string;
  readonly fields: Fields;
}

export class Pod {
  readonly deployment: Deployment;
  readonly ordinal: number;
  /** The pod's number in the network and in reports. */
  readonly node: number;
  /** The next process mounts this volume. */
  volume: SimVolume;
  /** The values with which the pod was created; null if it does not exist. A restart keeps them. */
  values: Values | null = null;
  /** Flags of this member alone. */
  overrides: Partial<ServerConfig> = {};
  container: Container | null = null;
  /** The error with which the last server exited, until another one is ready. */
  failure: Error | null = null;
  failurePhase: Phase = 'start';
  /** The advice in the log of the last server, by action. */
  readonly loggedAdvice = new Map<Advice['action'], Advice>();
  /** The last lines of the log, across restarts. */
  readonly log: LogLine[] = [];
  /** While this is positive, no server is started. */
  holds = 0;
  isTerminating = false;
  clockOffsetMs = 0;
  /** For each of the next processes: the disk operation at which it crashes. */
  readonly crashPoints: number[] = [];
  starts = 0;
  /** The body of the last answer of /readyz. */
  readiness = '';
  readonly #context: RunContext;
  readonly #random: Prng;
  #startAtMs: number | null = null;
  #liveAtMs = 0;
  #probed: { readonly member: Member; isReady: boolean; nextAtMs: number } | null = null;
  #root: { readonly endpoint: Endpoint; readonly client: SimClient } | null = null;

  constructor(deployment: Deployment, ordinal: number, node: number) {
    this.deployment = deployment;
    this.ordinal = ordinal;
    this.node = node;
    this.#context = deployment.context;
    this.#random = Prng.stream(this.#context.seed, 'pod', node);
    this.volume = this.emptyVolume();
  }

  get name(): string {
    return `${this.deployment.values.release}-${this.ordinal}.${this.deployment.namespace}`;
  }

  get endpoint(): Endpoint | null {
    return this.container?.served?.endpoint ?? null;
  }

  get member(): Member | null {
    return this.endpoint?.member ?? null;
  }

  get isReady(): boolean {
    return this.#probed?.member === this.member && this.#probed.isReady && !this.isTerminating;
  }

  /** The configuration of the next process. */
  get config(): ServerConfig {
    const { deployment, ordinal } = this;
    const values = this.values ?? deployment.values;
    const refuses = values.bootstrapOnce &&
      deployment.hasBootstrapped && { refuseEmptyCluster: true };
    return { ...podConfig(values, deployment.namespace, ordinal), ...refuses, ...this.overrides };
  }

  /** A client of the running server, with all rights. */
  get root(): SimClient | null {
    const { endpoint } = this;
    if (endpoint === null) return null;
    if (this.#root?.endpoint !== endpoint) {
      const credentials = { user: 'root', password: ROOT_PASSWORD };
      this.#root = { endpoint, client: new SimClient(this.#context.world, endpoint, credentials) };
    }
    return this.#root.client;
  }

  emptyVolume(): SimVolume {
    const options = { totalBytes: VOLUME_BYTES, syncUs: 1000 * this.#context.plan.syncMs };
    return new SimVolume(`volume-${this.node}`, new Prng(this.#random.u32()), options);
  }

  /** Ends the process at once. The kubelet starts another one. */
  kill(losesPower = false): void {
    this.deployment.beforeKill?.(this);
    this.container?.kill();
    this.container = null;
    if (losesPower) this.volume.powerLoss();
  }

  /** Stops the process gracefully, and deletes the pod. The StatefulSet may create it again, with its current values. */
  async delete(): Promise<void> {
    const { container } = this;
    this.isTerminating = true;
    container?.requestStop();
    if (container !== null) await Promise.race([container.ended, sleep(this.#context, GRACE_MS)]);
    if (this.container === container) this.kill();
    this.isTerminating = false;
    this.values = null;
  }

  /** Runs a command on the volumes of a held pod that has no process. Resolves to undefined if it is killed. */
  async exec<T>(command: (host: ServerHost) => Promise<T>): Promise<T | undefined> {
    const container = this.#newContainer();
    container.process.stir();
    try {
      return await Promise.race([container.ended.then(() => undefined), command(container.host)]);
    } finally {
      if (this.container === container) this.kill();
    }
  }

  /** Makes the current process crash at a later disk operation. */
  crashAt(operation: number): void {
    const { container } = this;
    container?.files.dieAt(operation, () => {
      if (this.container !== container) return;
      this.#context.log(this.name, `crashes at its disk operation ${operation}`);
      this.kill(this.#random.chance(0.5));
    });
  }

  /** One round of the kubelet. */
  supervise(): void {
    const { nowMs } = this.#context.world;
    if (this.values === null || this.isTerminating || this.holds > 0) return;
    if (this.container === null) {
      this.#startAtMs ??= nowMs + this.#random.between(RESTART_MS.min, RESTART_MS.max);
      if (nowMs >= this.#startAtMs) this.#start();
    } else if (this.member !== null && this.container.process.admits()) this.#probe(this.member);
    else if (nowMs - this.#liveAtMs > LIVENESS_MS) this.kill();
  }

  #newContainer(): Container {
    const container = new Container(
      this,
      Prng.stream(this.#context.seed, 'process', this.node, ++this.starts),
    );
    this.container = container;
    if (this.crashPoints.length > 0) this.crashAt(this.crashPoints.shift()!);
    return container;
  }

  #start(): void {
    const context = this.#context;
    const container = this.#newContainer();
    this.#startAtMs = null;
    this.loggedAdvice.clear();
    this.#liveAtMs = context.world.nowMs;
    container.process.stir();
    container
      .serve(this.config, this.#logger(container))
      .then(failure => this.container === container && this.#exited(failure))
      .catch(error => this.container === container && unexpected(context, this.node)(error));
  }

  #exited(failure: Error | null): void {
    if (failure instanceof KontikiError && ['INTERNAL', 'MACHINE_FAILED'].includes(failure.code))
      throw failure.cause ?? failure;
    this.#context.log(this.name, failure === null ? 'exits' : `exits: ${failure.message}`);
    this.failure = failure;
    this.failurePhase = this.container!.phase;
    this.kill();
  }

  #probe(member: Member): void {
    const { world } = this.#context;
    this.#liveAtMs = world.nowMs;
    if (this.#probed?.member !== member) this.#probed = { member, isReady: false, nextAtMs: 0 };
    const probed = this.#probed;
    if (world.nowMs < probed.nextAtMs) return;
    probed.nextAtMs = Number.POSITIVE_INFINITY;
    checks(member, READYZ, undefined, NO_QUERY).then(
      ({ status, body }) => {
        probed.isReady = status === 200;
        probed.nextAtMs = world.nowMs + PROBE_MS;
        this.readiness = body;
        if (this.isReady) this.failure = null;
      },
      () => Object.assign(probed, { isReady: false, nextAtMs: 0 }),
    );
  }

  #logger({ process }: Container): Logger {
    const { world, log } = this.#context;
    const at =
      (level: Level) =>
      (message: string, fields: Fields = {}): void => {
        if (process.isDead) return;
        const line = { timeMs: world.nowMs, level, message, fields };
        if (this.log.push(line) > LOG_LINES_MAX) this.log.shift();
        if (level === 'warn') this.deployment.warnings.push(line);
        log(this.name, `${level} ${message} ${JSON.stringify(fields)}`);
      };
    const advise: AdviceListener = advice => {
      if (!process.isDead) for (const one of advice) this.loggedAdvice.set(one.action, one);
    };
    return { advise, debug() {}, info: at('info'), warn: at('warn'), error: at('error') };
  }
}
