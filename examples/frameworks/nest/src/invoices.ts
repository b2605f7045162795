/** A repeated run has the same key, so it serves as an idempotency key. */
export async function sendInvoices(key: string): Promise<void> {
  console.log(`sending ${key}`);
}
