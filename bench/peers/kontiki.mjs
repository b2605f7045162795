// The adapter of Kontiki: a node with a disk if it gets a directory, joinCluster() if it gets a store, and an instance
// otherwise.

const UPSERTS_MAX = 1000;

const SECRET = 'the secret of the benchmark, on loopback only';

async function openNode({ library, directory, ...options }) {
  const { createNode, fileStorage, joinCluster, tcpTransport } = await import(library);
  if (options.store)
    return joinCluster({ name: 'bench', secret: SECRET, handleSignals: false, ...options });
  // The benchmarks also run earlier releases, which lack the option.
  process.env.KONTIKI_IN_MEMORY = 'true';
  return createNode({
    ...options,
    ...(directory && { storage: fileStorage(directory) }),
    transport: tcpTransport(),
  });
}

export async function open(options) {
  const node = await openNode(options);
  await node.ready;
  const store = data => node.schedules.upsert(data.id, { handler: 'job', data, at: data.due });
  return {
    role() {
      return node.isLeader ? 'leader' : 'follower';
    },
    lock: name => node.lock(name),
    work: run => void node.schedules.handle('job', ({ data }) => run(data)),
    store,
    async add(jobs) {
      for (let i = 0; i < jobs.length; i += UPSERTS_MAX)
        await Promise.all(jobs.slice(i, i + UPSERTS_MAX).map(store));
    },
  };
}
