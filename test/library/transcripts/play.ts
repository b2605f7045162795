// Plays a transcript of instance cores. Each letter is an address. Indented lines are the recorded output.
//
//   start abc [anyReplicaCount] [checkpoint]   new processes; they see the last `list`
//   list abc [capped] [for ab]                 discovery's answer
//   refuse c | silence c                       the process at c ends, if any; its address refuses or does not answer
//   cut a b | heal                             probes between two groups get no answer
//   hold a | release a                         a's probes are answered late, with what was true when they began
//   run 3000                                   time passes
//   elect a | depose                           the cluster that a has bootstrapped gets a leader; nobody has one
//   show ab | probes                           what they wait for; the number of probes since the last count
//   a loaded none | failed | GENERATION INDEX  a's load of the checkpoint ends
//   a claimed saved | conflict | failed        a's claim ends
//   a restored | admitted INDEX | stopped | discarded      local-state.ts
//   a reads                                    whether the application may read

import { AddressBook } from '../../../src/core/members/address-book.ts';
import { InstanceCore } from '../../../src/library/instances/core/core.ts';
import type {
  BootstrapPlan,
  Effect,
  Facts,
  Input,
} from '../../../src/library/instances/core/io.ts';
import { isReadable, pastIndex } from '../../../src/library/instances/core/local-state.ts';
import { NO_COPY } from '../../../src/library/instances/core/status.ts';
import { waitText } from '../../../src/library/instances/host/texts.ts';
import type { LeaseCore } from '../../../src/library/instances/lease/core.ts';
import type { LeaseRecord } from '../../../src/library/instances/lease/record.ts';

const TICK_MS = 100;
const LEASE_MS = 10_000;
const TIMES = { quietMs: 2000, leaderWaitMs: 4000, silentMs: 5000, lostAfterMs: 30_000 };
const OUTSIDE = { membership: new AddressBook().newest, firstIndex: 0, hasLeader: false };

interface Actor {
  readonly core: InstanceCore;
  readonly foundersMin: number;
  facts: Omit<Facts, 'now' | 'wall'>;
  held: Input[] | null;
  attempt: number;
  plan: BootstrapPlan | null;
}

class Stage {
  readonly output: string[] = [];
  readonly #actors = new Map<string, Actor>();
  readonly #refusing = new Set<string>();
  readonly #cuts = new Set<string>();
  readonly #lists = new Map<string, Input>();
  #lease: { revision: number; record: LeaseRecord | null } = { revision: 0, record: null };
  #now = 0;
  #started = 0;
  #probes = 0;

