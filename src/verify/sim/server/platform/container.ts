// One process in a pod: `kontiki serve`, or a command of the operator. Only the sockets differ from a real server.

import { pause } from '../../../../core/base/clock.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import type { Phase } from '../../../../etcd/server/advice/failure-advice.ts';
import { ConfigError, type ServerConfig } from '../../../../etcd/server/config/config.ts';
import type { Logger } from '../../../../etcd/server/config/logger.ts';
import {
  type ClientPorts,
  type Served,
  startServer,
} from '../../../../etcd/server/runtime/running-server.ts';
import { serveUntilEnd } from '../../../../etcd/server/runtime/serve-loop.ts';
import type { ServerHost } from '../../../../etcd/server/startup/host.ts';
import type { Endpoint } from '../../host/calls/connection.ts';
import { SimFiles } from '../../host/files/files.ts';
import { SimVolume } from '../../host/files/volume.ts';
import { simServerHost } from '../../host/server-host.ts';
import type { Prng } from '../../time/prng.ts';
import { Process } from '../../time/process.ts';
import type { Pod } from './pod.ts';
import { BACKUP_MOUNT, DATA_MOUNT, PASSWORD_FILE, ROOT_PASSWORD } from './values.ts';

const DRAIN_MS = 50;

export class Container {
  readonly process: Process;
  readonly files: SimFiles;
  readonly host: ServerHost;
  readonly startedAtMs: number;
  readonly hasBackupVolume: boolean;
  /** Null while the server starts, or waits to be repaired or added again. */
  served: (Served & { readonly endpoint: Endpoint }) | null = null;
  /** The phase in which serve() has ended. */
  phase: Phase = 'run';
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  /** Sends SIGTERM. */
  requestStop: () => void = () => {};
  readonly #pod: Pod;
  #onEnd: () => void = () => {};

  constructor(pod: Pod, random: Prng) {
    const { context, backups, namespace } = pod.deployment;
    const { world, plan, network } = context;
    this.#pod = pod;
    this.startedAtMs = world.nowMs;
    this.ended = new Promise(resolve => (this.#onEnd = resolve));
    this.process = new Process(world, pod.node, Math.max(1, plan.turnUs));
    // Nothing counts the server's promises, so the world looks for them after each event.
    this.process.requests = 1;
    const image = new SimVolume('image', random, { totalBytes: 1024 ** 3, syncUs: 1 });
    image.files.writeFileSync(PASSWORD_FILE, random.pick([ROOT_PASSWORD, `${ROOT_PASSWORD}\r\n`]));
    this.hasBackupVolume = backups.unmounts === 0;
    const shared = this.hasBackupVolume && { [BACKUP_MOUNT]: backups.volume };
    this.files = new SimFiles(this.process, { '/': image, [DATA_MOUNT]: pod.volume, ...shared });
    this.host = simServerHost({
      process: this.process,
      files: this.files,
      network,
      plan,
      random,
      clockOffsetMs: () => pod.clockOffsetMs,
      onVerified: path => backups.verified(path, namespace),
      isCommandFlaky: () => backups.isCommandFlaky,
    });
  }

  kill(): void {
    this.process.die();
    this.#disconnect();
    this.#onEnd();
  }

  /** Resolves to the error with which the server exits, or to null after a requested stop. */
  serve(config: ServerConfig, logger: Logger): Promise<Error | null> {
    const { host, process } = this;
    const frontend = () => ({
      clock: host.clock,
      listen: async (served: Served) => this.#listen(served),
    });
    return serveUntilEnd({
      autoMembers: config.autoMembers,
      stopRequested: new Promise<void>(
        resolve => (this.requestStop = () => process.enter(resolve)),
      ),
      start: options => startServer({ host, config, logger, frontend }, options),
      onReady() {},
    }).catch(error => {
      this.phase = 'start';
      if (error instanceof KontikiError || error instanceof ConfigError) return error;
      throw error;
    });
  }

  #listen(served: Served): ClientPorts {
    const { deployment, name } = this.#pod;
    const { member, services } = served;
    const endpoint: Endpoint = {
      name,
      deployment: deployment.namespace,
      process: this.process,
      member,
      handlers: services.handlers,
      isOpen: true,
    };
    if (!this.process.isDead) {
      this.served = { ...served, endpoint };
      deployment.onOpened(endpoint);
    }
    return {
      urls: member.config.listenClientUrls,
      async stopListening() {},
      drain: () => pause(this.host.clock, DRAIN_MS),
      disconnect: () => this.#disconnect(),
    };
  }

  #disconnect(): void {
    if (this.served !== null) this.served.endpoint.isOpen = false;
    this.served = null;
  }
}
