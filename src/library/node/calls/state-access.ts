// The application's access to a node's replicated state: linearizable reads of the state machine, and shared maps.

import { type CallOptions, call } from '../../../core/base/call.ts';
import { type Clock, contextOf } from '../../../core/base/clock.ts';
import { withWaitReason } from '../../../core/replica/members/membership.ts';
import type { NodeDriver, NodeReplica } from '../../../core/replica/replica.ts';
import type { Propose } from '../../../shared/coordination/host.ts';
import { logMap } from '../../../shared/coordination/maps/log-map.ts';
import { SharedMap } from '../../../shared/coordination/maps/shared-map.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import { withRemoteReads } from './remote-map.ts';
import { encodeMapValue } from './typed-driver.ts';

interface AccessParts<M extends AnyStateMachine> {
  readonly clock: Clock;
  readonly machine: TypedMachine<M>;
  readonly replica: NodeReplica;
  /** Holds a read back until the migrations that it needs are applied. */
  readonly migrator: {
    read<T>(read: (options: CallOptions) => Promise<T>, options: CallOptions): Promise<T>;
  } | null;
  readonly propose: Propose;
  hasEnded(): boolean;
}

export class StateAccess<M extends AnyStateMachine> {
  readonly #parts: AccessParts<M>;

  constructor(parts: AccessParts<M>) {
    this.#parts = parts;
  }

  /** Whether this is an instance that has no state yet. */
  lacksState(): boolean {
    const { replica } = this.#parts;
    return replica.kind === 'instance' && replica.guest.lacksState();
  }

  read<T>(query: (machine: M) => T, options: CallOptions = {}): Promise<T> {
    const { replica, migrator } = this.#parts;
    const read = (options: CallOptions) => this.readOn(replica.driver, query, options);
    return migrator === null ? read(options) : migrator.read(read, options);
  }

  async readOn<T>(
    reader: Pick<NodeDriver, 'read'>,
    query: (machine: M) => T,
    options: CallOptions,
  ): Promise<T> {
    const { clock, machine, replica } = this.#parts;
    const inContext = contextOf(clock);
    const answer = call<T>(options, 'not-applied', sink => {
      const ready = () => {
        try {
          sink.applied(
            inContext(() => query(machine.user)),
            0,
            0,
          );
        } catch (error) {
          sink.failed(error);
        }
      };
      reader.read({ ready, failed: error => sink.failed(error) }, options.timeoutMs);
    });
    return withWaitReason(replica.membership, answer);
  }

  map<T>(name: string): SharedMap<T> {
    const { clock, machine, replica, propose: write, hasEnded } = this.#parts;
    const propose: Propose = (command, options) =>
      withWaitReason(replica.membership, write(command, options));
    const host = { table: machine.maps, propose, clock };
    const read = <R>(query: () => R, options: CallOptions) => this.read(query, options);
    const isFetching = () => !hasEnded() && this.lacksState();
    const store = logMap({ ...host, encode: encodeMapValue, read, isFetching }, name);

    return new SharedMap<T>(
      replica.kind === 'client'
        ? withRemoteReads(store, { ...host, ...replica.client }, name)
        : store,
      name,
    );
  }
}
