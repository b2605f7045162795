// The adapter of BullMQ: delayed jobs in one queue.

import { Queue, Worker } from 'bullmq';

export function open({ connection, workerOptions }) {
  const queue = new Queue('jobs', { connection });
  return {
    async work(run) {
      await new Worker('jobs', ({ data }) => run(data), {
        connection,
        ...workerOptions,
      }).waitUntilReady();
    },
    async add(jobs) {
      const timestamp = Date.now();
      const optsOf = ({ due }) => ({ timestamp, delay: Math.max(0, due - timestamp) });
      await queue.addBulk(jobs.map(data => ({ name: 'job', data, opts: optsOf(data) })));
    },
  };
}
