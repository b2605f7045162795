// Serializes the shared maps for a snapshot, as jsonCodec would, but in lines that a node can write and read one at a
// time. JSON strings contain no raw line breaks, and older releases parse the whole value and ignore the breaks.
//
//     {"$map":[
//     ["settings",{"$map":[             a map begins, after a comma unless it is the first
//     ["key","text"],["key","text"]     some entries, after a comma unless they are the first
//     ]}]                               the map ends
//     ]}

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { mapPaced, type Pace } from '../../../core/base/pace.ts';

/** The encoded values, by map name and then by key. */
export type Maps = Map<string, Map<string, string>>;

type Copy = readonly [name: string, keys: readonly string[], texts: readonly string[]];

const OPENING = '{"$map":[';
const LINE_LENGTH = 64 * 1024;
const LINE_BREAK = 0x0a;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Copies the maps now, and serializes the copy lazily. */
export function linesOf(maps: Maps): Iterable<string> {
  return lines([...maps].map(([name, map]) => [name, [...map.keys()], [...map.values()]]));
}

export async function encodeLines(all: Iterable<string>, pace: Pace): Promise<Uint8Array> {
  const pieces = await mapPaced(all, pace, line => encoder.encode(`${line}\n`));
  const image = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  await mapPaced(pieces, pace, piece => {
    image.set(piece, at);
    at += piece.length;
  });
  return image;
}

export async function decodeMaps(image: Uint8Array | undefined, pace: Pace): Promise<Maps> {
  const maps: Maps = new Map();
  if (image === undefined) return maps;
  // Release 0.2 wrote one line.
  if (image[OPENING.length] !== LINE_BREAK) return jsonCodec.decode(image) as Maps;
  await mapPaced(linesIn(image.subarray(OPENING.length + 1)), pace, readerInto(maps));
  return maps;
}

function* lines(copies: readonly Copy[]): Iterable<string> {
  yield OPENING;
  for (const [i, [name, keys, texts]] of copies.entries()) {
    yield `${i === 0 ? '' : ','}[${JSON.stringify(name)},${OPENING}`;
    yield* entryLines(keys, texts);
    yield ']}]';
  }
  yield ']}';
}

function* entryLines(keys: readonly string[], texts: readonly string[]): Iterable<string> {
  for (let i = 0; i < keys.length;) {
    let line = '';
    for (; i < keys.length && line.length < LINE_LENGTH; i++) {
      line += `${i === 0 ? '' : ','}${JSON.stringify([keys[i], texts[i]])}`;
    }
    yield line;
  }
}

/** Yields the lines without their leading commas, and skips lines that only close brackets. */
function* linesIn(bytes: Uint8Array): Iterable<string> {
  let at = 0;
  for (let end = bytes.indexOf(LINE_BREAK); end >= 0; end = bytes.indexOf(LINE_BREAK, at)) {
    const line = decoder.decode(bytes.subarray(at, end));
    if (line[0] !== ']') yield line[0] === ',' ? line.slice(1) : line;
    at = end + 1;
  }
}

function readerInto(maps: Maps): (line: string) => void {
  let map = new Map<string, string>();
  return line => {
    if (line.endsWith(OPENING)) {
      map = new Map();
      maps.set(JSON.parse(`${line}]}]`)[0], map);
    } else for (const [key, text] of JSON.parse(`[${line}]`)) map.set(key, text);
  };
}
