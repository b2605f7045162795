// A run in which the application is at fault. Each episode deploys one mistake under load, perhaps with crashes and
// partitions. Replicas differ here, so the usual oracles do not apply. Instead:
// - the cluster takes writes while any node can apply them;
// - states that differ are reported, and a reworded refusal is not;
// - an orderly deploy keeps each acknowledged command, or the difference is reported and some disk has its effect;
// - an outvoted state is not trusted again when a witness gets a new disk;
// - following the advice once ends the difference, with the state that the operator has chosen.

import { messageOf } from '../../../core/base/errors.ts';
import type { ProblemName } from '../../../shared/health/report.ts';
import { keptProblems } from '../oracles/verdict.ts';
import { RECOVERY_MS, ScriptedRun } from '../scripted-run.ts';
import { Prng } from '../time/prng.ts';
import type { Plan, SimResult, SimulateOptions } from '../types.ts';
import { AppHost } from './app-host.ts';
import { COMMAND_TYPES, type Release } from './program.ts';

const EPISODES = 2;
const MISTAKES = ['fee', 'answer', 'wording', 'random', 'throws', 'cannotApply', 'edit'] as const;
type Mistake = (typeof MISTAKES)[number];
const WRITE_EVERY_MS = 250;
/** Two rounds of statuses bring a problem to every node. */
const STATUSES_MS = 12_000;

/**
 * Whether this seed runs an application with bugs. The other seeds of the plan run a correct application under all faults
 * (node-workload.ts).
 */
export function isCareless({ seed }: SimulateOptions, plan: Plan): boolean {
  return plan.careless === true && Prng.stream(seed, 'careless').chance(0.75);
}

export class CarelessRun extends ScriptedRun {
  readonly #hosts: readonly AppHost[];
  readonly #parents = new Map<number, number>();

  /** The time in which a difference is found and reported. */
  readonly #noticeMs: number;
  /** The commands that clients send now. */
  #types: readonly string[] = [];
  /** The state in which each node has last acknowledged a command of this episode. */
  readonly #told = new Map<AppHost, number>();

  constructor(options: SimulateOptions, plan: Plan) {
    super(options, plan);
    const { seed } = options;
    const { world, judge, chance, addressed: network } = this;
    const ids = Array.from({ length: chance.pick([2, 3, 3, 3, 3, 5]) }, (_, i) => i + 1);
    const settings = {
      peers: Object.fromEntries(ids.map(id => [id, `node-${id}:1`])),
      compareMs: chance.pick([1000, 3000, 10_000]),
      snapshotCount: chance.pick([40, 10_000]),
      trailingEntries: chance.pick([5, 5000]),
    };
    this.#noticeMs = 2 * settings.compareMs + STATUSES_MS;

    const parts = {
      world,
      seed,
      judge,
      network,
      isDurable: chance.chance(0.5),
      options: settings,
      parents: this.#parents,
    };
    this.#hosts = ids.map(id => new AppHost(id, parts));
  }

