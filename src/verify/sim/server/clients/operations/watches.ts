// A watch that resumes on other members. Each of its streams is compared with the model's history.

import { methods } from '../../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import {
  type WatchCreateRequest,
  WatchFilter,
  type WatchRequest,
  type WatchResponse,
} from '../../../../../etcd/api/watch.ts';
import {
  decodeWatchResponse,
  emptyWatchCreateRequest,
} from '../../../../../etcd/api/watch-codec.ts';
import { encodeWatchRequest } from '../../../../../etcd/api/watch-request-codec.ts';
import { checkWatch } from '../../../../check/watch.ts';
import type { WatchResponse as Received } from '../../../../check/watch-types.ts';
import type { SimClientCall } from '../../../host/calls/client-call.ts';
import type { Endpoint } from '../../../host/calls/connection.ts';
import { WATCH_PROPERTIES } from '../../../workloads/watch-clients.ts';
import type { CallOracle } from '../call-oracle.ts';
import type { Caller } from '../caller.ts';
import { eventOf, rangeOf } from '../model/messages.ts';
import { onKeys } from '../model/permissions.ts';
import { drawOwner, drawRange, drawRevision, prefixRange } from './keys.ts';

const STREAMS = 3;
/** A stream that has been silent for this long, while nothing held it up, must have caught up. */
const SILENT_MS = 2000;
const CATCH_UP_MS_MAX = 20_000;
const POLL_MS = 250;

export async function watch(caller: Caller): Promise<void> {
  const { random, model } = caller;
  const create = {
    ...emptyWatchCreateRequest(),
    ...(random.chance(0.5) ? drawRange(caller) : prefixRange(`/${drawOwner(caller)}/`)),
    startRevision: random.chance(0.5) ? drawRevision(caller) : 0,
    filters: random.pick([[], [], [], [WatchFilter.NOPUT], [WatchFilter.NODELETE]]),
    watchId: random.below(2),
    prevKv: random.chance(0.4),
    fragment: random.chance(0.3),
    progressNotify: random.chance(0.5),
  };
  for (let i = 0; i < STREAMS && caller.model === model; i++) {
    const { responses, oracle } = await watchOnce(caller, create);
    checkStream(oracle, create, responses);
    create.startRevision = responses.reduce(nextRevision, create.startRevision);
    await caller.context.sleep(random.logUniform(10, 4000));
    caller.failOver();
  }
}

async function watchOnce(
  caller: Caller,
  create: WatchCreateRequest,
): Promise<{ responses: Received[]; oracle: CallOracle }> {
  const { random, context, endpoint } = caller;
  const encoded = (request: WatchRequest): Uint8Array => toBytes(encodeWatchRequest, request);
  const ms = random.between(500, 8000);
  const { call, oracle, ended } = caller.stream(
    methods.watch.watch,
    encoded({ kind: 'create', create }),
    { isLocal: true, deadlineMs: ms + CATCH_UP_MS_MAX + SILENT_MS },
  );
  const responses: Received[] = [];
  call.onMessage = message => {
    const response = decodeWatchResponse(message);
    const isRefusal = response.created && response.canceled;
    if (!isRefusal) responses.push(receivedOf(response));
    if (response.canceled) return call.cancel();
    if (response.created) oracle.checkAccess(onKeys('read', create));
    const last = response.events.at(-1);
    if (last !== undefined) oracle.checkPermission(onKeys('read', create), last.kv!.modRevision);
  };
  await context.sleep(ms);
  const { revision } = endpoint.member.watches;
  if (await fallsSilent(caller, endpoint, call, responses))
    checkStream(oracle, create, responses, revision);
  if (random.chance(0.1))
    call.send(encoded({ kind: 'create', create: { ...create, startRevision: -1 } }));
  // The answer promises that no earlier event is missing.
  call.send(encoded({ kind: 'progress' }));
  if (random.chance(0.5)) call.send(encoded({ kind: 'cancel', cancel: create }));
  await Promise.race([ended, context.sleep(500)]);
  call.cancel();
  return { responses, oracle };
}

/** Resolves to true once the stream is open and silent, although its server runs and its client reads. */
async function fallsSilent(
  { context }: Caller,
  endpoint: Endpoint,
  call: SimClientCall,
  responses: readonly Received[],
): Promise<boolean> {
  let silentMs = 0;
  let count = responses.length;
  for (let ms = 0; ms < CATCH_UP_MS_MAX && silentMs < SILENT_MS; ms += POLL_MS) {
    await context.sleep(POLL_MS);
    if (call.hasEnded || !endpoint.isOpen) return false;
    const isFree = endpoint.process.admits() && !call.isHeldUp;
    silentMs = isFree && responses.length === count ? silentMs + POLL_MS : 0;
    count = responses.length;
  }
  return silentMs >= SILENT_MS;
}

function receivedOf({
  header,
  created,
  canceled,
  compactRevision,
  events,
  fragment,
}: WatchResponse): Received {
  const { revision } = header!;
  if (canceled) return { kind: 'canceled', revision, compactRevision };
  if (events.length > 0) return { kind: 'events', revision, events: events.map(eventOf), fragment };
  return { kind: created ? 'created' : 'progress', revision };
}

/** The revision from which a client resumes after this response. */
function nextRevision(start: number, response: Received): number {
  switch (response.kind) {
    case 'created':
      return start || response.revision + 1;
    case 'events':
      return response.fragment ? start : response.events.at(-1)!.modRevision + 1;
    case 'progress':
      return Math.max(start, response.revision + 1);
    case 'canceled':
      return Math.max(start, response.compactRevision);
  }
}

function checkStream(
  oracle: CallOracle,
  create: WatchCreateRequest,
  responses: Received[],
  mustReach?: number,
): void {
  const { model } = oracle;
  if (model === null || responses.length === 0) return;
  const { startRevision, filters, prevKv } = create;
  if (nextRevision(startRevision, responses[0]!) <= model.first.state.kv.revision) return;
  const noPut = filters.includes(WatchFilter.NOPUT);
  const noDelete = filters.includes(WatchFilter.NODELETE);
  const request = { ...rangeOf(create), startRevision, prevKv, noPut, noDelete };
  const history = { revisions: model.revisions, compactRevision: model.state.compactRevision };
  const [violation] = checkWatch(history, { request, responses, mustReach });
  oracle.check(
    WATCH_PROPERTIES[violation?.property ?? 'complete'],
    violation === undefined,
    violation?.message ?? '',
  );
}
