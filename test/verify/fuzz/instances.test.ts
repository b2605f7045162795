// The messages of instances: the status in each handshake, and the messages between a guest and its leader.

import { expect, test } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import { isVoter } from '../../../src/core/engine/raft/quorum.ts';
import { NO_DATA } from '../../../src/core/engine/raft/types.ts';
import { EMPTY_CONFIG, membersAndGuests } from '../../../src/core/members/address-book.ts';
import { callerOf, perform } from '../../../src/library/instances/calls/requests.ts';
import {
  encodeStatus,
  type InstanceStatus,
  parseStatus,
  promisedVoterSet,
  votersOf,
} from '../../../src/library/instances/core/status.ts';
import {
  decodeGuestMessage,
  encodeGuestMessage,
  type GuestMessage,
} from '../../../src/library/instances/guests/messages.ts';
import {
  decodeMessage as decodeStandbyMessage,
  encodeMessage as encodeStandbyMessage,
} from '../../../src/library/instances/standby/messages.ts';
import { fuzz } from './fuzz.ts';

const CLUSTER = 7;
const CARD: InstanceStatus = {
  name: 'shop',
  id: 1,
  birth: 2,
  serial: 3,
  address: 'a:1',
  zone: '',
  since: 4,
  version: 1,
  isLeaving: false,
  promisedCluster: CLUSTER,
  list: ['a:1'],
  proposes: true,
  founded: 5,
  outlives: [6],
  voterSets: [{ cluster: CLUSTER, halves: [[{ id: 1, birth: 2, address: 'a:1' }]] }],
  state: 'held',
  reads: 12,
  copy: { index: 0, token: 0 },
};

fuzz('status of an instance', {
  inputs: 1000,
  make: mutator =>
    mutator.below(3) === 0
      ? mutator.text(encodeStatus(CARD))
      : String(JSON.stringify(mutator.value(JSON.parse(encodeStatus(CARD))))),
  parse(text) {
    const card = parseStatus(text);
    return card && votersOf(promisedVoterSet(card)).map(({ address }) => address.length);
  },
});

const MEMBERS = new Map([
  [1, { address: 'a:1', birth: 2, instance: { zone: '', since: 4, version: 1 } }],
]);
const LETTERS: readonly GuestMessage[] = [
  { kind: 'here', pageIndex: 1, lacksTables: true },
  { kind: 'call', id: '1/1', request: { do: 'closeSession', session: 1 }, timeoutMs: 0.5 },
  { kind: 'tables', index: 1 },
  { kind: 'applied', id: '1/1', index: 2, term: 1, sharedIndex: 0, result: null },
  { kind: 'failed', id: '1/1', code: 'TIMEOUT', outcome: 'unknown', text: 'late.' },
  { kind: 'tooLarge' },
  {
    kind: 'news',
    term: 1,
    founded: 1,
    after: 1,
    notes: [{ index: 2, term: 1, note: { kind: 'lock', order: { do: 'lift', above: 1 } } }],
    page: {
      index: 1,
      cluster: CLUSTER,
      origin: null,
      formats: 1,
      isGiven: false,
      config: { ...EMPTY_CONFIG, voters: [1] },
      members: MEMBERS,
      guests: MEMBERS,
      wishes: new Map(),
    },
  },
];

/** The JSON form, which a message of any shape has. */
function messageOf(letter: unknown) {
  const message = encodeGuestMessage(CLUSTER, { kind: 'tooLarge' });
  const [head, body] = message.proposals;
  const proposals = [{ ...head!, data: jsonCodec.encode(letter) }, body!];
  return { ...message, proposals, from: 1, to: 2 };
}

/** Uses the fields as a receiver does. */
function receive(letter: GuestMessage): unknown {
  if (letter.kind === 'failed') return new KontikiError(letter.code, letter.outcome, letter.text);
  if (letter.kind === 'call') {
    const sink = { applied() {}, failed() {} };
    return perform(callerOf(sink.applied), { ...letter, data: NO_DATA, sink });
  }
  if (letter.kind !== 'news') return letter;
  const { page, notes } = letter;
  const members = page === null ? [] : [...membersAndGuests(page)];
  return [
    notes.map(({ note }) => note.kind),
    members.map(([id, { address }]) => [isVoter(page!.config, id), address.length]),
  ];
}

test('valid messages of guests and leaders are read, also with fields of a later release', () => {
  for (const letter of LETTERS.map(known => ({ ...known, later: 1 })))
    expect(decodeGuestMessage(CLUSTER, messageOf(letter))?.[0]).toEqual(letter);
});

fuzz('message between a guest and its leader', {
  inputs: 1500,
  make(mutator) {
    const letter = mutator.pick([...LETTERS, LETTERS.at(-1)!, LETTERS.at(-1)!]);
    if (mutator.below(3) > 0) return messageOf(mutator.value(letter));
    const message = messageOf(letter);
    const [head, body] = message.proposals;
    const data = Buffer.from(mutator.text(Buffer.from(head!.data).toString(), ['{"$map":']));
    return { ...message, proposals: [{ ...head!, data }, body!] };
  },
  parse(message) {
    const content = decodeGuestMessage(CLUSTER, message);
    return content && receive(content[0]);
  },
});

const claim = { do: 'claim', name: 'l', id: '1/a', ttlMs: 1000, host: 'h' } as const;
const BINARY_LETTERS: readonly GuestMessage[] = [
  { kind: 'call', id: '1/1', request: { do: 'propose' }, timeoutMs: 5000 },
  { kind: 'clientCall', id: '1/1', request: { do: 'propose' }, timeoutMs: 5000 },
  { kind: 'applied', id: '1/1', index: 2 ** 50, term: 1, sharedIndex: 0 },
  {
    kind: 'news',
    term: 1,
    founded: 1,
    after: 1,
    page: null,
    notes: [
      { index: 2, term: 1, note: { kind: 'lock', order: claim } },
      { index: 3, term: 1, note: { kind: 'lock', order: { do: 'renewMany', tokens: [2] } } },
      { index: 4, term: 1, note: { kind: 'schedule', order: { do: 'pause', name: 's' } } },
    ],
  },
];

const binaryOf = (letter: GuestMessage) => ({
  ...encodeGuestMessage(CLUSTER, letter, NO_DATA),
  from: 1,
  to: 2,
});

test('messages are read as they were sent, whether or not they have a binary form', () => {
  for (const letter of [...LETTERS, ...BINARY_LETTERS])
    expect(decodeGuestMessage(CLUSTER, binaryOf(letter))?.[0]).toEqual(letter);
});

fuzz('binary message between a guest and its leader', {
  inputs: 1500,
  make(mutator) {
    const message = binaryOf(mutator.pick(BINARY_LETTERS));
    const [head, body] = message.proposals;
    const data = Buffer.from(mutator.text(Buffer.from(head!.data).toString('latin1')), 'latin1');
    return { ...message, proposals: [{ ...head!, data }, body!] };
  },
  parse(message) {
    const content = decodeGuestMessage(CLUSTER, message);
    return content && receive(content[0]);
  },
});

const CALLS = encodeStandbyMessage({
  header: {
    from: 1,
    version: 1,
    sentAt: 2,
    items: [{ id: 3, request: { do: 'propose' }, timeoutMs: 4 }],
  },
  data: [Uint8Array.of(5)],
});

fuzz('message of a standby', {
  inputs: 500,
  make: mutator => Buffer.from(mutator.text(Buffer.from(CALLS).toString('latin1')), 'latin1'),
  parse: bytes => decodeStandbyMessage(bytes)?.header.items.map(({ id }) => id.toFixed()) ?? null,
});
