// grpc.health.v1 for load balancers and Kubernetes: serving while this member is ready.

import { every, type Timer } from '../../../core/base/clock.ts';
import { type HealthCheckResponse, ServingStatus } from '../../api/health.ts';
import { decodeHealthCheckRequest, encodeHealthCheckResponse } from '../../api/health-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { StreamCall, UnaryCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import type { Member } from '../member/member.ts';

/** The interval at which the status is polled for watchers. */
const WATCH_INTERVAL_MS = 1000;

export class HealthService {
  readonly #member: Member;
  readonly #watchers = new Map<StreamCall, number>();
  #timer: Timer | null = null;

  constructor(member: Member) {
    this.#member = member;
  }

  check(call: UnaryCall, message: Uint8Array): void {
    const { service } = decodeHealthCheckRequest(message);
    // Only the server as a whole is registered.
    if (service !== '') return call.fail(Status.NOT_FOUND, 'unknown service');
    this.#member.replies.sendBare(call, encodeHealthCheckResponse, this.#response());
  }

  watch(call: StreamCall, message: Uint8Array): void {
    const { service } = decodeHealthCheckRequest(message);
    if (service !== '') {
      call.send(toBytes(encodeHealthCheckResponse, { status: ServingStatus.SERVICE_UNKNOWN }));
      return;
    }
    this.#sendStatus(call);
    call.onCancel = () => this.#forget(call);
    this.#timer ??= every(this.#member.host.background, WATCH_INTERVAL_MS, () =>
      this.#sendStatusToAll(),
    );
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#watchers.clear();
  }

  #response(): HealthCheckResponse {
    const { stopping, driver, callers } = this.#member;
    const serving = !stopping && driver.leader !== 0 && !callers.awaitsAuth;
    return { status: serving ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
  }

  #sendStatus(call: StreamCall): void {
    const response = this.#response();
    if (this.#watchers.get(call) === response.status) return;
    this.#watchers.set(call, response.status);
    call.send(toBytes(encodeHealthCheckResponse, response));
  }

  #sendStatusToAll(): void {
    for (const call of this.#watchers.keys()) this.#sendStatus(call);
  }

  #forget(call: StreamCall): void {
    this.#watchers.delete(call);
    if (this.#watchers.size === 0) this.close();
  }
}
