// The driver as callers of a typed machine need it: its results are replies (reply.ts), read here for
// the waiting caller. A refusal by apply() becomes an error of the caller's.

import { call } from '../../base/call.ts';
import { KontikiError, messageOf } from '../../base/errors.ts';
import { type Codec, packedJsonOf } from '../../base/json-codec.ts';
import type { Give, TimeTeller } from '../../duties/host.ts';
import type { LogIndex, SessionId, Term } from '../../raft/types.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import type { ProposalSink } from '../../replica/driver/driver-types.ts';
import { NOBODY } from '../../replica/driver/driver-types.ts';
import { noteData } from '../machine/notes.ts';
import { readReply } from '../machine/reply.ts';
import { jsonCodec } from '../machine/state-machine.ts';
import type { SessionTarget } from './session-client.ts';

type CommandTaker = Pick<Driver, 'propose' | 'proposeInSession' | 'openSession' | 'closeSession'>;

export class TypedDriver implements SessionTarget {
  readonly #driver: CommandTaker;
  readonly #result: Codec<unknown>;

  constructor(driver: CommandTaker, result: Codec<unknown>) {
    this.#driver = driver;
    this.#result = result;
  }

  propose(data: Uint8Array, sink: ProposalSink, timeoutMs?: number): void {
    this.#driver.propose(data, new ReplySink(sink, this.#result), timeoutMs);
  }

  proposeInSession(id: SessionId, sequence: number, data: Uint8Array, sink: ProposalSink): void {
    this.#driver.proposeInSession(id, sequence, data, new ReplySink(sink, this.#result));
  }

  openSession(sink: ProposalSink): void {
    this.#driver.openSession(sink);
  }

  closeSession(id: SessionId, sink: ProposalSink): void {
    this.#driver.closeSession(id, sink);
  }
}

export function giveTo(driver: TypedDriver): Give {
  return (order, options) => {
    const data = noteData(order);
    return call(options, 'unknown', sink => driver.propose(data, sink, options.timeoutMs));
  };
}

export type Leading = Pick<Driver, 'isLeader' | 'term' | 'propose'>;

export function timeTeller(driver: Leading): TimeTeller {
  return {
    get isLeader() {
      return driver.isLeader;
    },
    get term() {
      return driver.term;
    },
    tell: order => driver.propose(noteData(order), NOBODY),
  };
}

class ReplySink implements ProposalSink {
  readonly #sink: ProposalSink;
  readonly #codec: Codec<unknown>;

  constructor(sink: ProposalSink, codec: Codec<unknown>) {
    this.#sink = sink;
    this.#codec = codec;
  }

  applied(reply: unknown, index: LogIndex, term: Term): void {
    let result: unknown;
    try {
      result = readReply(reply as Uint8Array, this.#codec);
    } catch (error) {
      return this.#sink.failed(unread(error));
    }
    this.#sink.applied(result, index, term);
  }

  failed(error: KontikiError): void {
    this.#sink.failed(error);
  }
}

function unread(error: unknown): KontikiError {
  if (error instanceof KontikiError) return error;
  const text = `the command was applied, but its result can't be decoded: ${messageOf(error)}.`;
  return new KontikiError('INVALID_RESULT', 'unknown', text, { cause: error });
}

/** Throws INVALID_COMMAND: what can't be read again must not get into the log, where all would stop. */
export function encodeCommand(command: unknown, codec: Codec<unknown>): Uint8Array {
  try {
    if (codec === jsonCodec) return packedJsonOf(command);
    const data = codec.encode(command);
    codec.decode(data);
    return data;
  } catch (error) {
    const text = `the command can't be encoded: ${messageOf(error)}.`;
    throw new KontikiError('INVALID_COMMAND', 'not-applied', text, { cause: error });
  }
}
