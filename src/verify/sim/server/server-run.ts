// A run of real servers on a simulated platform. Episodes of faults follow each other, and after each one the cluster has
// to become healthy. Replicas and whole clusters are replaced here, so the oracles judge what clients and operators see.

import { PeerNetwork } from '../host/network/network.ts';
import { episodeStats } from '../instances/instances-run.ts';
import { Judge } from '../oracles/judge.ts';
import { CLEAR_MS, keptProblems, VerdictOracle } from '../oracles/verdict.ts';
import { hashText, Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { World } from '../time/world.ts';
import type { Plan, SimResult, SimulateOptions } from '../types.ts';
import { ServerWorkload } from './clients/workload.ts';
import { type RunContext, sleep, unexpected, until } from './context.ts';
import { Episodes } from './faults/episodes.ts';
import type { FaultTarget } from './faults/fault.ts';
import { watchBackups } from './oracles/backups.ts';
import { healthProblem, verdictsOf, withoutChosenRestore } from './oracles/health.ts';
import { Ledger } from './oracles/ledger.ts';
import { LineageOracle } from './oracles/lineage.ts';
import { MembershipOracle } from './oracles/membership.ts';
import { SetAsideOracle } from './oracles/set-aside.ts';
import { Platform } from './platform/platform.ts';
import { ROOT_PASSWORD } from './platform/values.ts';
import { settle } from './settle.ts';
import { runSingleFault } from './single-fault.ts';

const LOG_LINES_MAX = 60;
/** The log line of a server that has won an election. */
const ELECTED = /leader changed.*"role":"leader"/;
/** The time after the plan's duration within which the last episode has to end. */
const OVERTIME_MS = 1_800_000;

export class ServerRun {
  readonly #options: SimulateOptions;
  readonly #context: RunContext;
  readonly #target: FaultTarget;
  readonly #episodes: Episodes;
  readonly #clients: ServerWorkload;
  readonly #verdicts: VerdictOracle;
  readonly #setAside: SetAsideOracle;
  readonly #log: string[] = [];
  #elections = 0;

  constructor(options: SimulateOptions, plan: Plan) {
    const { seed } = options;
    const world = new World();
    const judge = new Judge(world, options.properties ?? null);
    const control = new Process(world, 0, 0);
    control.requests = 1;
    const network = new PeerNetwork(world, Prng.stream(seed, 'network'), plan);
    this.#options = options;
    this.#context = {
      seed,
      plan,
      world,
      judge,
      control,
      network,
      log: (source, text) => this.#addLine(source, text),
    };
    const platform = new Platform(this.#context);
    this.#clients = new ServerWorkload({
      ...this.#context,
      only: options.only?.operations ? new Set(options.only.operations) : null,
      rootPassword: ROOT_PASSWORD,
      endpoints: () =>
        platform.deployments.flatMap(({ pods }) => pods.flatMap(pod => pod.endpoint ?? [])),
    });
    const lineage = new LineageOracle(platform, cluster => this.#clients.excuse(cluster));
    const membership = new MembershipOracle(judge);
    this.#target = {
      platform,
      lineage,
      membership,
      ledger: new Ledger(platform, lineage),
      images: [],
    };
    this.#episodes = new Episodes(this.#target, options.only?.faults);
    this.#setAside = new SetAsideOracle(platform.main, this.#target.ledger);
    platform.onOpened = endpoint => {
      this.#clients.observe(endpoint);
      if (endpoint.deployment !== platform.main.namespace) return;
      membership.observe(endpoint.member, platform.main.values.replicas);
      this.#setAside.observe(endpoint.member);
    };
    watchBackups(platform);
    this.#verdicts = new VerdictOracle(judge);
  }

  async run(): Promise<SimResult> {
    const { world, plan, judge, control } = this.#context;
    const failed = unexpected(this.#context);
    let isDone = false;
    control.stir();
    this.#clients.start();
    this.#target.ledger.run().catch(failed);
    this.#watchVerdicts().catch(failed);
    this.#runEpisodes().then(() => (isDone = true), failed);
    await world.runUntil(1000 * (plan.durationMs + OVERTIME_MS), () => isDone).catch(failed);
    if (!isDone) judge.fail('heals', 0, 'an episode does not end');
    this.#clients.finish();
    return this.#result();
  }

  async #runEpisodes(): Promise<void> {
    const { world, plan } = this.#context;
    let episodesMin = 2;
    for (let index = 0; index < episodesMin || world.nowMs < plan.durationMs; index++) {
      if (plan.singleFault && index > 0) {
        await runSingleFault(this.#target, this.#episodes);
        this.#setAside.endEpisode();
        break;
      }
      const episode = await this.#episodes.run(index);
      this.#addLine('run', 'the faults have ended');
      await settle(this.#target, episode);
      if (healthProblem(this.#target.platform.main) !== null) return;
      this.#addLine('run', 'the cluster is healthy');
      this.#beginEpisode();
      if (!(await this.#episodes.restoreAfter(index))) continue;
      if (healthProblem(this.#target.platform.main) !== null) return;
      episodesMin = index + 2;
      this.#beginEpisode();
    }
    const { main } = this.#target.platform;
    const verdicts = () => withoutChosenRestore(main, verdictsOf(main));
    main.backups.isCommandFlaky = false;
    await until(this.#context, () => keptProblems(verdicts()).length === 0, CLEAR_MS);
    this.#verdicts.checkHealed(verdicts());
  }

  async #watchVerdicts(): Promise<never> {
    const { platform, ledger } = this.#target;
    for (;;) {
      await sleep(this.#context, 1000);
      this.#verdicts.observe(this.#context.world.nowMs, ledger.counts, () =>
        verdictsOf(platform.main),
      );
    }
  }

  #beginEpisode(): void {
    const { platform, membership, lineage, images } = this.#target;
    const { leader, pods } = platform.main;
    this.#setAside.endEpisode();
    lineage.beginEpisode();
    membership.beginEpisode(leader!.member!.membership.committedVersion());
    if (this.#context.plan.classes.includes('oldImage'))
      images.push({ cluster: lineage.active!, volumes: pods.map(({ volume }) => volume.clone()) });
  }

  #addLine(source: string, text: string): void {
    const { world } = this.#context;
    if (world.halted) return;
    const line = `${(world.nowMs / 1000).toFixed(3)} ${source}: ${text}`;
    if (ELECTED.test(text)) this.#elections += 1;
    world.digest(hashText(source));
    this.#options.onLog?.(line);
    if (this.#log.push(line) > LOG_LINES_MAX) this.#log.shift();
  }

  #result(): SimResult {
    const { seed, plan, world, judge, network } = this.#context;
    const { platform, ledger, membership } = this.#target;
    const { violation } = judge;
    const restarts = platform.main.slots.reduce((sum, pod) => sum + pod.starts, 0);
    const calls = this.#clients.counts;
    const counts = {
      ...calls,
      operations: calls.operations + ledger.counts.operations,
      acknowledged: calls.acknowledged + ledger.counts.acknowledged,
      restarts,
      elections: this.#elections,
      membershipChanges: membership.changes,
    };
    return {
      ok: violation === null,
      seed,
      stack: this.#options.stack ?? 'core',
      plan,
      violation,
      hash: world.hash,
      stats: episodeStats(world, judge, network, counts),
      faults: this.#episodes.records,
      operations: this.#clients.called,
      trace: [],
      log: this.#log,
    };
  }
}
