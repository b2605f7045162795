// The small parts that links are made of.

import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { everyKind } from '../../../test/core/conformance/transport-messages.ts';
import { ByteWriter } from '../engine/wire/bytes.ts';
import { encodeMessages } from '../engine/wire/message.ts';
import type { LinkEvent } from '../engine/wire/transport.ts';
import { formatAddress, parseAddress } from './address.ts';
import { Backoff } from './backoff.ts';
import { EventLimiter } from './event-limiter.ts';
import { LinkEventQueue } from './link-event-queue.ts';
import { messageBytes } from './message-size.ts';
import { formatProblem, socketProblem } from './tcp/problems.ts';

describe('addresses', () => {
  test.each([
    ['10.0.0.1:7001', { host: '10.0.0.1', port: 7001 }],
    ['node-b.example:0', { host: 'node-b.example', port: 0 }],
    ['[::1]:65535', { host: '::1', port: 65535 }],
  ])('%s is read and written back', (address, parsed) => {
    assert.deepEqual(parseAddress(address), parsed);
    assert.equal(formatAddress(parsed), address);
  });

  test.each([
    '',
    'b',
    'b:',
    ':1',
    'b:65536',
    'b:-1',
    'b:1x',
    '::1:7',
    'http://b:1',
    'a b:1',
    'b:1\n',
  ])('%j is refused with a typed error', address => {
    assert.throws(() => parseAddress(address), { name: 'TransportError', code: 'BAD_ADDRESS' });
  });
});

describe('Backoff', () => {
  test('waits double up to the bound and begin anew after a reset', () => {
    const backoff = new Backoff({ minMs: 10, maxMs: 60 }, () => 1);
    assert.deepEqual(
      [1, 2, 3, 4, 5].map(() => backoff.next()),
      [10, 20, 40, 60, 60],
    );
    backoff.reset();
    assert.equal(backoff.next(), 10);
  });

  test('the jitter never takes more than half of a wait', () => {
    const backoff = new Backoff({ minMs: 10, maxMs: 1000 }, () => 0);
    assert.deepEqual(
      [1, 2, 3].map(() => backoff.next()),
      [5, 10, 20],
    );
  });
});

describe('EventLimiter', () => {
  test('repeats within the interval are counted, other peers and codes are not held up', () => {
    const said: LinkEvent[] = [];
    let now = 0;
    const limiter = new EventLimiter(event => said.push(event), { now: () => now, intervalMs: 5 });
    limiter.emit('PEER_LOST', 2, 'one');
    limiter.emit('PEER_LOST', 2, 'two');
    limiter.emit('PEER_LOST', 3, 'three');
    limiter.emit('PEER_REFUSED', 2, 'four');
    now = 5;
    limiter.emit('PEER_LOST', 2, 'five');
    assert.deepEqual(
      said.map(event => event.message),
      [
        'PEER_LOST one',
        'PEER_LOST three',
        'PEER_REFUSED four',
        'PEER_LOST five (1 more like this)',
      ],
    );
  });

  test('a dead peer is logged ever more rarely, until the reason changes or it has connected', () => {
    const seconds: number[] = [];
    let now = 0;
    const record = ({ code }: LinkEvent) => code === 'PEER_UNREACHABLE' && seconds.push(now);
    const limiter = new EventLimiter(record, { now: () => now, intervalMs: 5 });
    for (; now < 9000; now++) {
      if (now === 8900) limiter.emit('PEER_CONNECTED', 2, 'back');
      limiter.emit('PEER_UNREACHABLE', 2, now < 8000 ? 'refused' : 'no route');
    }
    assert.deepEqual(seconds, [0, 60, 780, 4380, 7980, 8000, 8060, 8780, 8900, 8960]);
  });
});

describe('Notices', () => {
  test('repeats of a turn are told once, changes in their order', () => {
    const runs: (() => void)[] = [];
    const told: string[] = [];
    const events = {
      receive: () => {},
      connected: (peer: number) => told.push(`up ${peer}`),
      unreachable: (peer: number) => told.push(`down ${peer}`),
    };
    const notices = new LinkEventQueue(
      run => runs.push(run),
      () => events,
    );
    notices.add('unreachable', 1);
    notices.add('unreachable', 2);
    notices.add('unreachable', 1);
    notices.add('connected', 1);
    notices.add('unreachable', 1);
    assert.deepEqual([told, runs.length], [[], 1]);
    runs[0]!();
    assert.deepEqual(told, ['down 1', 'down 2', 'up 1', 'down 1']);
    notices.add('unreachable', 1);
    assert.equal(runs.length, 2);
  });
});

describe('socketProblem', () => {
  test('says in words that data was corrupted in transit', () => {
    const message =
      '80BC306BF77F0000:error:0A0003FC:SSL routines:ssl3_read_bytes:sslv3 alert bad record mac:../deps/rec.c:1601:\n';
    const error = Object.assign(new Error(message), { code: 'ERR_SSL_SSLV3_ALERT_BAD_RECORD_MAC' });
    assert.match(formatProblem(socketProblem(error)), /^data was corrupted in transit/);
  });
});

describe('messageBytes', () => {
  test('is never below the encoded size of any kind of message', () => {
    for (const message of everyKind(2 ** 50, 2 ** 50 + 1)) {
      const writer = new ByteWriter();
      encodeMessages(writer, [message]);
      assert.ok(messageBytes(message) >= writer.length, message.kind);
      assert.ok(messageBytes(message) <= writer.length + 300, message.kind);
    }
  });
});
