// Clients of the key-value store: puts, deletes, ranges, transactions, compactions and watches. The revision-order
// checker verifies their history, and a reference model verifies the watches. Replicas are compared by every answer,
// and periodically by the hash of their whole history.

import type { ReplyCodec } from '../../../core/engine/driver/driver-types.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import {
  type CommandResult,
  CommandTag,
  encodeCommand,
} from '../../../etcd/kv/commands/command.ts';
import { encodeRenewal } from '../../../etcd/kv/commands/lease-commands.ts';
import { isRefusal } from '../../../etcd/kv/mvcc/store.ts';
import { jsonCodec } from '../../../library/node/interfaces/state-machine.ts';
import { explainRevisions } from '../../check/explain.ts';
import { HistoryRecorder } from '../../check/history.ts';
import type { KvOutput, KvRequest, PutRequest } from '../../check/kv-history.ts';
import { checkRevisions } from '../../check/revisions/revision.ts';
import type { Launch } from '../cluster/launch.ts';
import { hasPlace, Replicas } from '../cluster/replicas.ts';
import { LocalReads } from '../oracles/local-reads.ts';
import { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { failExplained, UNDECIDED } from './judge-history.ts';
import { KvModel } from './kv-model.ts';
import { encodeCompaction, encodeGrant, encodeRequest } from './kv-protocol.ts';
import { outputOf } from './kv-results.ts';
import { LeaseKeepers } from './lease-keepers.ts';
import { LeaseModel } from './lease-model.ts';
import { ObservedKvMachine } from './observed-kv-machine.ts';
import { drawSettings, WatchClients } from './watch-clients.ts';
import type { Operation, Surroundings, Workload, WorkloadParts } from './workload.ts';

/** Compactions leave so many revisions: none but the newest, or as many as most watches need. */
const KEEP_REVISIONS = [0, 3, 30, 200] as const;
/** Members remove compacted revisions at different speeds, or not at all. Clients must not notice. */
const SWEEPS = [0, 1, 8, 32] as const;
const COMPACT_FROM = 20;
const STEPS_MAX = 5_000_000;
/** So few that most are granted, used and revoked again and again. */
const LEASES = 4;
/** Some are renewed and run out, others never do. */
const TTLS_S = [1, 3, 3600] as const;
const TAGS = {
  put: CommandTag.PUT,
  delete: CommandTag.DELETE_RANGE,
  txn: CommandTag.TXN,
  revoke: CommandTag.LEASE_REVOKE,
} as const;

/** Null for what no client records: compactions, new leases, and reads of the past. */
type Input = KvRequest | null;

interface Call {
  readonly input: Input;
  /** The recorder's number; -1 for what is not recorded. */
  readonly id: number;
}

export class KvWorkload implements Workload {
  /** Sessions keep whole results, because the checker reads them. */
  readonly replies = jsonCodec as ReplyCodec;
  readonly hands: Replicas;
  readonly hasBirths = true;
  readonly hasPlace = hasPlace;
  readonly #parts: WorkloadParts;
  readonly #history = new HistoryRecorder<KvRequest, KvOutput>();
  readonly #calls: Call[] = [];
  readonly #hashes = new Map<number, number>();
  readonly #model: KvModel;
  readonly #leases: LeaseModel;
  /** The true time, or null while the nodes' clocks cannot be trusted. */
  #now: () => number | null = () => null;
  #expired = 0;
  readonly #watching: ReturnType<typeof drawSettings>;
  #watches: WatchClients | null = null;
  #revision = 1;
  /** The last compaction that was asked for. */
  #compactedAt = 1;
  /** A revision that deleted something. */
  #deletedAt = 1;

  constructor(parts: WorkloadParts) {
    this.#parts = parts;
    this.hands = new Replicas(new LocalReads(parts.judge, parts.applied));
    this.#leases = new LeaseModel(parts.judge, () => this.#now());
    this.#model = new KvModel(this.#leases, lease => this.#expires(lease));
    this.#watching = drawSettings(parts.seed);
  }

  createMachine(process: Process, node: NodeId): Machine {
    const { applied, judge, seed } = this.#parts;
    const sweepPerBatch = Prng.stream(seed, 'sweep', node).pick(SWEEPS);
    return new ObservedKvMachine(
      process,
      { ...this.#watching, sweepPerBatch },
      {
        willApply: commands => this.#model.apply(commands),
        resultApplied: (index, hash, result) => {
          applied.state(node, index, hash);
          this.#model.judge(judge, node, index, result);
        },
        hashed: (revision, hash) => {
          const known = this.#hashes.get(revision);
          if (known === undefined) this.#hashes.set(revision, hash);
          judge.check('A-13', node, known === undefined || known === hash, () => {
            return `the hash of the store at revision ${Math.floor(revision)} differs on node ${node}`;
          });
        },
        restored: watchers => {
          if (watchers > 0) judge.mark('watchAfterRestore');
        },
      },
    );
  }

  launch(launch: Launch): Promise<void> {
    return this.hands.launch(launch);
  }

  begin(surroundings: Surroundings): void {
    this.hands.begin(surroundings);
    const { judge, leaseShare } = this.#parts;
    const { world, plan } = surroundings;
    this.#watches = new WatchClients({ ...surroundings, judge, model: this.#model });
    this.#watches.start();
    if (plan.driftPpm === 0) this.#now = () => world.nowMs;
    if (leaseShare > 0) new LeaseKeepers(surroundings).poll();
  }

  caughtUp(nodes: ReadonlySet<NodeId>): boolean {
    return this.#watches?.caughtUp(nodes) ?? true;
  }

  catchUpUs(): number {
    return this.#watches?.replayUs(this.#watching) ?? 0;
  }

  next(number: number, _client: number, chance: Prng): Operation {
    const { readShare, leaseShare } = this.#parts;
    if (leaseShare > 0) {
      // The operations around it stay what they are.
      const own = Prng.stream(this.#parts.seed, 'lease', number);
      if (own.chance(leaseShare)) return this.#useLease(number, own);
    }
    if (chance.chance(readShare)) return { ...this.#of(number, this.#range(chance)), isRead: true };
    if (this.#revision > COMPACT_FROM && chance.chance(0.03)) return this.#compact(number, chance);
    if (this.#revision > COMPACT_FROM && chance.chance(0.03)) return this.#readPast(number, chance);
    const what = chance.float();
    if (what < 0.5) return this.#of(number, this.#put(number, chance));
    if (what < 0.65) return this.#of(number, this.#delete(chance));
    return this.#of(number, this.#txn(number, chance));
  }

  read(machine: Machine, operation: Operation): unknown {
    return (machine as ObservedKvMachine).range(operation.input as KvRequest & { kind: 'range' });
  }

  called(process: number, operation: Operation): number {
    const input = operation.input as Input;
    this.#calls.push({ input, id: input === null ? -1 : this.#history.call(process, input) });
    return this.#calls.length - 1;
  }

  ok(call: number, answer: unknown): void {
    const { id, input } = this.#calls[call]!;
    const result = answer as CommandResult;
    if (input === null) return this.#markUnrecorded(result);
    // The model has already checked "lease not found". For the history, the call simply had no effect.
    if (isRefusal(result) && 'lease' in input) return this.#history.failed(id);
    const output = outputOf(result);
    this.#revision = Math.max(this.#revision, output.revision);
    const { response } = output;
    if (response.kind === 'delete' && response.deleted > 0) this.#deletedAt = output.revision;
    this.#history.ok(id, output);
  }

  failed(call: number): void {
    const { id } = this.#calls[call]!;
    if (id >= 0) this.#history.failed(id);
  }

  unknown(call: number): void {
    const { id } = this.#calls[call]!;
    if (id >= 0) this.#history.unknown(id);
  }

  finish(): void {
    const { judge } = this.#parts;
    const history = this.#history.history();
    // The log tells which writes of unknown outcome took effect: no need to search for them.
    const events = this.#model.revisions;
    const result = checkRevisions(history, { events, stepsMax: STEPS_MAX });
    judge.count('A-24');
    if (result.verdict === 'illegal') failExplained(judge, explainRevisions(history, result)!);
    judge.check(UNDECIDED, 0, result.verdict !== 'undecided', () => {
      return `${STEPS_MAX} search steps did not determine which writes of unknown outcome took effect`;
    });
    if (this.#model.keysRevoked > 0) judge.mark('leaseWithKeysRevoked');
    if (this.#leases.expired > 0) judge.mark('leaseExpired');
    this.#watches?.finish();
  }

  /** Records a lease expiry in the history as a revocation whose outcome is unknown. */
  #expires(lease: number): void {
    this.#expired += 1;
    this.#history.call(-this.#expired, { kind: 'revoke', lease });
  }

  #markUnrecorded(result: CommandResult): void {
    const { judge } = this.#parts;
    if (!isRefusal(result)) judge.mark('pastReadOrCompacted');
    else if (result.text.endsWith('compacted')) judge.mark('refusedAsCompacted');
  }

  #compact(number: number, chance: Prng): Operation {
    const some = Math.max(1, this.#revision - chance.pick(KEEP_REVISIONS));
    // A deletion can be watched from the compacted revision, and is easily lost there.
    const revision = chance.chance(0.5) ? this.#deletedAt : some;
    const data = encodeCommand(CommandTag.COMPACT, encodeCompaction(revision));
    this.#model.learn(data, { compact: revision }, 'A-33');
    this.#compactedAt = revision;
    return { number, isRead: false, data, input: null };
  }

  /** In the log, where it races compactions: its answer must be the same on every node. */
  #readPast(number: number, chance: Prng): Operation {
    const revision = Math.max(1, this.#compactedAt + chance.between(-3, 3));
    const range: KvRequest = { kind: 'range', key: 'k', rangeEnd: 'l', revision };
    const txn: KvRequest = { kind: 'txn', compare: [], success: [range], failure: [] };
    const data = encodeCommand(CommandTag.TXN, encodeRequest(txn));
    this.#model.learn(data, txn, 'A-33');
    return { number, isRead: false, data, input: null };
  }

  /** Draws a lease operation. The lease may not exist, and then a refusal is the correct answer. */
  #useLease(number: number, chance: Prng): Operation {
    const lease = 1 + chance.below(LEASES);
    const what = chance.float();
    if (what < 0.25) return this.#grant(number, lease, chance);
    if (what > 0.9) return this.#renew(number, lease);
    if (what < 0.4) return this.#of(number, { kind: 'revoke', lease });
    return this.#of(number, { ...this.#put(number, chance), lease });
  }

  #renew(number: number, lease: number): Operation {
    return { number, isRead: false, data: encodeRenewal([BigInt(lease)]), input: null };
  }

  #grant(number: number, lease: number, chance: Prng): Operation {
    const ttl = chance.pick(TTLS_S);
    const data = encodeCommand(CommandTag.LEASE_GRANT, encodeGrant(lease, ttl));
    this.#model.learn(data, { grant: lease, ttlMs: ttl * 1000 }, 'A-32');
    return { number, isRead: false, data, input: null };
  }

  #of(number: number, request: KvRequest): Operation {
    const bytes = encodeRequest(request);
    if (request.kind === 'range') return { number, isRead: false, data: bytes, input: request };
    const tag = TAGS[request.kind as keyof typeof TAGS];
    const data = encodeCommand(tag, bytes);
    this.#model.learn(data, request, 'lease' in request ? 'A-32' : null);
    return { number, isRead: false, data, input: request };
  }

  #key(chance: Prng): string {
    return `k${chance.below(this.#parts.keys)}`;
  }

  #range(chance: Prng): KvRequest {
    if (chance.chance(0.7)) return { kind: 'range', key: this.#key(chance) };
    return { kind: 'range', key: 'k', rangeEnd: 'l' };
  }

  #put(number: number, chance: Prng): PutRequest {
    return { kind: 'put', key: this.#key(chance), value: `v${number}` };
  }

  #delete(chance: Prng): KvRequest {
    if (chance.chance(0.8)) return { kind: 'delete', key: this.#key(chance) };
    return { kind: 'delete', key: this.#key(chance), rangeEnd: 'k5' };
  }

  #txn(number: number, chance: Prng): KvRequest {
    const key = this.#key(chance);
    const other = this.#key(chance);
    const put = (name: string, i: number): KvRequest => {
      return { kind: 'put', key: name, value: `v${number}.${i}` };
    };
    // One key twice in one transaction is refused.
    const success = other === key ? [put(key, 1)] : [put(key, 1), put(other, 2)];
    const guess = Math.max(0, this.#revision - chance.below(4));
    return {
      kind: 'txn',
      compare: [
        chance.chance(0.5)
          ? { key, target: 'mod', relation: chance.pick(['<', '>', '!=']), operand: guess }
          : { key, target: 'version', relation: '=', operand: 0 },
      ],
      success,
      failure: [{ kind: 'range', key }],
    };
  }
}
