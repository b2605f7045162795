// The ways in which the active node's processes end. Each fault starts the launchers again that it has ended.

import type { Launchers, Member, Start } from './launchers.ts';

export async function restart(member: Member, signal: NodeJS.Signals, start?: Start) {
  await member.stop(signal);
  member.start(start);
}

export const PROCESS_FAULTS = {
  'a killed launcher': active => restart(active, 'SIGKILL'),
  'a killed application': async active => process.kill(-active.group, 'SIGKILL'),
  'a stopped launcher': active => restart(active, 'SIGTERM'),
  async 'the death of all'(_, cluster) {
    await cluster.stopAll('SIGKILL');
    for (const member of cluster.members) member.start();
  },
} satisfies Record<string, (active: Member, cluster: Launchers) => Promise<unknown>>;
