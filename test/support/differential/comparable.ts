// What of an answer must be equal on both servers: all but ids, addresses, sizes, times and versions, and
// what docs/reference/etcd.md lists as meant.

import type { Member } from '../../../src/etcd/api/cluster.ts';
import type { ResponseHeader } from '../../../src/etcd/api/common.ts';
import type { CampaignResponse } from '../../../src/etcd/api/concurrency.ts';
import type { LeaseLeasesResponse, LeaseTimeToLiveResponse } from '../../../src/etcd/api/lease.ts';
import type { HashKVResponse, StatusResponse } from '../../../src/etcd/api/maintenance.ts';
import type { RawAnswer } from '../process-raw.ts';
import { type Call, show } from './steps.ts';

/** No test keeps a lease for longer without renewing it. */
const AGE_SECONDS_MAX = 120;
/** etcd answers whatever goes wrong in these with "unknown"; the texts are the same. */
const CODES_DIFFER = new Set(['Lock', 'Unlock', 'Campaign', 'Proclaim', 'Leader', 'Resign']);

export function comparable({ name, decode, request }: Call, answer: RawAnswer): string {
  if (!('message' in answer)) {
    return CODES_DIFFER.has(name) ? answer.text : `${answer.code} ${answer.text}`;
  }
  const response = decode(answer.message);
  const shown = show(withoutIds(REDUCED[name]?.(response) ?? response));
  // Since 3.7 etcd leaves out the leases as well as the values.
  return show(request).includes('"keysOnly":true') ? shown.replace(/"lease":"-?\d+"/g, '') : shown;
}

// The shape is the one that the call of this name decodes to.
// biome-ignore lint/suspicious/noExplicitAny: see above
const REDUCED: Readonly<Record<string, (response: any) => unknown>> = {
  // The revision is one of several that the call takes part in.
  Campaign: ({ leader }: CampaignResponse) => leader,
  Status: ({ errors, isLearner }: StatusResponse) => ({ errors, isLearner }),
  // etcd answers with a hash that it made for an earlier compaction, if it has one.
  HashKV: ({ header }: HashKVResponse) => header,
  MemberList: ({ header, members }: { header: ResponseHeader; members: Member[] }) => ({
    header,
    members: members.map(({ name, peerUrls, clientUrls, isLearner }) => {
      return [name, peerUrls.length, clientUrls.length, isLearner];
    }),
  }),
  LeaseLeases: ({ header, leases }: LeaseLeasesResponse) => {
    return { header, leases: leases.map(({ id }) => String(id)).sort() };
  },
  LeaseTimeToLive: ({ ttl, keys, ...rest }: LeaseTimeToLiveResponse) => {
    const isYoung = ttl >= 0 && rest.grantedTtl - ttl < AGE_SECONDS_MAX;
    return { ...rest, ttl: isYoung ? 'young' : ttl, keys: keys.map(show).sort() };
  },
};

function withoutIds(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutIds);
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  if ('clusterId' in value) return headerOf(value as ResponseHeader);
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withoutIds(part)]));
}

/** The ids and the term are there or not. */
function headerOf({ clusterId, memberId, raftTerm, revision }: ResponseHeader): string {
  return `${clusterId !== 0n}/${memberId !== 0n}/${raftTerm !== 0}/${revision}`;
}
