// The loads of the job benchmarks. An adapter has `add(jobs)`, `store(job)` and `work(run)`; a job's data is `{ id, due, hangs }`.

const DAY_MS = 86_400_000;

export function jobLoads({ work, store }) {
  const starts = [];
  let stored = 0;

  async function run({ id, hangs }) {
    starts.push({ id, at: Date.now() });
    if (hangs) await new Promise(() => {});
  }

  /** Each caller stores one job after another. All are due a day later. */
  async function storeJobs({ callers, jobs }) {
    const latencies = [];
    const last = stored + jobs;
    const began = performance.now();
    async function caller() {
      while (stored < last) {
        const sent = performance.now();
        await store({ id: `job-${stored++}`, due: Date.now() + DAY_MS });
        latencies.push(performance.now() - sent);
      }
    }
    await Promise.all(Array.from({ length: callers }, caller));
    const rate = (1000 * jobs) / (performance.now() - began);
    latencies.sort((a, b) => a - b);
    return { rate, median: latencies[jobs >> 1], p99: latencies[Math.floor(0.99 * jobs)] };
  }

  return { startWork: () => work(run), takeStarts: () => starts.splice(0), storeJobs };
}
