// Who makes a call, and the commands of the log that say so.

import type { ServerCall } from '../../grpc/calls.ts';
import { type CommandTag, encodeCommand } from '../../kv/command.ts';
import { encodeStamp, stampedCommand, UNSTAMPED } from './stamp.ts';

export class Callers {
  readonly #stamps: () => boolean;

  constructor(stamps: () => boolean) {
    this.#stamps = stamps;
  }

  command(call: ServerCall, tag: CommandTag, request: Uint8Array): Uint8Array {
    if (!this.#stamps()) return encodeCommand(tag, request);
    const stamp = { ...UNSTAMPED, user: call.connection.commonName, address: call.peer };
    return stampedCommand(encodeStamp(stamp), tag, request);
  }
}
