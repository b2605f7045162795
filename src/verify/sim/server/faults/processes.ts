// Faults of processes, clocks and the network.

import { calls } from '../../../../etcd/client/rpc/calls.ts';
import { EMPTY } from '../../../../etcd/kv/bytes.ts';
import { put } from '../../../../etcd/server/services/log-requests.ts';
import type { Prng } from '../../time/prng.ts';
import { keyAt, USERS } from '../clients/operations/keys.ts';
import { sleep } from '../context.ts';
import type { Pod } from '../platform/pod.ts';
import { type Faults, lasting, namesOf, onePod, somePods } from './fault.ts';

const HOUR_MS = 3_600_000;

export const PROCESS_FAULTS: Faults = {
  async crash(strike) {
    const pods = strike.random.chance(0.6) ? [onePod(strike)] : somePods(strike, 0.5);
    const losesPower = strike.random.chance(0.5);
    strike.record(`${namesOf(pods)}: ${losesPower ? 'power loss' : 'killed'}`);
    const { network, plan } = strike.platform.context;
    strike.episode.isGone = !losesPower && plan.crashHints === true;
    for (const pod of pods) {
      const process = pod.container?.process;
      pod.kill(losesPower);
      if (process !== undefined) network.killed(process, losesPower);
      pod.holds += 1;
    }
    await lasting(strike, 0, strike.random.pick([1, 15_000]));
    for (const pod of pods) pod.holds -= 1;
  },

  /** The next processes are those that repair, restore or recover, if other faults call for that. */
  crashAtOperation(strike) {
    const { random } = strike;
    const pods = somePods(strike, 0.6);
    strike.record(`${namesOf(pods)} will crash at a disk operation`);
    if (strike.episode.victim) return strike.episode.victim.crashAt(random.between(1, 40));
    for (const pod of pods) {
      if (random.chance(0.3)) pod.crashAt(random.between(1, 40));
      else if (random.chance(0.4)) crashInLargeTxn(pod, random);
      for (let left = random.between(1, 3); left > pod.crashPoints.length;)
        pod.crashPoints.push(random.between(1, random.pick([30, 120])));
    }
  },

  async close(strike) {
    const pods = somePods(strike, 0.3);
    strike.record(`${namesOf(pods)}: deleted gracefully`);
    await Promise.all(pods.map(pod => pod.delete()));
  },

  async pause(strike) {
    const { platform, random } = strike;
    const { world } = platform.context;
    const { container, name } = onePod(strike);
    if (container === null) return;
    const ms = random.between(200, 20_000);
    strike.record(`${name} is paused for ${ms} ms`);
    world.pause(container.process, world.now + 1000 * ms);
    await platform.outage('network', sleep(platform.context, ms));
  },

  async partition(strike) {
    const { platform, random } = strike;
    const { network } = platform.context;
    const side = random.chance(0.6) ? [onePod(strike)] : somePods(strike, 0);
    const others = platform.main.slots.filter(pod => !side.includes(pod));
    const out = side.flatMap(a => others.map(b => [a.node, b.node] as const));
    const back = out.map(([a, b]) => [b, a] as const);
    const links = random.chance(0.8) ? [...out, ...back] : random.pick([out, back]);
    strike.record(
      `${namesOf(side)}: cut off${links.length > out.length ? '' : ' in one direction'}`,
    );
    strike.episode.isDeaf = links === back;
    for (const link of links) network.cut(...link);
    await platform.outage('network', lasting(strike, 500, 20_000));
    for (const link of links) network.heal(...link);
  },

  reset(strike) {
    const { main, context } = strike.platform;
    const pod = onePod(strike);
    strike.record(`the connections of ${pod.name} are reset`);
    for (const other of main.pods) context.network.reset(pod.node, other.node);
  },

  async transfer(strike) {
    const { member, name } = strike.random.pick(strike.platform.main.pods);
    const client = strike.platform.main.leader?.root;
    if (!client || member === null) return;
    strike.record(`leadership is moved to ${name}`);
    await client.call(calls.moveLeader, { targetId: member.members.shownId(member.id) });
  },

  async clockAhead(strike) {
    const pods = somePods(strike, 0.5);
    const hours = strike.random.pick([1, 48, 10 * 365 * 24]);
    strike.record(`${namesOf(pods)}: the clock is ${hours} hours ahead`);
    for (const pod of pods) pod.clockOffsetMs = hours * HOUR_MS;
    await lasting(strike, 2000, 15_000);
    for (const pod of pods) pod.clockOffsetMs = 0;
  },
};

/** The database writes such a transaction in parts, which the next start has to undo. */
function crashInLargeTxn(pod: Pod, random: Prng): void {
  const owner = random.pick(USERS);
  const success = Array.from({ length: 100 }, (_, i) => put(keyAt(owner, i), EMPTY, 0n));
  void pod.root?.txn({ success });
  pod.crashAt(random.between(3, 12));
}
