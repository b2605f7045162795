// The handler of the job benchmark. An adapter has `add(jobs)` and `work(run)`; a job's data is `{ id, due, hangs }`.

export function jobLoads({ work }) {
  const starts = [];
  async function run({ id, hangs }) {
    starts.push({ id, at: Date.now() });
    if (hangs) await new Promise(() => {});
  }
  return { startWork: () => work(run), takeStarts: () => starts.splice(0) };
}
