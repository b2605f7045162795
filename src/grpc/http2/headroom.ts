// A large message is received behind one free byte, so that its handler can tag it without a copy.

/** Below this a copy costs less than the entry in a WeakSet. */
const MESSAGE_BYTES_MIN = 16 * 1024;
const roomy = new WeakSet<Uint8Array>();

export function newMessage(length: number): Uint8Array {
  if (length < MESSAGE_BYTES_MIN) return new Uint8Array(length);
  const message = new Uint8Array(1 + length).subarray(1);
  roomy.add(message);
  return message;
}

/** The tag and the message, in the message's memory. Null when there is no free byte, or it is taken. */
export function taggedInPlace(tag: number, message: Uint8Array): Uint8Array | null {
  if (message.length < MESSAGE_BYTES_MIN || !roomy.delete(message)) return null;
  const tagged = new Uint8Array(message.buffer);
  tagged[0] = tag;
  return tagged;
}
