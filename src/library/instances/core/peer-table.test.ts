import { expect, test } from 'vitest';
import type { KnownMember } from '../../../core/engine/wire/introduction.ts';
import type { InstanceSettings } from './io.ts';
import { PeerTable } from './peer-table.ts';

test('a refusal proves the crash of a voter only if the probe began after the voter was known', () => {
  const peers = new PeerTable({ address: 'a', lostAfterMs: 30_000 } as InstanceSettings);
  const voter = { id: 2, birth: 1, address: 'b' };
  const refuse = (knownVoters: KnownMember[]) => {
    peers.advanceTime(1000, new Set(['b']), []);
    expect(peers.tryStartProbe('b', 1, knownVoters)).toBe(true);
    peers.probeEnded({ kind: 'answered', address: 'b', problem: 'refused', isRefused: true });
  };
  refuse([]);
  refuse([]);
  expect([peers.isRefusing('b'), peers.hasRefusedFor(voter)]).toEqual([true, false]);
  refuse([voter]);
  expect(peers.hasRefusedFor(voter)).toBe(true);
});
