// Makes the memory transports of one test report their peers' presence, as the TCP transport does.

import { onTestFinished, vi } from 'vitest';
import { MemoryTransport } from '../../src/core/transport/memory-transport.ts';

/** A closed transport is gone, and so is one behind a cut link, as with a firewall that rejects. A stalled one is silent. */
export function giveCrashHints(): void {
  const { start } = MemoryTransport.prototype;
  const spy = vi.spyOn(MemoryTransport.prototype, 'start');
  spy.mockImplementation(function (this: MemoryTransport, events) {
    return start.call(this, {
      ...events,
      connected: peer => {
        events.presence?.(peer, 'connected');
        events.connected?.(peer);
      },
      unreachable: peer => {
        events.unreachable(peer);
        if (!this.isUp(peer)) events.presence?.(peer, 'gone');
      },
    });
  });
  onTestFinished(() => spy.mockRestore());
}
