// Parses the edited value of a map. Refuses a text that the map would store as something else.

import { messageOf } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { ApiError } from '../../../shared/console/source.ts';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const NUMBER_SHOWN_MAX = 40;

export function parseValue(text: string): unknown {
  const { compact, value, stored } = decode(text);
  const rounded = text.match(STRING_OR_NUMBER)?.find(token => token[0] !== '"' && isRounded(token));
  if (rounded !== undefined)
    throw new ApiError(
      'BAD_REQUEST',
      `The number ${rounded.slice(0, NUMBER_SHOWN_MAX)} is too large to be stored exactly. Write it as a string, or as {"$bigint": "123"}.`,
    );
  // After one invalid tag, the codec takes all tags for plain objects: every Date and Set in the value would be lost.
  if (stored !== compact)
    throw new ApiError(
      'BAD_REQUEST',
      'An object whose only key starts with $ must be a valid tag, such as {"$date": "2030-01-31T00:00:00.000Z"}. Wrap any other such object in {"$plain": ...}.',
    );
  return value;
}

function decode(text: string): { compact: string; value: unknown; stored: string } {
  try {
    // The codec recognizes its tags only in compact JSON.
    const compact = JSON.stringify(JSON.parse(text));
    const value = jsonCodec.decode(Buffer.from(compact));
    if (value === undefined) throw new Error('it is undefined');
    return { compact, value, stored: Buffer.from(jsonCodec.encode(value)).toString() };
  } catch (error) {
    throw new ApiError('BAD_REQUEST', `The value of a map must be JSON: ${messageOf(error)}.`);
  }
}

/** Whether a number overflows, or is an integer that would get other digits. */
function isRounded(token: string): boolean {
  const number = Number(token);
  if (!Number.isFinite(number)) return true;
  return /^-?\d+$/.test(token) && !Number.isSafeInteger(number) && String(number) !== token;
}
