// Estimates the encoded size of a message without encoding it, to bound queues. The estimate errs on the high side.

import type { Message } from '../engine/raft/messages.ts';
import { ENTRY_OVERHEAD_BYTES } from '../engine/wire/entry.ts';

const MESSAGE_OVERHEAD_BYTES = 96;

export function messageBytes(message: Message): number {
  let bytes = MESSAGE_OVERHEAD_BYTES;
  switch (message.kind) {
    case 'append': {
      const { entries } = message;
      for (let i = 0; i < entries.length; i++) {
        bytes += entries[i]!.data.length + ENTRY_OVERHEAD_BYTES;
      }
      return bytes;
    }
    case 'forward': {
      const { proposals } = message;
      for (let i = 0; i < proposals.length; i++) {
        bytes += proposals[i]!.data.length + ENTRY_OVERHEAD_BYTES;
      }
      return bytes;
    }
    case 'snapshot':
    case 'forwardChange':
      return bytes + message.data.length;
    default:
      return bytes;
  }
}
