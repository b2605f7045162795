import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../core/engine/wire/crc32c.ts';
import { type Announcement, contentOf, internalCommandData } from '../../formats/envelope.ts';
import { DivergenceCheck } from './divergence-check.ts';
import { decodeChecksumFile, digestOf, encodeChecksumFile } from './result-checksums.ts';

/** Nodes that hear one log; each answers every command with what `answer` says. */
class Log {
  readonly audits = new Map<number, DivergenceCheck>();
  readonly failed = new Map<number, string>();
  readonly logged: string[] = [];
  readonly #said: Announcement[] = [];
  readonly #answer: (node: number, index: number) => number;
  /** Nodes of the release before. */
  older: number[] = [];
  #index = 0;

  constructor(nodes: number[], answer: (node: number, index: number) => number, versions = [1]) {
    this.#answer = answer;
    for (const id of nodes) {
      const divergenceCheck = new DivergenceCheck({
        id,
        version: versions[id - 1] ?? versions[0]!,
        voters: () => nodes,
        hashOf: reply => crc32c(reply),
        announce: note => this.#said.push(note),
        log: (_, text) => this.logged.push(`${id}: ${text}`),
        commandAt: index => `command ${index}`,
      });
      this.audits.set(id, divergenceCheck);
    }
  }

  commands(count: number): void {
    for (let i = 0; i < count; i++) {
      const index = ++this.#index;
      for (const [id, divergenceCheck] of this.#running()) {
        divergenceCheck.recordResult(index, Uint8Array.of(this.#answer(id, index)));
      }
    }
  }

  /** The mark, and all that the nodes say about it. */
  mark(): void {
    this.#hear({ kind: 'mark' });
    for (let note = this.#said.shift(); note !== undefined; note = this.#said.shift()) {
      this.#hear(note);
    }
    for (const [, divergenceCheck] of [...this.#running(), ...this.#running()])
      divergenceCheck.tick();
  }

  #hear(said: Announcement): void {
    const index = ++this.#index;
    const { note } = contentOf(internalCommandData(said)) as { note: Announcement };
    if (note.kind === 'answers' && this.older.includes(note.node))
      Reflect.deleteProperty(note, 'indexes');
    for (const [id, divergenceCheck] of this.#running()) {
      try {
        divergenceCheck.applyAnnouncement(index, note);
      } catch (error) {
        this.failed.set(id, (error as Error).message);
      }
    }
  }

  #running() {
    return [...this.audits].filter(([id]) => !this.failed.has(id));
  }
}

/** The first mark begins, the second one compares. */
function compare(log: Log): Log {
  log.mark();
  log.commands(10);
  log.mark();
  return log;
}

describe('the audit', () => {
  test('is content with equal answers', () => {
    const log = compare(new Log([1, 2, 3], (_, index) => index));
    expect([log.failed.size, log.logged]).toEqual([0, []]);
  });

  test('stops the odd one, and names the first answer that differs', () => {
    const log = compare(new Log([1, 2, 3], (node, index) => (node === 1 && index >= 5 ? 0 : 9)));
    expect([...log.failed.keys()]).toEqual([1]);
    expect(log.failed.get(1)).toMatch(/^NON_DETERMINISTIC_APPLY: .* command 5 differently/);
    expect(log.logged).toHaveLength(2);
    expect(log.logged[0]).toContain('node 1 answered command 5 differently');
  });

  test('stops nobody while no majority agrees', () => {
    for (const nodes of [
      [1, 2],
      [1, 2, 3],
      [1, 2, 3, 4],
    ]) {
      const log = compare(new Log(nodes, node => (nodes.length === 4 ? node % 2 : node)));
      expect(log.failed.size).toBe(0);
      expect(log.logged).toHaveLength(nodes.length);
      expect(log.logged[0]).toContain('the correct one is unknown');
    }
  });

  test('compares the answers before the first mark', () => {
    const log = new Log([1, 2, 3], (node, index) => (node === 3 && index === 2 ? 0 : 9));
    log.commands(3);
    log.mark();
    expect([...log.failed.keys()]).toEqual([3]);
  });

  test('stops nobody when each node is the odd one at another command', () => {
    const log = compare(new Log([1, 2, 3], (node, index) => (index === node + 2 ? 0 : 9)));
    expect(log.failed.size).toBe(0);
    expect(log.logged).toHaveLength(3);
  });

  test('understands the lists of the release before, which name no indexes', () => {
    const log = new Log([1, 2, 3], (node, index) => (node === 1 && index === 5 ? 0 : 9));
    log.older = [2, 3];
    expect(compare(log).failed.get(1)).toContain('command 5 differently');
  });

  test('drops kept answers that are damaged, or beyond the end of the log', () => {
    const kept = [{ version: 1, since: 2, indexes: [3, 300], hashes: [7, 0xffff_ffff] }];
    expect(decodeChecksumFile(encodeChecksumFile(kept))).toEqual(kept);
    expect(decodeChecksumFile(encodeChecksumFile(kept).replace('1', '2'))).toEqual([]);
    const { audits } = new Log([1, 2], () => 0);
    audits.get(1)!.load(299, kept);
    audits.get(2)!.load(300, kept);
    expect([...audits.values()].map(divergenceCheck => divergenceCheck.unconfirmed())).toEqual([
      [],
      kept,
    ]);
  });

  test('does not compare versions with each other', () => {
    const log = compare(new Log([1, 2, 3], node => (node === 1 ? 1 : 0), [2, 1, 1]));
    expect([log.failed.size, log.logged]).toEqual([0, []]);
  });

  test('does not compare what was answered before the node started, or before a snapshot', () => {
    const log = new Log([1, 2, 3], node => (node === 1 ? 1 : 0));
    log.audits.get(1)!.replayingUpTo(11);
    log.mark();
    log.commands(10);
    log.mark();
    expect(log.failed.size).toBe(0);
    log.commands(10);
    log.audits.get(1)!.restored(30);
    log.mark();
    expect(log.failed.size).toBe(0);
    log.commands(1);
    log.mark();
    expect(log.failed.size).toBe(1);
  });
});

test('a member that becomes a standby within a window does not take its replay for the whole window', () => {
  const log = new Log([1, 2], () => 0);
  const check = log.audits.get(1)!;
  const reply = Uint8Array.of(0);
  check.applyAnnouncement(1, { kind: 'mark' });
  check.recordResult(2, reply);
  check.replayingJournal(5);
  check.recordResult(3, reply);
  check.applyAnnouncement(4, { kind: 'mark' });
  const hash = digestOf({
    version: 1,
    since: 0,
    indexes: [2, 3],
    hashes: [crc32c(reply), crc32c(reply)],
  });
  check.applyAnnouncement(5, {
    kind: 'digest',
    node: 2,
    version: 1,
    mark: 4,
    hash,
    ignoresWording: true,
  });
  expect(check.replay.changed).toBeNull();
});
