// The adapter of Kontiki: a node with a disk if it gets a directory, and an instance otherwise.

const UPSERTS_MAX = 1000;

export async function open({ library, directory, ...options }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const node = await createNode({
    ...options,
    ...(directory && { storage: fileStorage(directory) }),
    transport: tcpTransport(),
  });
  await node.ready;
  return {
    role() {
      if (node.isLeader) return 'leader';
      return node.instances.some(({ id, isGuest }) => id === node.id && isGuest)
        ? 'guest'
        : 'follower';
    },
    lock: name => node.lock(name),
    work: run => void node.schedules.handle('job', ({ data }) => run(data)),
    async add(jobs) {
      const upsert = data => node.schedules.upsert(data.id, { handler: 'job', data, at: data.due });
      for (let i = 0; i < jobs.length; i += UPSERTS_MAX)
        await Promise.all(jobs.slice(i, i + UPSERTS_MAX).map(upsert));
    },
  };
}
