// A process of the application under test. It loads one system's adapter, and runs the tasks that its parent names.
// A task that fails ends the process.

import { jobLoads } from './jobs/loads.mjs';
import { lockLoads } from './locks/loads.mjs';

const tasks = {
  async open(module, options) {
    const system = await (await import(module)).open(options);
    Object.assign(tasks, system, lockLoads(system), jobLoads(system));
  },
};

process.on('message', async ({ id, task, args }) =>
  process.send({ id, value: await tasks[task](...args) }),
);
// Node writes the file of --cpu-prof only at a regular exit.
process.on('SIGINT', () => process.exit(0));
