// Parses the logging flags: level, format, outputs and rotation.

import { isLevel, type Level, type LogFormat } from '../../etcd/server/config/logger.ts';
import { usageError } from '../terminal/report.ts';
import { type GivenValue, isOn, listOf } from './go-flags.ts';
import type { Rotation } from './log-file.ts';
import type { Given } from './serve-flags.ts';

/** Under systemd, standard error is the journal. */
const STREAMS = new Map<string, 'stderr' | 'stdout'>([
  ['default', 'stderr'],
  ['stderr', 'stderr'],
  ['/dev/stderr', 'stderr'],
  ['systemd/journal', 'stderr'],
  ['stdout', 'stdout'],
  ['/dev/stdout', 'stdout'],
]);
const ROTATION_DEFAULTS: Rotation = {
  maxsize: 100,
  maxage: 0,
  maxbackups: 0,
  localtime: false,
  compress: false,
};

export interface LogSettings {
  readonly level: Level;
  readonly format: LogFormat;
  readonly streams: readonly ('stderr' | 'stdout')[];
  readonly files: readonly string[];
  readonly rotation: Rotation | null;
}

/** Parses the settings of the log. Throws a CliError. */
export function logSettings(given: Given): LogSettings {
  const value = given.get('log-outputs');
  const outputs = value?.text ? listOf(value) : ['default'];
  const streams = [...new Set(outputs.flatMap(output => STREAMS.get(output) ?? []))];
  const files = [...new Set(outputs.filter(output => !STREAMS.has(output)))];
  const rotates = files.length > 0 && isOn(given, 'enable-log-rotation');
  const rotation = rotates ? rotationOf(given.get('log-rotation-config-json')) : null;
  return {
    level: levelOf(given),
    format: formatOf(given.get('log-format')),
    streams,
    files,
    rotation,
  };
}

export function logWarnings({ files }: LogSettings, given: Given): string[] {
  if (files.length > 0) return [];
  const idle = ['enable-log-rotation', 'log-rotation-config-json'].flatMap(
    name => given.get(name) ?? [],
  );
  return idle.map(({ source }) => `${source} has no effect here: --log-outputs names no file`);
}

function formatOf(value: GivenValue | undefined): LogFormat {
  const text = value?.text || 'json';
  if (text === 'json' || text === 'console') return text;
  throw usageError(`${value!.source}: ${JSON.stringify(text)} is neither json nor console.`);
}

function levelOf(given: Given): Level {
  const value = given.get('log-level');
  const text = isOn(given, 'debug') ? 'debug' : value?.text.toLowerCase() || 'info';
  // etcd's levels above error map to error, which includes their messages.
  if (['dpanic', 'panic', 'fatal'].includes(text)) return 'error';
  if (isLevel(text)) return text;
  throw usageError(
    `${value!.source}: ${JSON.stringify(text)} is none of debug, info, warn, error.`,
  );
}

function rotationOf(value: GivenValue | undefined): Rotation {
  if (!value?.text) return ROTATION_DEFAULTS;
  try {
    const entries = Object.entries(JSON.parse(value.text)).map(checkedEntry);
    const rotation = { ...ROTATION_DEFAULTS, ...Object.fromEntries(entries) };
    return { ...rotation, maxsize: rotation.maxsize || ROTATION_DEFAULTS.maxsize };
  } catch (error) {
    const example = `--log-rotation-config-json='${JSON.stringify(ROTATION_DEFAULTS)}'`;
    throw usageError(`${value.source}: ${(error as Error).message}.`, [example]);
  }
}

function checkedEntry([key, value]: [string, unknown]): [string, unknown] {
  const name = key.toLowerCase() as keyof Rotation;
  if (typeof value === typeof ROTATION_DEFAULTS[name] && Number(value) >= 0) return [name, value];
  throw new Error(`"${key}": ${JSON.stringify(value)} is not understood`);
}
