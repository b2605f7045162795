// Peer scopes over real sockets. test/compat/released/scope.long.test.ts has the rolling update.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import type { Answer, MemberProof } from '../../../src/core/replica/peer-options.ts';
import { tcpTransport } from '../../../src/core/replica/system-transport.ts';
import { Authority } from '../../support/certificates.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

const directory = suiteDirectory();
const ca = new Authority(directory);
const { certFile, keyFile } = ca.issue('member', ['127.0.0.1']);

/** Two nodes of one cluster that dial each other. If `hasMoved`, the second is recorded at another address. */
async function pair(proof: MemberProof, scopes: readonly string[], hasMoved: boolean) {
  const addresses = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
  const peers = [1, 2].map(id => ({ id, birth: id, address: addresses[id - 1]! }));
  const members = [peers[0]!, { ...peers[1]!, address: addresses[hasMoved ? 2 : 1]! }];
  const nodes = peers.map(async ({ id, address }, i) => {
    const log = vi.fn();
    const met = vi.fn();
    const connected = vi.fn();
    const kind = tcpTransport({ ...proof, ...(scopes[i] && { scope: scopes[i] }) });
    const transport = kind.create({ clusterId: 1, nodeId: id, address, log });
    onTestFinished(() => transport.close());
    const shared = { cluster: 7, index: 1, members, origin: null, returns: false, isLed: false };
    const versions = { formats: WIRE_VERSION, reads: WIRE_VERSION };
    const introduction = { ...shared, ...versions, birth: id, run: id, address };
    transport.guard({ introduction, addressesOf: () => [], refusal: () => null, met });
    await transport.start({ receive() {}, unreachable() {}, connected });
    transport.setPeers(peers);
    const probe = () => new Promise<Answer>(resolve => transport.ask(addresses[1 - i]!, resolve));
    return { log, met, connected, probe };
  });
  return Promise.all(nodes);
}

describe.each([
  ['a secret', { secret: 'the secret of all members' }],
  ['certificates', { tls: { certFile, keyFile, caFile: ca.certFile } }],
])('with %s', (_, proof) => {
  test.each([
    [['a', 'a'], true],
    [['', ''], true],
    [['a', ''], false],
  ])('the scopes %j connect (moved: %s)', async (scopes, hasMoved) => {
    for (const { probe, connected } of await pair(proof, scopes, hasMoved)) {
      await until('it connects', () => connected.mock.calls.length > 0);
      expect((await probe()).problem).toBeNull();
    }
  });

  test.each([
    [['a', 'b'], false],
    [['a', ''], true],
    [['', 'a'], true],
  ])('the scopes %j learn nothing from each other (moved: %s)', async (scopes, hasMoved) => {
    for (const { log, probe, met, connected } of await pair(proof, scopes, hasMoved)) {
      await until('it gives advice', () => log.mock.calls.join().includes('the same scope'));
      expect(await probe()).toMatchObject({ problem: expect.any(String), isThere: true });
      expect([...met.mock.calls, ...connected.mock.calls]).toEqual([]);
    }
  });
});

test.each(['', undefined, 'a\n'])('the scope %j is refused', scope => {
  expect(() => tcpTransport({ scope: scope as string })).toThrow('`scope` must be');
});
