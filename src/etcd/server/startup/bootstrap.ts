// Determines the identity of a member that starts without data. A member added to a running cluster
// (--initial-cluster-state existing) is not given its id: it queries the running members and finds itself by peer URL.

import { withAdvice } from '../../../core/base/advice/advice.ts';
import { pause, waitAtMost } from '../../../core/base/clock.ts';
import type { Answer } from '../../../core/replica/peer-options.ts';
import {
  ConfigError,
  type InitialCluster,
  type InitialMember,
  initialCluster,
  peerAddress,
  type ServerConfig,
} from '../config/config.ts';
import { hexId } from '../config/identity.ts';
import type { ServerHost } from './host.ts';

/** The time to keep asking. The queried member may not have applied the addition yet, or may still be starting. */
const JOIN_TIMEOUT_MS = 10_000;
const RETRY_MS = 250;
/** An initial member whose machine is down delays the start of the others by this long. */
const PROBE_TIMEOUT_MS = 2000;

type Found = Extract<Answer, { problem: null }>;

/**
 * Determines the member's id and initial cluster from its flags and from the running members.
 * @param signal Ends the retries.
 */
export function findIdentity(
  host: ServerHost,
  config: ServerConfig,
  signal?: AbortSignal,
): Promise<InitialCluster> {
  // With --auto-members no operator adds the member, so it is not listed yet.
  return config.initialClusterState === 'existing' && !config.autoMembers
    ? findOwnMember(host, config, signal)
    : findInitialMembers(host, config);
}

/** Rejects with a ConfigError when no member of a cluster answers, or none knows of this one. */
async function findOwnMember(
  host: ServerHost,
  config: ServerConfig,
  signal?: AbortSignal,
): Promise<InitialCluster> {
  const { self, members } = initialCluster(config);
  const others = members.filter(member => member !== self).flatMap(addressesOf);
  if (others.length === 0) {
    throw new ConfigError(
      '--initial-cluster names no member but this one, so with --initial-cluster-state existing ' +
        'there is nobody to join',
    );
  }
  const { ask, close } = openQueryTransport(host, config);
  const endAt = host.clock.now() + JOIN_TIMEOUT_MS;
  try {
    for (;;) {
      const answers = await Promise.all(others.map(ask));
      const found = answers.filter(isInCluster);
      for (const answer of found) {
        const id = listedId(self, answer);
        if (id !== undefined) return clusterFromAnswer(id, answer, { self, members });
      }
      if (host.clock.now() >= endAt || signal?.aborted)
        throw joinError(self, found, { others, answers });
      await pause(host.clock, RETRY_MS);
    }
  } finally {
    await close();
  }
}

/**
 * The founders, for a member without data. The first release derived a cluster's id from its members, not from the
 * token, so a member of such a cluster that lost its disk has to take the id from the others. If the cluster runs and
 * lists another id at this member's peer URL, as after `member remove` and `member add`, the member takes that id.
 */
async function findInitialMembers(host: ServerHost, config: ServerConfig): Promise<InitialCluster> {
  const initial = initialCluster(config);
  const others = initial.members.filter(member => member !== initial.self).flatMap(addressesOf);
  // Ids of members are derived from the token: a cluster with another token has none of them.
  const isInitialMember = ({ id }: { id: number }) =>
    initial.members.some(member => member.id === id);
  const found = await askBriefly(host, config, others);
  const [newest] = found
    .filter(
      one =>
        config.initialClusterState === 'existing' ||
        one.clusterId === initial.clusterId ||
        one.introduction.members.some(isInitialMember),
    )
    .sort((a, b) => b.introduction.index - a.introduction.index);
  if (newest === undefined) return initial;
  const id = listedId(initial.self, newest) ?? initial.self.id;
  if (id !== initial.self.id) return clusterFromAnswer(id, newest, initial);
  return { ...initial, clusterId: newest.clusterId };
}

/** The id that the answering member lists at one of the peer URLs of `self`. */
function listedId(self: InitialMember, { introduction }: Found): number | undefined {
  const own = addressesOf(self);
  return introduction.members.find(({ address }) => own.includes(address))?.id;
}

async function askBriefly(
  host: ServerHost,
  config: ServerConfig,
  addresses: readonly string[],
): Promise<Found[]> {
  const { ask, close } = openQueryTransport(host, config);
  const answers: Answer[] = [];
  const all = Promise.all(addresses.map(async address => answers.push(await ask(address))));
  await waitAtMost(host.clock, PROBE_TIMEOUT_MS, all);
  await close();
  return answers.filter(isInCluster);
}

function openQueryTransport(host: ServerHost, config: ServerConfig) {
  const transport = host.peers.queryLinks(config.memberProof, config.peerAutoTls).create({
    clusterId: 0,
    nodeId: 0,
    address: '127.0.0.1:0',
    log() {},
  });
  const ask = (address: string) =>
    new Promise<Answer>(resolve => {
      transport.ask(address, resolve);
    });
  return { ask, close: () => transport.close() };
}

function isInCluster(answer: Answer): answer is Found {
  return answer.problem === null && answer.introduction.cluster !== 0;
}

function addressesOf({ peerUrls }: Pick<InitialMember, 'peerUrls'>): string[] {
  return peerUrls.map(peerAddress);
}

/** Builds the initial cluster from a running member's list, with the names from --initial-cluster. */
function clusterFromAnswer(
  id: number,
  { clusterId, introduction }: Found,
  initial: Pick<InitialCluster, 'self' | 'members'>,
): InitialCluster {
  const self = { ...initial.self, id };
  const members = introduction.members.map((known): InitialMember => {
    if (known.id === id) return self;
    const listed = initial.members.find(member => addressesOf(member).includes(known.address));
    const { name = hexId(known.id), peerUrls = [`http://${known.address}`] } = listed ?? {};
    return { id: known.id, name, peerUrls };
  });
  return { clusterId, self, members };
}

function joinError(
  { name, peerUrls }: InitialMember,
  found: readonly Found[],
  { others, answers }: { others: readonly string[]; answers: readonly Answer[] },
): ConfigError {
  if (found.length > 0) {
    const urls = peerUrls.join(',');
    return withAdvice(new ConfigError(`the cluster has no member with the peer URLs ${urls}`), {
      action: 'addMemberFirst',
      name,
      urls: peerUrls,
    });
  }
  const problems = answers.map(
    ({ problem }, i) => `${others[i]}: ${problem ?? 'it belongs to no cluster yet'}`,
  );
  return withAdvice(
    new ConfigError(`no member of the cluster to join answers (${problems.join('; ')})`),
    { action: 'startMembersToJoin' },
  );
}
