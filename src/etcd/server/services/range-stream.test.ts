// A burst of large lists: what it costs the member, in bytes.

import { expect, test } from 'vitest';
import { apply, put } from '../../../../test/support/kv-commands.ts';
import { decodeRangeStreamResponse, emptyRangeRequest } from '../../api/kv-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import type { Member } from '../member/member.ts';
import { Replies } from '../member/replies.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { RequestScheduler } from '../scheduling/request-scheduler.ts';
import { RangeStream } from './range-stream.ts';

const KEYS = 2000;
const VALUE = 'v'.repeat(2000);
const LISTS = 100;
/** Of a stream that its client does not read. */
const UNREAD_BYTES_MAX = 64 * 1024;
const CHUNK_BYTES_MAX = 1024 * 1024;

const bytes = (text: string) => new TextEncoder().encode(text);

/** Everything that is gathered for a client, or waits until it reads. */
class Reader {
  heldBytes = 0;
  unreadBytes = 0;
  keys = 0;
  hasEnded = false;
  onDrain: (() => void) | null = null;
  readonly ended = false;
  readonly metadata = new Map();
  readonly connection = {
    isHeldUp: false,
    holdUnsent: (held: number) => {
      this.heldBytes += held;
    },
  };

  send(message: Uint8Array): boolean {
    this.unreadBytes += message.length;
    this.keys += decodeRangeStreamResponse(message).rangeResponse!.kvs.length;
    return this.unreadBytes < UNREAD_BYTES_MAX;
  }

  end(): void {
    this.hasEnded = true;
  }

  read(): void {
    this.unreadBytes = 0;
    this.onDrain?.();
  }
}

test('a hundred lists that nobody reads take one chunk each, and are complete for those who read', async () => {
  const kv = new KvMachine(new MemoryBackend());
  for (let i = 0; i < KEYS; i++) apply(kv, put(`k${String(i).padStart(5, '0')}`, VALUE));
  const work = new RequestScheduler(systemMemberHost.workClock);
  const replies = new Replies({ cluster: () => 1, memberId: 2 }, () => 3);
  const member = {
    host: systemMemberHost,
    kv,
    work,
    replies,
    callers: { reauthorize: () => null },
  } as unknown as Member;
  const settled = async () => {
    while (work.waiting > 0) await new Promise(resolve => setImmediate(resolve));
  };
  const readers = Array.from({ length: LISTS }, () => new Reader());
  for (const reader of readers) {
    const request = { ...emptyRangeRequest(), key: bytes('k'), rangeEnd: bytes('l') };
    new RangeStream(member, reader as unknown as StreamCall, request).readNextChunk();
  }
  await settled();
  for (const { heldBytes, unreadBytes, keys } of readers) {
    expect(heldBytes).toBe(0);
    expect(unreadBytes).toBeLessThan(CHUNK_BYTES_MAX);
    expect(keys).toBeLessThan(KEYS / 4);
  }
  const [first, second] = readers as [Reader, Reader];
  while (!first.hasEnded) {
    first.read();
    await settled();
  }
  expect(first.keys).toBe(KEYS);
  expect(second.keys).toBeLessThan(KEYS / 4);
});
