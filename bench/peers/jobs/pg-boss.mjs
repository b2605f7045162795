// The adapter of pg-boss: deferred jobs in one queue.

import { PgBoss } from 'pg-boss';

export async function open({ connection, workerOptions }) {
  const boss = new PgBoss(connection);
  await boss.start();
  await boss.createQueue('jobs');
  return {
    work: run =>
      boss.work('jobs', workerOptions, jobs =>
        Promise.all(jobs.map(({ data }) => run(data))).then(() => {}),
      ),
    store: data => boss.send('jobs', data, { startAfter: new Date(data.due) }),
    add: jobs =>
      boss.insert(
        'jobs',
        jobs.map(data => ({ data, startAfter: new Date(data.due).toISOString() })),
      ),
  };
}
