// One process in a transcript: a members' core on links in memory. Its disk holds only configuration entries.

import { nextConfiguration } from '../../../../src/core/engine/raft/membership.ts';
import { NO_NODE, type NodeId } from '../../../../src/core/engine/raft/types.ts';
import type { GuardedTransport } from '../../../../src/core/engine/wire/transport.ts';
import type { ConfigEntry } from '../../../../src/core/members/address-book.ts';
import { MembersCore } from '../../../../src/core/members/core.ts';
import type {
  Effect,
  Input,
  MembersSettings,
  Proposal,
  RecoveryRecord,
  TimerName,
} from '../../../../src/core/members/io.ts';
import { describeEffect, describeFacts, describePage } from './describe.ts';
import type { Stage } from './stage.ts';

export interface Disk {
  readonly birth: number;
  /** The entry of index n stands at n - 1. */
  log: ConfigEntry[];
  commitIndex: number;
  /** The configuration in the state machine, if it is not the last committed one. */
  state?: 'lost' | ConfigEntry;
  /** The committed entries are gone from the log: only the state has their address book. */
  isCompacted?: boolean;
  recovery: RecoveryRecord | null;
}

const NO_ENTRY: ConfigEntry = { index: 0, config: null, data: new Uint8Array() };

export class Actor {
  readonly name: string;
  readonly id: NodeId;
  readonly disk: Disk;
  readonly core: MembersCore;
  readonly transport: GuardedTransport;
  leader: NodeId = NO_NODE;
  abstains = false;
  isEligible = false;
  /** The configuration of the backup that is being loaded. */
  loading: ConfigEntry | null = null;
  /** The inputs that wait while the process is paused; null while it runs. */
  backlog: Input[] | null = null;
  readonly #stage: Stage;
  readonly #timers = new Map<TimerName, number>();
  /** The last line about each topic: a transcript shows only changes. */
  readonly #said = new Map([
    ['dial', 'dials no peer'],
    ['wait', 'waits no more'],
    ['ready', 'is ready'],
    ['mismatch', 'reports no mismatch'],
  ]);

  constructor(stage: Stage, name: string, disk: Disk, settings: MembersSettings) {
    this.#stage = stage;
    this.name = name;
    this.id = settings.id;
    this.disk = disk;
    this.core = new MembersCore(settings);
    this.transport = stage.network.transport({ ...settings, nodeId: this.id });
  }

  listen(): void {
    const introduce = () => this.core.introduction(this.leader);
    this.transport.guard({
      get introduction() {
        return introduce();
      },
      addressesOf: peer => this.core.addressesOf(peer),
      refusal: (peer, theirs) => this.core.refusal(peer, theirs),
      met: (peer, theirs, refusal) => this.step({ kind: 'handshake', peer, theirs, refusal }),
    });
    void this.transport.start({ receive() {}, unreachable() {} });
  }

  readDisk(): void {
    const { log, commitIndex, state, isCompacted, recovery } = this.disk;
    const lacksState = state === 'lost';
    const ofState = lacksState ? NO_ENTRY : (state ?? log[commitIndex - 1] ?? NO_ENTRY);
    const configs = [ofState, ...log.slice(state === undefined || isCompacted ? commitIndex : 0)];
    const appliedIndex = lacksState ? 0 : commitIndex;
    this.step({
      kind: 'started',
      stored: { configs, appliedIndex, commitIndex, lacksState, recovery },
    });
  }

  step(input: Input): void {
    if (this.backlog !== null) return void this.backlog.push(input);
    const { core, leader } = this;
    const was = core.state;
    const links = this.transport.links();
    core.step(input, { now: this.#stage.now, leader, isLeader: leader === this.id, links });
    if (core.state !== was && core.state !== 'stopped') this.say(`=> ${core.state}`);
    for (const effect of core.ready()) this.#perform(effect);
  }

  fireTimers(): void {
    for (const [timer, at] of [...this.#timers]) {
      if (at <= this.#stage.now && this.#timers.delete(timer)) this.step({ kind: 'timer', timer });
    }
  }

  append(entry: ConfigEntry): void {
    this.disk.log.push(entry);
    this.step({ kind: 'appended', entry });
  }

  commitTo(index: number): void {
    while (this.disk.commitIndex < Math.min(index, this.disk.log.length)) {
      this.step({ kind: 'applied', index: ++this.disk.commitIndex });
    }
  }

  propose({ changes, data }: Pick<Proposal, 'changes' | 'data'>): void {
    const { config: now } = this.core.book.newest;
    const config = changes.length === 0 ? now : nextConfiguration(now, changes);
    this.append({ index: this.disk.log.length + 1, config, data });
    this.say(`proposes ${describePage(this.core.book.newest)}`);
  }

  sayWait(): void {
    const wait = this.core.waitsFor(this.leader, this.#stage.now);
    this.#sayChange('wait', wait === null ? 'waits no more' : `waits: ${describeFacts(wait)}`);
    const links = this.transport.links();
    const mismatch = this.core.auto?.lastingMismatch(links, this.#stage.now) ?? null;
    const report =
      mismatch === null ? 'no mismatch' : describeFacts({ code: 'a mismatch', ...mismatch });
    this.#sayChange('mismatch', `reports ${report}`);
    const rollout = this.core.auto?.rolloutWait(this.leader, links) ?? null;
    this.#sayChange(
      'ready',
      rollout === null ? 'is ready' : `is not ready: ${describeFacts(rollout)}`,
    );
  }

  say(text: string): void {
    this.#stage.say(this.name, text);
  }

  /** The entry before the snapshot stands in for the state, which the leader copies to the others. */
  #install(entry: ConfigEntry): void {
    this.disk.log.push({ ...NO_ENTRY, index: 1 }, entry);
    this.disk.commitIndex = entry.index;
    this.step({ kind: 'restored', entry });
  }

  /** A follower's proposal goes to its leader, which refuses one that is based on another configuration. */
  #forward(proposal: Proposal): void {
    if (this.leader === this.id) return this.propose(proposal);
    const leader = this.#stage.actors.get(String(this.leader));
    const { newest, committed } = leader?.core.book ?? {};
    if (newest === committed && newest?.index === proposal.expectedConfigIndex)
      leader!.propose(proposal);
  }

  #sayChange(topic: string, text: string): void {
    if (this.#said.get(topic) !== text) this.say(text);
    this.#said.set(topic, text);
  }

  #perform(effect: Effect): void {
    const text = describeEffect(effect);
    if (effect.kind === 'dial') this.#sayChange('dial', text!);
    else if (text !== null) this.say(text);
    switch (effect.kind) {
      case 'setTimer':
        return void this.#timers.set(effect.timer, this.#stage.now + effect.ms);
      case 'dial':
        return this.transport.setPeers(effect.peers);
      case 'probe':
        return this.transport.ask(effect.peer.address, answer =>
          this.step({ kind: 'answered', asked: effect.peer, answer }),
        );
      case 'bootstrap':
        return this.append({ index: 1, config: effect.config, data: effect.data });
      case 'findBackup':
        return this.step({ kind: 'backupFound', lookup: this.#stage.backupOf(this.name) });
      case 'loadBackup':
        this.loading = { index: 2, config: effect.config, data: effect.data };
        return;
      case 'installBackup':
        return this.#install(this.loading!);
      case 'discardBackup':
        this.loading = null;
        return;
      case 'becomeEligible':
        this.isEligible = true;
        return;
      case 'campaign':
        return this.#stage.elect(this);
      case 'propose':
        return this.#forward(effect);
      case 'barrier':
        return this.step({ kind: 'barrierEnded', passed: this.#stage.isCurrent(this) });
      case 'abstain':
        this.abstains = effect.abstains;
        return;
      case 'persistRecovery':
        this.disk.recovery = effect.recovery;
        return;
      case 'removed':
      case 'diverged':
      case 'recoveredAgain':
      case 'foreignState':
        return this.#stage.stop(this.name);
      case 'endDelayed':
      case 'notify':
        return;
    }
  }
}
