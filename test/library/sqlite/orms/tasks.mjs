// A replica of a project. It imports the ORM's calls, which migrates, and runs the tasks that the test names.

import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const load = name => import(pathToFileURL(name));
const orm = await load(process.argv[2]);
const { node } = await load('cluster.js');
const seen = { acknowledged: [], errors: [] };
let isServing = true;
let callers = [];

/** Each title begins with the number of posts before it, so transactions that overlap give a number twice. */
async function request(isUndone) {
  const undone = new Error('undone');
  try {
    const title = await orm.transaction(async tx => {
      const title = `${await orm.countPosts(tx)} ${isUndone ? 'undone' : crypto.randomUUID()}`;
      await orm.addPost(tx, title);
      await pause(1);
      if (isUndone) throw undone;
      return title;
    });
    seen.acknowledged.push(title);
  } catch (error) {
    if (error !== undone) seen.errors.push(String(error));
  }
}

const tasks = {
  ...orm,
  isLeader: () => node.isLeader,
  seen: () => seen,
  forgetTransaction: () =>
    orm
      .transaction(async () => {
        await orm.countPosts(orm.outer);
        await orm.addPost(orm.outer, 'undone');
      })
      .catch(String),
  serve() {
    callers = Array.from({ length: 5 }, async (_, first) => {
      for (let i = first; isServing; i++) await request(i % 3 === 0);
    });
  },
  async finish() {
    isServing = false;
    await Promise.all(callers);
    return seen;
  },
  async runMain() {
    const lines = [];
    console.log = line => lines.push(line);
    await load('main.js');
    return lines;
  },
};

process.on('message', async ({ id, task, args }) =>
  process.send({ id, value: await tasks[task](...args) }),
);