  async run(): Promise<SimResult> {
    const { seed } = this.options;
    for (const host of this.#hosts) host.start();
    this.#keepWriting(Prng.stream(seed, 'writes'));
    await this.wait(this.#noticeMs);
    for (const number of this.episodes(EPISODES)) await this.#episode(number);
    return this.result(this.#hosts);
  }

  async #episode(number: number): Promise<void> {
    const chance = this.chance;
    const hosts = this.chance.shuffle(this.#hosts);
    const mistake = chance.pick([...MISTAKES, 'cannotApply'] as const);
    const before = hosts[0]!.release;
    const updated = hosts.slice(
      0,
      chance.chance(0.5) ? hosts.length : chance.between(1, hosts.length),
    );
    const pauseMs = chance.pick([0, 1000, 15_000]);
    const isRough = chance.chance(0.4);
    const what = `${mistake} on node ${updated.map(({ id }) => id)}, ${pauseMs} ms apart${isRough ? ', with crashes and partitions' : ''}`;
    this.record(number, 'settings', what);
    this.judge.mark(`careless.${mistake}`);
    const types = COMMAND_TYPES.filter(type => type !== 'place' || chance.chance(0.5));
    // A rare command may first come when the rollout is far along.
    this.#types = chance.chance(0.5) ? types : types.filter(type => type !== 'rare');
    this.#told.clear();
    const release = releaseWith(mistake, before);
    if (mistake === 'edit')
      hosts[0]!.journal.apply({ operation: -number, text: '' }, { index: 0, term: 0 });
    await this.#deploy(mistake === 'edit' ? updated.slice(1) : updated, release, pauseMs, isRough);
    this.#types = types;
    await this.wait(this.#noticeMs);
    if (hosts.some(host => host.release.bug !== 'cannotApply')) await this.#checkQuorum();
    await this.#checkReport(mistake);
    if (!isRough) this.#checkEffects();
    await this.#replaceWitness();
    this.#types = types;
    const final = release.bug !== undefined || chance.chance(0.5) ? before : release;
    await this.#deploy(
      hosts.filter(host => host.release !== final),
      final,
      0,
      false,
    );
    await this.#followAdvice(isRough);
  }

  async #deploy(
    hosts: readonly AppHost[],
    release: Release,
    pauseMs: number,
    isRough: boolean,
  ): Promise<void> {
    for (const host of hosts) {
      if (isRough && this.chance.chance(0.5)) host.crash();
      host.close();
      await this.expect('heals', `node ${host.id} closes`, () => host.isDown);
      host.release = release;
      host.start();
      await this.wait(5000, () => host.isReady);
      if (isRough) await this.#disturb(this.chance.pick(this.#hosts));
      await this.wait(pauseMs);
    }
  }

  async #disturb(host: AppHost): Promise<void> {
    const fault = this.chance.pick(['crash', 'partition'] as const);
    await this.wait(this.chance.below(3000));
    this.judge.happened(fault);
    if (fault === 'crash') host.crash();
    for (const { id } of fault === 'partition' ? this.#hosts.filter(other => other !== host) : []) {
      this.network.cut(id, host.id);
      this.network.cut(host.id, id);
    }
    await this.wait(this.chance.below(4000));
    this.network.healAll();
    host.start();
  }

  async #checkQuorum(): Promise<void> {
    const { acknowledged } = this.counts;
    const failing = this.#hosts.filter(({ release }) => release.bug === 'cannotApply');
    await this.expect(
      'outage',
      'a node that can apply the commands takes writes',
      () => this.counts.acknowledged > acknowledged + 10,
    );
    // A node that its supervisor restarts again and again lets some writes through too.
    const isShort = () =>
      2 * this.#hosts.filter(({ isDown }) => isDown).length >= this.#hosts.length;
    await this.wait(STATUSES_MS, isShort);
    this.judge.check(
      'outage',
      0,
      !isShort(),
      () => `a node that the quorum needs has stopped:\n${this.describe()}`,
    );
    const out = this.#hosts.filter(({ isReady }) => !isReady);
    this.judge.check(
      'outage',
      0,
      2 * out.length < this.#hosts.length || failing.length > 0,
      () => `half of the nodes are out of service:\n${this.describe()}`,
    );
  }

