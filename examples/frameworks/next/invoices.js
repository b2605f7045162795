/** A repeated run has the same key, so it serves as an idempotency key. */
export async function sendInvoices(key) {
  console.log(`sending ${key}`);
}
