// Collects the status of a cluster: fetches the member list from the endpoints, then each member's status. Every
// request has a timeout.

import type { Member } from '../../etcd/api/cluster.ts';
import type { StatusResponse } from '../../etcd/api/maintenance.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import { addressOf } from '../../etcd/client/rpc/endpoints.ts';
import { innerId } from '../../etcd/server/config/identity.ts';
import { connect } from '../terminal/connect.ts';
import { describeConnectionError } from '../terminal/failure.ts';
import type { Session } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';

export interface MemberView {
  readonly id: bigint;
  /** The member's name, or its hexadecimal id if it has no name yet. */
  readonly name: string;
  readonly isLearner: boolean;
  /** The host:port that was queried, or null if the member advertises no usable client URL. */
  readonly address: string | null;
  readonly status: StatusResponse | null;
  readonly roundTripMs: number;
  /** The reason why `status` is null. */
  readonly problem: string | null;
}

export interface ClusterView {
  readonly clusterId: bigint;
  /** The host:port of the server that supplied the member list. */
  readonly seenBy: string;
  readonly members: readonly MemberView[];
  /** The endpoints that belong to another cluster than `seenBy`. */
  readonly otherClusters?: readonly { readonly endpoint: string; readonly clusterId: bigint }[];
}

/** The result when no endpoint returned the member list, with each endpoint's error. */
export interface UnreachableCluster {
  readonly asked: readonly EndpointFailure[];
}

interface EndpointFailure {
  readonly endpoint: string;
  readonly problem: string;
  /** The server runs, and holds calls back until it has caught up. */
  readonly isBehind?: boolean;
}

interface MemberListing {
  readonly endpoint: string;
  readonly members: readonly Member[];
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

type ConnectionSettings = Pick<Session, 'client' | 'timeoutMs' | 'tls' | 'auth'>;

const MEMBERS_MAX = 100;
const REQUEST_TIMEOUT_MS = 1000;

export async function viewCluster(
  session: ConnectionSettings,
): Promise<ClusterView | UnreachableCluster> {
  const view = await viewAs(session);
  if (!('asked' in view) || !session.auth) return view;
  // A member that has not caught up can't authenticate users, but reports its progress to anonymous clients.
  const anonymous = await viewAs({ ...session, auth: undefined });
  return 'asked' in anonymous && !anonymous.asked.some(({ isBehind }) => isBehind)
    ? view
    : anonymous;
}

async function viewAs(session: ConnectionSettings): Promise<ClusterView | UnreachableCluster> {
  // Verifying a password alone may take a healthy member longer than the usual timeout.
  const waitMs = session.auth ? session.timeoutMs : Math.min(REQUEST_TIMEOUT_MS, session.timeoutMs);
  // A server that hangs must not use up the time of the others, so each has a client of its own.
  const answers = await Promise.all(
    session.client.endpoints.map(endpoint => fetchMembers(session, endpoint, waitMs)),
  );
  const listings = answers.filter((answer): answer is MemberListing => 'members' in answer);
  const [first] = listings;
  if (first === undefined) {
    return { asked: answers.filter((answer): answer is EndpointFailure => 'problem' in answer) };
  }
  const { members, clusterId, endpoint: seenBy } = first;
  // Compare internal ids, as for members.
  const isOwn = (listing: MemberListing) => innerId(listing.clusterId) === innerId(clusterId);
  const otherClusters = listings.filter(listing => !isOwn(listing));
  const known = new Map(
    listings.filter(isOwn).map(({ memberId, endpoint }) => [memberId, endpoint]),
  );
  const views = await Promise.all(
    members
      .slice(0, MEMBERS_MAX)
      .map(member => fetchStatus(session, member, known.get(member.id), waitMs)),
  );
  views.sort((a, b) => (a.name < b.name ? -1 : 1));
  return { clusterId, seenBy, members: views, otherClusters };
}

async function fetchMembers(
  session: ConnectionSettings,
  endpoint: string,
  waitMs: number,
): Promise<MemberListing | EndpointFailure> {
  await using client = connect([endpoint], waitMs, session);
  // Request the status concurrently, so that a hung server costs only one timeout.
  const status = session.auth ? null : client.status().catch(() => null);
  try {
    // Not linearizable, because the member list must be available without a quorum.
    const { header, members } = await client.members.list({ linearizable: false });
    const { clusterId = 0n, memberId = 0n } = header ?? {};
    return { endpoint, members, clusterId, memberId };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const own = await status;
    if (own?.header?.revision === 0) return { endpoint, problem: describeLag(own), isBehind: true };
    return { endpoint, problem: describeFailure(error, waitMs) };
  }
}

function describeLag({ errors, raftAppliedIndex }: StatusResponse): string {
  return [`has not caught up (applied=${raftAppliedIndex})`, ...errors.map(printable)].join('; ');
}

/** Fetches a member's status. `known` is an endpoint at which it just answered, and overrides its advertised URLs. */
export async function fetchStatus(
  session: ConnectionSettings,
  member: Member,
  known: string | undefined,
  waitMs: number,
): Promise<MemberView> {
  const { id, isLearner } = member;
  const name = member.name || id.toString(16);
  const address = known ?? usableAddress(member.clientUrls);
  const view = { id, name, isLearner, address, status: null, roundTripMs: 0 };
  if (address === null) return { ...view, problem: describeMissingAddress(member) };
  await using client = connect([address], waitMs, session);
  try {
    // The first call authenticates, which should not count toward the round-trip time.
    if (session.auth) await client.status();
    const startedAt = performance.now();
    const status = await client.status();
    const roundTripMs = performance.now() - startedAt;
    const other = status.header?.memberId ?? id;
    // Compare internal ids: a member still waiting for its data does not know its cluster's id format yet.
    if (innerId(other) === innerId(id)) return { ...view, status, roundTripMs, problem: null };
    return { ...view, problem: `another member (${other.toString(16)}) answers at its address` };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    return { ...view, problem: describeFailure(error, waitMs) };
  }
}

function usableAddress(urls: readonly string[]): string | null {
  for (const url of urls) {
    try {
      return addressOf(url);
    } catch {
      // This client can't use the URL. Try the next one.
    }
  }
  return null;
}

function describeMissingAddress({ name, clientUrls }: Member): string {
  if (name === '') return 'has never started';
  if (clientUrls.length === 0) return 'advertises no client URL';
  return `its client URLs can't be used from here: ${clientUrls.join(', ')}`;
}

/** Describes why the last attempt failed, even if the deadline expired between attempts. */
function describeFailure(error: ClientError, waitMs: number): string {
  const inner = /^context deadline exceeded \((.+)\)$/.exec(error.text)?.[1];
  if (inner === undefined) return describeConnectionError(error, waitMs);
  return inner.replace(/^(cannot connect|lost the connection) to \S+: /, '');
}
