// Kontiki's key/value service as the service under test.

import type { Process } from '../../src/verify/sim/time/process.ts';
import type { ClientLink } from '../cluster/client-link.ts';
import { type Perform, ServiceLab } from '../cluster/service-lab.ts';
import { Kontiki } from './kontiki.ts';
import { KvClient } from './kv-client.ts';
import { KvMachine } from './kv-machine.ts';
import type { KontikiServer, KontikiSettings } from './server.ts';

export class KontikiServiceLab extends ServiceLab<KontikiServer> {
  constructor(settings: KontikiSettings) {
    const limits = { requestTimeoutMs: 1000, ...settings.limits };
    // A new leader serves reads only after it has committed an entry of its own term.
    const all = { noop: true, ...settings, limits };
    super(all, new Kontiki(all, process => new KvMachine(process)));
  }

  /** Counts only the replicated state, which is the values and the sessions. */
  memoryOf(id: number): ReadonlyMap<string, number> {
    return new Map([['snapshot', this.server(id).snapshotBytes]]);
  }

  /** Kontiki's requests time out by the clock of its Raft, which must go on. */
  holdTimeouts(): () => void {
    return () => {};
  }

  protected createClient(process: Process, link: ClientLink): Perform {
    const client = new KvClient(this, process, link);
    return ({ input }) =>
      input.kind === 'get'
        ? client.get(input.key)
        : client.write([input.kind, input.key, input.value]);
  }
}
