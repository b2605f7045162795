// Allocates large messages with one spare byte in front, so that a handler can prepend a tag without copying.

/** Below this a copy costs less than the entry in a WeakSet. */
const MESSAGE_BYTES_MIN = 16 * 1024;
const withHeadroom = new WeakSet<Uint8Array>();

export function newMessage(length: number): Uint8Array {
  if (length < MESSAGE_BYTES_MIN) return new Uint8Array(length);
  const message = new Uint8Array(1 + length).subarray(1);
  withHeadroom.add(message);
  return message;
}

/** Prepends the tag in the message's own memory. Returns null if there is no spare byte, or it was already used. */
export function taggedInPlace(tag: number, message: Uint8Array): Uint8Array | null {
  if (message.length < MESSAGE_BYTES_MIN || !withHeadroom.delete(message)) return null;
  const tagged = new Uint8Array(message.buffer);
  tagged[0] = tag;
  return tagged;
}
