// The adapter of Kontiki as most services run it: joinCluster() with a store.

export async function open({ library, ...options }) {
  const { joinCluster } = await import(library);
  const secret = 'the secret of the benchmark, on loopback only';
  const node = await joinCluster({ name: 'bench', secret, handleSignals: false, ...options });
  node.schedules.handle('job', () => {});
  await node.ready;
  return {
    role: () => (node.isLeader ? 'leader' : 'follower'),
    store: data => node.schedules.upsert(data.id, { handler: 'job', data, at: data.due }),
  };
}
