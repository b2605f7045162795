// The callers of a cluster of lists. Each command has its own number, and its result is its position in the list.

import assert from 'node:assert/strict';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import type { ProposalSink } from '../../../src/core/engine/driver/driver-types.ts';
import { readReply } from '../../../src/library/node/formats/reply.ts';
import type { Dice } from '../../support/dice.ts';
import { IDS, type ListNode, type Member } from './threaded-cluster.ts';

type Attempt = (node: ListNode) => Promise<unknown>;

export class Clients {
  readonly failures: unknown[] = [];
  pending = 0;
  readonly #dice: Dice;
  /** The position of each acknowledged command. */
  readonly #positions = new Map<number, number>();
  readonly #notApplied: number[] = [];
  readonly #reads: (readonly number[])[] = [];
  /** The commands that may be sent again, to any node, each with its number. */
  readonly #retries: [number, Attempt][] = [];
  readonly #sessions: { readonly id: number; sequence: number }[] = [];
  #lastItem = 0;
  #acknowledged = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** Makes one random call, unless the member's service is blocked. */
  call({ node, service, isWorkerBusy }: Member): void {
    if (service.isFrozen) return;
    const dice = this.#dice;
    const item = ++this.#lastItem;
    const session = dice.pick(this.#sessions.slice(-3));
    switch (dice.pick(['plain', 'key', 'session', 'session', 'retry', 'retry', 'read', 'query'])) {
      case 'plain':
        return this.#track(this.#write(item, node.propose(item)), item);
      case 'key':
        return this.#retriable(node, item, to => to.propose(item, { key: `key ${item}` }));
      case 'session': {
        if (session === undefined || dice.chance(0.2)) return this.#track(this.#openSession(node));
        const sequence = ++session.sequence;
        return this.#retriable(node, item, async to => {
          const reply = await answerOf(sink =>
            to.driver.proposeInSession(session.id, sequence, jsonCodec.encode(item), sink),
          );
          return readReply(reply as Uint8Array, jsonCodec);
        });
      }
      case 'retry':
        return this.retry(node, dice.pick(this.#retries.slice(-10)));
      case 'read':
        return this.#track(this.#read(node));
      case 'query':
        return checkQueries(node, isWorkerBusy);
    }
  }

  retry(node: ListNode, known: [number, Attempt] | undefined): void {
    if (known !== undefined) this.#track(this.#write(known[0], known[1](node)));
  }

  /** Sends each command that has a key or a session again. */
  retryAll(node: ListNode): void {
    for (const known of this.#retries) this.retry(node, known);
  }

  /** Compares all answers with the final list. */
  check(items: readonly number[]): void {
    assert.ok(this.#positions.size > 20, 'the cluster has made progress');
    assert.deepEqual(items, [...new Set(items)], 'no command is applied twice');
    for (const [item, position] of this.#positions) assert.equal(items[position - 1], item);
    for (const item of this.#notApplied)
      assert.ok(!items.includes(item), `${item} was not applied`);
    for (const read of this.#reads) assert.deepEqual(read, items.slice(0, read.length));
  }

  #retriable(node: ListNode, item: number, attempt: Attempt): void {
    this.#retries.push([item, attempt]);
    this.retry(node, [item, attempt]);
  }

  async #write(item: number, call: Promise<unknown>): Promise<void> {
    const position = (await call) as number;
    assert.equal(position, this.#positions.get(item) ?? position, 'a retry gets the first result');
    this.#positions.set(item, position);
    this.#acknowledged = Math.max(this.#acknowledged, position);
  }

  async #openSession(node: ListNode): Promise<void> {
    const id = (await answerOf(sink => node.driver.openSession(sink))) as number;
    this.#sessions.push({ id, sequence: 0 });
  }

  async #read(node: ListNode): Promise<void> {
    const before = this.#acknowledged;
    const items = await node.read(machine => [...machine.items]);
    assert.ok(items.length >= before, 'a read sees all that was acknowledged before it');
    this.#reads.push(items);
  }

  /** @param item A command that is sent only once. */
  #track(call: Promise<void>, item?: number): void {
    this.pending += 1;
    void call
      .catch(error => {
        const isFault = error instanceof KontikiError && FAULT_CODES.includes(error.code);
        if (!isFault) this.failures.push(error);
        else if (item !== undefined && error.outcome === 'not-applied') this.#notApplied.push(item);
      })
      .then(() => this.pending--);
  }
}

/** No session is evicted here, so SESSION_EXPIRED is not among them. */
const FAULT_CODES = [
  'TIMEOUT',
  'NO_LEADER',
  'NOT_LEADER',
  'LEADER_CHANGED',
  'RESULT_LOST',
  'STOPPED',
  'TRANSFER_IN_PROGRESS',
  'SEQUENCE_TOO_OLD',
];

function answerOf(call: (sink: ProposalSink) => void): Promise<unknown> {
  return new Promise((applied, failed) => call({ applied, failed }));
}

/** Each synchronous query gets its own answer. That of a busy worker may be old or missing. */
export function checkQueries(node: ListNode, isWorkerBusy: boolean): void {
  const { raft } = node.report();
  assert.equal(raft.id, node.id);
  const entry = node.driver.entryAt(raft.last.index);
  assert.equal(entry?.index ?? raft.last.index, raft.last.index);
  if (isWorkerBusy) return;
  // The shared status may be a tick behind.
  assert.ok(raft.currentTerm >= node.driver.term);
  assert.deepEqual(
    node.members.list().map(({ id }) => id),
    IDS,
  );
}
