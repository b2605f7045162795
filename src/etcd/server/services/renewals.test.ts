// Keep-alives of many clients, and what they cost the log.

import { beforeEach, expect, test } from 'vitest';
import { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { type RenewalSink, Renewals } from './renewals.ts';

const ID_BYTES = 8;
let entries: { readonly ids: number; readonly sink: ProposalSink }[];
let renewals: Renewals;

beforeEach(() => {
  entries = [];
  const propose = (command: Uint8Array, sink: ProposalSink) =>
    entries.push({ ids: (command.length - 1) / ID_BYTES, sink });
  renewals = new Renewals({ propose } as unknown as ConstructorParameters<typeof Renewals>[0]);
});

class Client implements RenewalSink {
  readonly heard: bigint[] = [];
  failures = 0;
  renewed(id: bigint): void {
    this.heard.push(id);
  }
  renewalFailed(): void {
    this.failures += 1;
  }
}

function apply(at: number): void {
  const { ids, sink } = entries[at]!;
  sink.applied({ revision: 1, ttls: Array.from({ length: ids }, () => 9) }, 0, 0);
}

test('a hundred thousand renewals go one bounded entry at a time, and each client hears its own in order', () => {
  const clients = Array.from({ length: 100 }, () => new Client());
  for (let i = 0; i < 100_000; i++) renewals.renew(BigInt(i), clients[i % 100]!);
  let applied = 0;
  for (; applied < entries.length; applied++) {
    expect(entries).toHaveLength(applied + 1);
    expect(entries[applied]!.ids).toBeLessThanOrEqual(128);
    apply(applied);
  }
  expect(applied).toBeLessThan(800);
  for (const [n, { heard }] of clients.entries()) {
    expect(heard).toEqual(Array.from({ length: 1000 }, (_, i) => BigInt(100 * i + n)));
  }
});

test('a lost entry fails those who are in it, once, and the next ones go on', () => {
  const first = new Client();
  const second = new Client();
  renewals.renew(1n, first);
  renewals.renew(2n, first);
  renewals.renew(3n, first);
  entries[0]!.sink.failed(new KontikiError('NO_LEADER', 'not-applied', 'lost'));
  expect(first.failures).toBe(1);
  renewals.renew(4n, second);
  apply(1);
  apply(2);
  expect([first.heard, second.heard]).toEqual([[2n, 3n], [4n]]);
});