  async #checkReport(mistake: Mistake): Promise<void> {
    this.#types = [];
    await this.wait(this.#noticeMs);
    const serving = this.#hosts.filter(({ isReady }) => isReady);
    const isReported = serving.every(host => reports(host, 'STATE_DIFFERS'));
    this.judge.check(
      'verdict',
      0,
      areEqual(serving) || isReported,
      () => `the states differ in silence:\n${this.describe()}`,
    );
    if (mistake === 'wording')
      await this.expect('verdict', 'a correct application is not accused', () => this.#isHealthy());
  }

  #checkEffects(): void {
    const serving = this.#hosts.filter(({ isReady }) => isReady);
    const copies = this.#hosts.flatMap(({ journal, aside }) => [journal.place.hash, ...aside]);
    const isReported = this.#hosts.some(host => host.isOutvoted || reports(host, 'STATE_DIFFERS'));
    for (const [{ id }, told] of this.#told) {
      const isKept = serving.every(({ journal }) => this.#descends(journal.place.hash, told));
      const hasCopy = copies.some(hash => this.#descends(hash, told));
      this.judge.check(
        'effects',
        id,
        isKept || (isReported && hasCopy),
        () => `a state that has answered callers is gone:\n${this.describe()}`,
      );
    }
  }

  #descends(from: number, ancestor: number): boolean {
    let hash: number | undefined = from;
    for (
      let left = this.#parents.size;
      left >= 0 && hash !== undefined && hash !== ancestor;
      left--
    )
      hash = this.#parents.get(hash);
    return hash === ancestor;
  }

  async #replaceWitness(): Promise<void> {
    const isOutvoted = ({ node }: AppHost) => /outvote/.test(`${node?.health().alarms}`);
    const suspect = this.#hosts.find(isOutvoted);
    const [witness, source] = this.#hosts.filter(host => !isOutvoted(host));
    if (!suspect || !witness || !source || this.#hosts.some(({ isReady }) => !isReady)) return;
    this.judge.mark('careless.newDisk');
    witness.wipe();
    witness.start();
    await this.expect('heals', 'a node with a new disk serves', () => witness.isReady);
    await this.wait(this.#noticeMs);
    this.judge.check(
      'verdict',
      suspect.id,
      // A new disk that replays the log is an independent witness, and may form another majority.
      this.#hosts.some(isOutvoted) || !suspect.isReady || areEqual(this.#hosts),
      () => `an outvoted state is trusted again:\n${this.describe()}`,
    );
  }

  async #followAdvice(isRough: boolean): Promise<void> {
    await this.wait(this.#noticeMs);
    const serving = this.#hosts.filter(({ isReady }) => isReady);
    const wipes = this.chance.chance(0.3);
    const keep =
      serving.some(host => reports(host, 'STATE_DIFFERS')) ||
      (!wipes && this.#hosts.some(({ isOutvoted }) => isOutvoted))
        ? this.chance.pick(serving)
        : null;
    const chosen = keep?.journal.place.hash;
    if (keep !== null) await this.#repair(keep, this.chance.pick(serving), isRough);
    for (const host of this.#hosts.filter(({ isOutvoted }) => isOutvoted)) {
      if (wipes) host.wipe();
      host.start();
      await this.wait(RECOVERY_MS, () => host.isReady);
    }
    const replayed = this.#hosts.filter(host => reports(host, 'REPLAY_DIFFERS', `node ${host.id}`));
    await this.#deploy(replayed, this.#hosts[0]!.release, 0, false);
    this.#types = [];
    await this.wait(this.#noticeMs);
    await this.expect('heals', 'following the advice ends the difference', () => this.#isHealthy());

    this.judge.check(
      'heals',
      0,
      keep === null || this.#descends(this.#hosts[0]!.journal.place.hash, chosen!),
      () => `the state of node ${keep!.id} was not kept`,
    );
  }

  async #repair(keep: AppHost, caller: AppHost, isRough: boolean): Promise<void> {
    let isDone = false;
    const failed = (error: unknown) =>
      this.judge.fail('heals', caller.id, `repair() fails: ${messageOf(error)}`);
    caller.use(node => node.repair({ keep: keep.id }).then(() => (isDone = true), failed));
    await this.wait(1000);
    const others = this.#hosts.filter(host => host !== caller && host !== keep);
    if (isRough && others.length > 0) await this.#disturb(this.chance.pick(others));
    await this.expect('heals', 'repair() resolves', () => isDone);
  }

  #keepWriting(chance: Prng): void {
    this.world.after(2000 * chance.below(WRITE_EVERY_MS), 'client', null, () => {
      this.#keepWriting(chance);
      if (this.#types.length === 0) return;
      const command = {
        type: chance.pick(this.#types),
        operation: ++this.counts.operations,
        text: '',
      };
      const host = chance.pick(this.#hosts);
      const told = () => {
        this.counts.acknowledged += 1;
        this.#told.set(host, host.journal.place.hash);
      };
      host.use(node => node.propose(command).then(told, () => {}));
    });
  }

  #isHealthy(): boolean {
    return (
      this.#hosts.every(({ isReady }) => isReady) &&
      areEqual(this.#hosts) &&
      this.#problems().length === 0
    );
  }

  #problems(): string[] {
    return keptProblems(
      new Map(this.#hosts.flatMap(({ id, node }) => (node ? [[id, node.health()]] : []))),
    );
  }

  protected describe(): string {
    const lines = this.#hosts.map(({ id, node, journal, isOutvoted }) => {
      const state =
        node === null
          ? `is ${isOutvoted ? 'outvoted' : 'down'}`
          : (node.health().problem ?? 'serves');
      return `node ${id} at ${JSON.stringify(journal.place)}: ${state}`;
    });
    return [...lines, ...this.#problems()].join('\n');
  }
}

function releaseWith(mistake: Mistake, before: Release): Release {
  if (mistake === 'edit') return before;
  const isChange = mistake === 'fee' || mistake === 'answer' || mistake === 'wording';
  return isChange ? { ...before, [mistake]: before[mistake] + 1 } : { ...before, bug: mistake };
}

function reports({ node }: AppHost, name: ProblemName, subject?: string): boolean {
  return (
    node
      ?.health()
      .problems.some(one => one.name === name && one.subject === (subject ?? one.subject)) === true
  );
}

function areEqual(hosts: readonly AppHost[]): boolean {
  return new Set(hosts.map(({ journal }) => journal.place.hash)).size <= 1;
}
