// A state machine made of a plain object and one function for each command.

import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { show } from '../formats/reply.ts';
import {
  type CommandContext,
  commandContext,
  NEEDS_STAMPS,
  type StampedContext,
} from '../interfaces/command-context.ts';
import type { StateMachine, Versioned } from '../interfaces/state-machine.ts';
import { SCANNER, type StateScanner } from '../interfaces/state-scanner.ts';
import { COMMANDS, INITIAL_STATE, MIGRATES, TYPES } from '../interfaces/state-shape.ts';
import { runOnDraft } from './draft/draft.ts';
import { runAs } from './draft/kept-views.ts';
import { scanObject } from './object-scanner.ts';

/** The functions of the commands, by their `type`. Each gets the state, its command and the context. */
export type CommandHandlers<State> = Record<
  string,
  (state: State, command: never, context: CommandContext) => unknown
>;

type FieldsOf<Handler> = Handler extends (
  state: never,
  command: infer Fields,
  context: never,
) => unknown
  ? [Fields] extends [never]
    ? unknown
    : Fields
  : never;

export type ReturnOf<Handler> = Handler extends (...all: never) => infer Result ? Result : never;

/** The union of the commands. The property `~result` exists only as a type, and gives propose() its result. */
export type CommandsOf<Handlers> = {
  [Type in keyof Handlers & string]: {
    readonly type: Type;
    readonly '~result'?: () => ReturnOf<Handlers[Type]>;
  } & FieldsOf<Handlers[Type]>;
}[keyof Handlers & string];

export interface ObjectMachineOptions<State, Handlers>
  extends Versioned<{ readonly type: string }> {
  /** The state before the first command, as plain data. The machine works on its own copy. */
  readonly state: State;
  /** One synchronous function for each type of command, which changes the state in place. If it throws, the command is refused and changes nothing. */
  readonly commands: Handlers;
  /** Turns a restored state, which may come from an older version, into the present shape. */
  // biome-ignore lint/suspicious/noExplicitAny: the shapes of older versions are no longer in the program.
  readonly migrate?: (saved: any) => NoInfer<State>;
}

export interface ObjectMachine<State, Handlers>
  extends StateMachine<CommandsOf<Handlers>, ReturnOf<Handlers[keyof Handlers]>, State> {
  /** The current state, for read() and localRead(). */
  readonly state: State;
}

const OPTIONS = [
  'state',
  'commands',
  'migrate',
  'commandVersion',
  'versionOf',
  'snapshotReadableFrom',
];

/**
 * Creates a state machine for one node. `propose({ type: 'book', seat })` calls `commands.book(state, command, context)`
 * on every node, and resolves to its result.
 */
export function objectMachine<State extends object, Handlers extends CommandHandlers<State>>(
  options: ObjectMachineOptions<State, Handlers>,
): ObjectMachine<State, Handlers> {
  checkNames(options, OPTIONS);
  const { state: initial, commands, migrate = saved => saved, ...versions } = options;
  checkFunctions(commands, { migrate, versionOf: versions.versionOf ?? migrate });
  const encoded = encodeInitial(initial);
  const initialState = () => jsonCodec.decode(encoded) as State;
  let state = initialState();
  const machine = {
    ...versions,
    [NEEDS_STAMPS]: true,
    [INITIAL_STATE]: initialState,
    [COMMANDS]: commands,
    [MIGRATES]: options.migrate !== undefined,
    [SCANNER]: { engine: '', scan: () => scanObject(state) } satisfies StateScanner,
    get state() {
      return state;
    },
    apply(command: { readonly type: string } | null, context: StampedContext): unknown {
      const type = command?.type;
      if (typeof type !== 'string' || !Object.hasOwn(commands, type)) {
        const types = Object.keys(commands).join(', ');
        throw new Error(`there is no command of the type ${show(type)}. The types are ${types}.`);
      }
      const run = (on: State) => {
        const plain = state;
        // A helper of the command may read or change `machine.state`, which must then be the same view.
        state = on;
        try {
          return commands[type]!(on, command as never, commandContext(context));
        } finally {
          state = plain;
        }
      };
      const { stamp, isDirect } = context;
      const isGuarded = stamp?.format !== undefined;
      if (stamp?.extraSeed !== undefined && !isDirect) return runOnDraft(state, run, isGuarded);
      return runAs(isGuarded ? 'direct' : 'unguarded', () => run(state));
    },
    snapshot: () => state,
    restore(saved: State): void {
      const migrated: State | undefined = migrate(saved);
      if (saved === null && migrated === null)
        throw invalid(
          'a process without `machine` has saved this state, although the cluster had a state machine before. Give all replicas the machine. If a majority still has the state, start this node with an empty data directory. Otherwise restore a backup. To begin with its initial state, return that from migrate() for null.',
        );
      if (typeof migrated !== 'object' || migrated === null)
        throw invalid('migrate() must return the state.');
      state = migrated;
    },
  };
  Object.assign(machine.apply, { [TYPES]: Object.getOwnPropertyNames(commands).sort() });
  return machine as ObjectMachine<State, Handlers>;
}

export function checkFunctions(commands: unknown, others: Record<string, unknown>): void {
  if (typeof commands !== 'object' || commands === null || Object.keys(commands).length === 0)
    throw wrongValue('commands', commands, 'an object with a function for each type of command');
  const named = Object.entries(commands).map(([type, run]) => [`commands.${type}`, run] as const);
  for (const [name, run] of [...named, ...Object.entries(others)]) {
    if (typeof run !== 'function') throw wrongValue(name, run, 'a function');
    if (run.constructor.name === 'AsyncFunction')
      throw invalid(`${name} is async, but must be synchronous. Do slow work before propose().`);
  }
}

function encodeInitial(state: unknown): Uint8Array {
  if (typeof state !== 'object' || state === null)
    throw wrongValue('state', state, 'an object, which the commands change in place');
  try {
    return jsonCodec.encode(state);
  } catch (error) {
    throw invalid(`state must be plain data: ${messageOf(error)}.`);
  }
}
