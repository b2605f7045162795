// Links come from anywhere: cut, changed by hand, made by another version. What does not fit is refused
// before a cluster is built of it, so that none of them can hang the page or show another run in silence.

import type { KeptRun } from './player.ts';
import { Problem } from './problem.ts';
import type { Act, Settings, TimedAct } from './run.ts';
import type { Place } from './studio.ts';

export const SERVERS_MAX = 9;
const STEP_MAX = 100_000;
const ACTS_MAX = 5_000;
const CELLS_MAX = 100;
const TEXT_MAX = 200;
const TERM_MAX = 1_000_000;

type Check = (value: unknown) => boolean;

const within =
  (min: number, max: number): Check =>
  value =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
const isFlag: Check = value => typeof value === 'boolean';
const isText: Check = value => typeof value === 'string' && value.length <= TEXT_MAX;
const listOf =
  (max: number, check: Check): Check =>
  value =>
    Array.isArray(value) && value.length <= max && value.every(check);
const optional =
  (check: Check): Check =>
  value =>
    value === undefined || check(value);

const isServer = within(1, SERVERS_MAX);
const isMessage = within(0, Number.MAX_SAFE_INTEGER);
const isDelay = within(1, 1_000);
const isCell: Check = value => isText(value) && /^\d{1,6} /.test(value as string);
const isChange: Check = value => {
  const { kind, node } = Object(value);
  return ['addVoter', 'addLearner', 'remove'].includes(kind) && isServer(node);
};

const SETTINGS: Readonly<Record<keyof Settings, Check>> = {
  seed: within(0, Number.MAX_SAFE_INTEGER),
  servers: isServer,
  voters: isServer,
  preVote: isFlag,
  checkQuorum: isFlag,
  noop: isFlag,
  leaseReads: isFlag,
  timers: isFlag,
  delayMs: isDelay,
  lossPercent: within(0, 100),
  electionMs: within(60, 10_000),
  diskMs: isDelay,
  logs: listOf(SERVERS_MAX, listOf(CELLS_MAX, isCell)),
  names: listOf(SERVERS_MAX, isText),
  term: within(0, TERM_MAX),
  broken: value => value === null || isText(value),
};

type Fields = Readonly<Record<string, Check>>;
const at = { at: isServer };
const link = { from: isServer, to: isServer };
const message = { message: isMessage };

const ACTS: Readonly<Record<Act['do'], Fields>> = {
  timeout: at,
  crash: at,
  restart: at,
  wipe: at,
  snapshot: at,
  cut: link,
  join: link,
  heal: {},
  split: { groups: listOf(SERVERS_MAX, listOf(SERVERS_MAX, isServer)) },
  drop: message,
  delay: message,
  repeat: message,
  register: { ...at, client: isText },
  put: { ...at, client: isText, command: isText, sequence: optional(isMessage) },
  get: { ...at, client: isText, key: isText, local: optional(isFlag) },
  members: { ...at, changes: listOf(SERVERS_MAX, isChange) },
  transfer: { ...at, to: isServer },
};

function fits(value: object, fields: Fields): boolean {
  return Object.entries(fields).every(([name, check]) =>
    check((value as Record<string, unknown>)[name]),
  );
}

const isTimedAct: Check = value => {
  const { after, act } = Object(value) as Partial<TimedAct>;
  const name = Object(act).do as Act['do'];
  return isMessage(after) && Object.hasOwn(ACTS, name) && fits(act!, ACTS[name]);
};

const areActs = listOf(ACTS_MAX, isTimedAct);

/** For a run in the browser's storage, which another version may have written. */
export function isUsableRun(run: KeptRun): boolean {
  const { settings, acts, step } = Object(run);
  return fits(Object(settings), SETTINGS) && areActs(acts) && within(0, STEP_MAX)(step);
}

/** `settings`: those of the link over those of the lesson. */
export function checkSettings(settings: Settings): Settings {
  for (const [name, check] of Object.entries(SETTINGS)) {
    if (!check(settings[name as keyof Settings])) throw new Problem('badLink', name);
  }
  return settings;
}

export function checkActs(acts: Place['acts']): void {
  if (acts === undefined) return;
  if (!areActs(acts)) throw new Problem('badLink', 'acts');
}

/** Further than that nobody has walked; a link that says so was changed. */
export function checkStep(step: number): void {
  if (!within(0, STEP_MAX)(step)) throw new Problem('badLink', 'step');
}
