// The checksum of a reply from cluster format 9 on. Like a scan of the state, it ignores the order of fields, maps and
// sets.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { firstReply, readReply, tookEffect, withoutWording } from '../formats/reply.ts';
import { hashOfData } from './object-scanner.ts';

/** In JSON, each of the three begins with this character. */
const BRACE = '{'.charCodeAt(0);

export class ResultHasher {
  readonly #isJson: boolean;
  /** An instance asks twice for each reply. */
  #reply: Uint8Array | null = null;
  #hash = 0;

  constructor(isJson: boolean) {
    this.#isJson = isJson;
  }

  hashOf(reply: Uint8Array): number {
    if (reply !== this.#reply) this.#hash = this.#compute(withoutWording(reply));
    this.#reply = reply;
    return this.#hash;
  }

  #compute(reply: Uint8Array): number {
    if (!this.#isJson || !reply.includes(BRACE) || !tookEffect(firstReply(reply)))
      return crc32c(reply);
    return hashOfData(readReply(reply, jsonCodec)) >>> 0;
  }
}