  perform([verb, first = '', ...rest]: string[]): void {
    const each = (run: (address: string) => unknown) => [...first].forEach(run);
    const commands: Record<string, () => unknown> = {
      start: () => each(address => this.#start(address, rest)),
      list: () => this.#list(first, rest),
      refuse: () => each(address => this.#end(address, true)),
      silence: () => each(address => this.#end(address, false)),
      cut: () => each(a => [...rest[0]!].map(b => this.#cuts.add(a + b).add(b + a))),
      heal: () => this.#cuts.clear(),
      hold: () => Object.assign(this.#actor(first), { held: [] }),
      release: () => this.#release(this.#actor(first)),
      run: () => this.#run(Number(first)),
      elect: () => this.#elect(this.#actor(first).plan!),
      depose: () => this.#depose(),
      show: () => each(address => this.#show(address)),
      probes: () => this.#countProbes(),
    };
    if (verb!.length === 1) this.#tell(this.#actor(verb!), first, rest);
    else commands[verb!]!();
  }

  #actor(address: string): Actor {
    return this.#actors.get(address)!;
  }

  #start(address: string, options: string[]): void {
    const id = ++this.#started;
    const trustsRefusals = options.includes('anyReplicaCount');
    const foundersMin = trustsRefusals ? 1 : 3;
    const core = new InstanceCore({
      ...TIMES,
      name: '',
      zone: '',
      since: 0,
      version: 1,
      votersMax: 3,
      id,
      address,
      foundersMin,
      trustsRefusals,
      leaseMs: options.includes('checkpoint') ? LEASE_MS : undefined,
      random: () => id / 256 + this.#now / 1e9,
    });
    const facts = { ...OUTSIDE, copy: NO_COPY, followers: null };
    this.#refusing.delete(address);
    this.#actors.set(address, { core, foundersMin, facts, held: null, attempt: 0, plan: null });
  }

  #end(address: string, refuses: boolean): void {
    this.#actors.delete(address);
    if (refuses) this.#refusing.add(address);
    else this.#refusing.delete(address);
  }

  #list(addresses: string, rest: string[]): void {
    const mayBeCapped = rest.includes('capped');
    if (!rest.includes('for')) this.#lists.clear();
    for (const reader of rest.includes('for') ? rest.at(-1)! : '*')
      this.#lists.set(reader, { kind: 'listed', addresses: [...addresses], mayBeCapped });
  }

  #release(actor: Actor): void {
    for (const input of actor.held!) actor.core.step(input);
    actor.held = null;
  }

  #run(ms: number): void {
    for (const end = this.#now + ms; this.#now < end;) {
      this.#now += TICK_MS;
      for (const [address, { core, facts }] of this.#actors) {
        core.lease?.advanceTo({ monotonic: this.#now, elapsed: this.#now });
        core.step({ kind: 'tick', facts: { ...facts, now: this.#now, wall: 1e6 + this.#now } });
        for (const effect of core.ready()) this.#effect(address, effect);
        if (core.lease !== null) this.#serveLease(core.lease);
      }
    }
  }

  /** The store answers each call for the lease at once. */
  #serveLease(lease: LeaseCore): void {
    lease.step({ kind: 'tick' });
    for (let effects = lease.ready(); effects.length > 0; effects = lease.ready()) {
      for (const effect of effects) {
        if (effect.kind === 'load') lease.step({ kind: 'loaded', ...this.#lease });
        if (effect.kind !== 'save') continue;
        this.#lease = { revision: effect.revision, record: effect.record };
        lease.step({ kind: 'saved', isSaved: true });
      }
    }
  }

  #effect(address: string, effect: Effect): void {
    const actor = this.#actor(address);
    const say = (text: string) => this.output.push(`${this.#now / 1000} s: ${address} ${text}`);
    if (effect.kind === 'lookUp')
      actor.core.step(this.#lists.get(address) ?? this.#lists.get('*')!);
    if (effect.kind === 'probe') this.#probe(address, effect.address);
    if (effect.kind === 'restart') {
      actor.core.step({ kind: 'stopped' });
      actor.facts = { ...actor.facts, ...OUTSIDE };
      say(`restarts its replica: ${effect.reason}`);
    }
    if (effect.kind === 'loadCheckpoint') {
      actor.attempt = effect.attempt;
      say('loads the checkpoint');
    }
    if (effect.kind === 'claim' || effect.kind === 'bootstrap') actor.plan = effect.plan;
    if (effect.kind === 'claim') say(`claims ${effect.plan.index}`);
    if (effect.kind === 'bootstrap') {
      const voters = [...effect.plan.voters.values()].map(voter => voter.address).join('');
      say(`bootstraps at ${effect.plan.index} with ${voters}; state: ${effect.plan.source}`);
      this.#enter(actor, effect.plan, false);
    }
  }

  #probe(from: string, address: string): void {
    const actor = this.#actor(from);
    const other = this.#cuts.has(from + address) ? undefined : this.#actors.get(address);
    const isRefused = this.#refusing.has(address);
    const inputs: Input[] = other ? [{ kind: 'status', status: other.core.status }] : [];
    inputs.push({ kind: 'answered', address, problem: other ? null : 'no answer', isRefused });
    this.#probes += 1;
    other?.core.step({ kind: 'status', status: actor.core.status });
    if (actor.held !== null) actor.held.push(...inputs);
    else for (const input of inputs) actor.core.step(input);
  }

  #elect(plan: BootstrapPlan): void {
    for (const { address } of plan.voters.values()) this.#enter(this.#actor(address), plan, true);
  }

  #enter(actor: Actor, { cluster, index, voters }: BootstrapPlan, hasLeader: boolean): void {
    const config = { ...OUTSIDE.membership.config, voters: [...voters.keys()] };
    const membership = { ...OUTSIDE.membership, cluster, members: voters, config };
    const copy = { index, token: index };
    actor.facts = { membership, firstIndex: index, hasLeader, copy, followers: null };
    actor.core.step({ kind: 'restored' });
    actor.core.step({ kind: 'admitted', index });
  }

  #depose(): void {
    for (const actor of this.#actors.values()) actor.facts = { ...actor.facts, hasLeader: false };
  }

  #show(address: string): void {
    const { core, foundersMin } = this.#actor(address);
    const wait = core.wait && waitText(core.wait, { ...TIMES, address, foundersMin });
    this.output.push(`${address} [${core.status.list.join('')}]: ${wait ?? 'is in a cluster'}`);
  }

  #countProbes(): void {
    this.output.push(`${this.#probes} probes`);
    this.#probes = 0;
  }

  #tell({ core, attempt, plan }: Actor, what: string, words: string[]): void {
    const [a = 0, b = 0] = words.map(Number);
    if (what === 'loaded') {
      const found = b === 0 ? null : { generation: a, index: b, token: b, formats: 4 };
      const problem = words[0] === 'failed' ? 'the disk is gone' : null;
      return core.step({ kind: 'checkpointLoaded', attempt, found, problem });
    }
    if (what === 'claimed')
      return core.step({ kind: 'claimed', plan: plan!, outcome: words[0] as 'saved' });
    if (what === 'reads')
      return void this.output.push(isReadable(core.state) ? 'may read' : 'may not read');
    core.step({ kind: what, index: a } as Input);
    this.output.push(`${core.state.kind}; history up to ${pastIndex(core.state)}`);
  }
}

export function play(text: string): string {
  const stage = new Stage();
  const lines = text.split('\n').filter(line => !line.startsWith('  '));
  const played = lines.flatMap(line => {
    if (line !== '' && !line.startsWith('#')) stage.perform(line.split(' '));
    return [line, ...stage.output.splice(0).map(output => `  ${output}`)];
  });
  return played.join('\n');
}
