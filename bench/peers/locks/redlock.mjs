// The adapter of Redlock. All callers share one connection to each server, so their votes never split.

import { Redis } from 'ioredis';
import Redlock from 'redlock';

const TTL_MS = 10_000;

export async function open({ servers, retryMs }) {
  const clients = servers.map(server => new Redis({ ...server, enableAutoPipelining: true }));
  await Promise.all(clients.map(client => client.ping()));
  const redlock = new Redlock(clients);
  const retries = { retryCount: -1, retryDelay: retryMs, retryJitter: retryMs / 2 };
  return { lock: name => redlock.acquire([name], TTL_MS, retries) };
}
