// A name server on loopback with A and SRV records.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const HEADER_BYTES = 12;
const A = 1;
const SRV = 33;

/** In place of a record: the query fails. */
export const SERVFAIL = 'SERVFAIL';

/** @param recordsOf gives `a.b.c.d` for A records and `host:port` for SRV records. */
export async function nameServer(recordsOf: (name: string) => readonly string[]) {
  const socket = createSocket('udp4', (query, from) =>
    socket.send(answerTo(query, recordsOf), from.port, from.address),
  );
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  return { address: `127.0.0.1:${socket.address().port}`, close: () => void socket.close() };
}

function answerTo(query: Buffer, recordsOf: (name: string) => readonly string[]): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (; query[at] !== 0; at += 1 + query[at]!)
    labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!));
  const type = query.readUInt16BE(at + 1);
  const all = recordsOf(labels.join('.').toLowerCase());
  const records = all.filter(text => text !== SERVFAIL && (text.includes(':') ? SRV : A) === type);
  const flags = all.includes(SERVFAIL) ? 0x8182 : 0x8180;
  const header = words(query.readUInt16BE(0), flags, 1, records.length, 0, 0);
  const answers = records
    .map(dataOf)
    .flatMap(data => [...words(0xc000 | HEADER_BYTES, type, 1, 0, 0, data.length), ...data]);
  return Buffer.from([...header, ...query.subarray(HEADER_BYTES, at + 5), ...answers]);
}

function dataOf(record: string): number[] {
  const [host, port] = record.split(':');
  const labels = host!.split('.');
  if (port === undefined) return labels.map(Number);
  return [
    ...words(0, 0, Number(port)),
    ...labels.flatMap(label => [label.length, ...Buffer.from(label)]),
    0,
  ];
}

function words(...values: number[]): number[] {
  return values.flatMap(value => [value >> 8, value & 0xff]);
}
