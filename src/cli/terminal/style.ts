// Colours, for terminals only. NO_COLOR (no-color.org) turns them off; --no-color sets it.

import { styleText } from 'node:util';
import type { CliStream, Environment } from './context.ts';

type Paint = (text: string) => string;

export interface Style {
  readonly bold: Paint;
  readonly dim: Paint;
  readonly red: Paint;
  readonly green: Paint;
  readonly yellow: Paint;
}

/** styleFor() has checked the stream. */
const paint =
  (name: keyof Style): Paint =>
  text =>
    styleText(name, text, { validateStream: false });
const plain: Paint = text => text;

export const NO_STYLE: Style = {
  bold: plain,
  dim: plain,
  red: plain,
  green: plain,
  yellow: plain,
};

const COLOURS: Style = {
  bold: paint('bold'),
  dim: paint('dim'),
  red: paint('red'),
  green: paint('green'),
  yellow: paint('yellow'),
};

export function styleFor(stream: CliStream, env: Environment): Style {
  const wanted = stream.isTTY === true && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
  return wanted ? COLOURS : NO_STYLE;
}
