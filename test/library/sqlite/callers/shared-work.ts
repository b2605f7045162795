// Tools through which requests share work. Like their counterparts on npm, they run it in another request's async context.

/** Starts the next job directly when one ends. */
export function workQueue(concurrency: number): <T>(job: () => Promise<T>) => Promise<T> {
  const waiting: (() => Promise<void>)[] = [];
  let running = 0;
  const work = async () => {
    running += 1;
    while (waiting.length > 0) await waiting.shift()!();
    running -= 1;
  };
  return job =>
    new Promise((resolve, reject) => {
      waiting.push(() => job().then(resolve, reject));
      if (running < concurrency) void work();
    });
}

/** Answers all calls that arrive during `collect` with one load. */
export function loader<T>(collect: () => Promise<void>, load: () => Promise<T>): () => Promise<T> {
  let next: Promise<T> | null = null;
  return () =>
    (next ??= collect().then(() => {
      next = null;
      return load();
    }));
}

/** A lock of another system, whose grant arrives as a message. */
export function outsideLock(
  message: () => Promise<void>,
): (work: () => Promise<void>) => Promise<void> {
  let last = Promise.resolve();
  return work => {
    const ended = last.then(message).then(work);
    last = ended.catch(() => {});
    return ended;
  };
}
