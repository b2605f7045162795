// The state shared by a client and its namespaces: connections, sessions, leases and watches.

import { systemClock } from '../../core/base/system-clock.ts';
import type { Runner } from '../../shared/coordination/schedules/runner.ts';
import { methods } from '../api/methods.ts';
import { Leases } from './coordination/leases.ts';
import { stopped } from './coordination/lock-error.ts';
import { Renewals } from './coordination/renewals.ts';
import { Members } from './members.ts';
import { type ClientOptions, isRepeat, isUser } from './options.ts';
import { Caller, type CallSettings, type Repeat, type RepeatSettings } from './rpc/caller.ts';
import type { Call } from './rpc/calls.ts';
import { EndpointList } from './rpc/endpoints.ts';
import { Sessions } from './rpc/sessions.ts';
import { Watches } from './watch/watches.ts';

const DEADLINE_MS = 5_000;
const CONNECT_MS = 2_000;
const FOLLOW_MS = 30_000;

/** Gives the etcd3 adapter access to a client's internals. */
export const partsOfClients = new WeakMap<object, ClientParts>();

export class ClientParts {
  readonly endpoints: EndpointList;
  readonly caller: Caller;
  readonly leases: Leases;
  readonly members: Members;
  readonly watches: Watches;
  /** The schedules and handlers that this client has registered. */
  readonly runners = new Set<Pick<Runner, 'drain' | 'hostEnded'>>();
  readonly #sessions: Sessions;
  readonly #renewals: Renewals;
  readonly #repeat: Repeat;
  #following: NodeJS.Timeout | undefined;

  constructor(options: ClientOptions) {
    const channel = { connectMs: CONNECT_MS, ...options.channel };
    this.endpoints = new EndpointList(options.endpoints, channel, options.tls);
    const caller = new Caller(this.endpoints, {
      deadlineMs: options.deadlineMs ?? DEADLINE_MS,
      metadata: options.metadata ?? {},
      auth: isUser(options.auth) ? options.auth : undefined,
    });
    this.caller = caller;
    this.#repeat = options.repeat === 'always' ? 'always' : 'safe';
    this.#sessions = new Sessions(caller, options.repeatWrites ?? true);
    this.#renewals = new Renewals(caller.streams(methods.lease.keepAlive.path), systemClock);
    this.leases = new Leases({
      caller,
      sessions: this.#sessions,
      renewals: this.#renewals,
      clock: systemClock,
    });
    this.members = new Members(caller);
    this.watches = new Watches(caller.streams(methods.watch.watch.path));
    if (options.followMembers === true) this.#keepFollowing();
  }

  write<Q, A>(
    call: Call<Q, A>,
    request: Q,
    { deadlineMs, signal, repeat = this.#repeat }: RepeatSettings,
  ): Promise<A> {
    if (!isRepeat(repeat)) throw new TypeError(`repeat must be 'safe' or 'always', not ${repeat}`);
    const settings = { repeat, ...(deadlineMs && { deadlineMs }), ...(signal && { signal }) };
    return this.#sessions.write(call, request, settings);
  }

  async follow(settings: CallSettings): Promise<void> {
    const { members } = await this.members.list(settings);
    this.endpoints.follow(members.flatMap(member => (member.isLearner ? [] : member.clientUrls)));
  }

  async close(): Promise<void> {
    clearInterval(this.#following);
    const drains = [...this.runners].flatMap(runner => runner.drain(stopped()) ?? []);
    if (drains.length > 0) await Promise.all(drains);
    const released = this.leases.close();
    if (released !== null) await released;
    for (const runner of this.runners) runner.hostEnded();
    this.watches.close();
    this.#renewals.close();
    this.caller.close();
  }

  #keepFollowing(): void {
    // Ignore failures: the endpoints stay unchanged, and the program's own calls will report the problem.
    const follow = () => void this.follow({ deadlineMs: DEADLINE_MS }).catch(() => {});
    this.#following = setInterval(follow, FOLLOW_MS).unref();
    follow();
  }
}
