// Executes the calls of clients on a member. A guest checks the lease itself. A client does not know the lease, so its
// calls pass this member's gate.

import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { LeaseGate } from '../calls/lease-gate.ts';
import { type Caller, perform } from '../calls/requests.ts';
import type { GuestServer } from '../guests/guest-server.ts';
import type { Call, LockTerms } from '../guests/messages.ts';
import type { KeptState } from '../state/kept-state.ts';
import { MapReader } from './map-reader.ts';
import { mapTooLargeError } from './texts.ts';

export interface ClientLease {
  readonly gate: LeaseGate;
  readonly mayAcknowledge: boolean;
  readonly lockTerms: LockTerms | undefined;
  /** Also has the TTL recorded in the lease. */
  lockDelay(ttlMs: number): unknown;
}

interface ClientServerParts {
  /** Unique to this replica. */
  readonly name: string;
  readonly driver: Caller;
  readonly state: KeptState;
  readonly lease: ClientLease | null;
  readonly replies: Pick<GuestServer, 'answer' | 'refuse'>;
}

export class ClientServer {
  readonly #parts: ClientServerParts;
  readonly #caller: Caller;
  readonly #maps: MapReader;

  constructor(parts: ClientServerParts) {
    const { lease, driver, state, name } = parts;
    this.#parts = parts;
    this.#caller = lease?.gate.before(() => driver) ?? driver;
    this.#maps = new MapReader(state.maps, name);
  }

  call(client: NodeId, { id, request, timeoutMs }: Call, data: Uint8Array): void {
    const { lease, replies } = this.#parts;
    const { query, lockTtlMs } = request.do === 'read' ? request : {};
    if (lockTtlMs !== undefined) lease?.lockDelay(lockTtlMs);
    const sink: ProposalSink = {
      applied: (result, index, term) => {
        const entries = query && this.#maps.read(query);
        if (entries === null) return sink.failed(mapTooLargeError());
        const lockTerms = lease?.lockTerms;
        replies.answer(
          client,
          { id, index, term, ...(lockTerms && { lockTerms }) },
          entries ?? result,
        );
      },
      failed: error => replies.refuse(client, id, error),
    };
    perform(this.#caller, { request, data, sink, timeoutMs });
  }

  /** Frees the memory that was kept for clients. */
  release(): void {
    this.#maps.release();
  }
}
