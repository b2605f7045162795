// joinCluster(): createNode() with safe defaults, settings from the environment, and one node for each name in a process.

import { invalid } from '../../../core/base/check-options.ts';
import { type Logger, logTo } from '../../../core/base/log.ts';
import { checkNodeVersion } from '../../../core/base/system-node-version.ts';
import { sourceOf } from '../../node/interfaces/description.ts';
import type { NoMachine } from '../../node/interfaces/no-machine.ts';
import type {
  AnyStateMachine,
  NotPromised,
  Synchronous,
} from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { openPlanned } from './open-planned.ts';
import { type AnyJoinOptions, checkJoinOptions, type JoinOptions } from './options.ts';
import { diskMembersOf, planJoin } from './plan.ts';
import { systemPlatform } from './platform.ts';
import { type Joined, processState } from './process-state.ts';
import { updateSignalHandlers } from './signals.ts';

/** A later call must not change these, and may leave them out. */
const FIXED = {
  role: 'member',
  runJobs: true,
  isolated: false,
  peers: null,
  store: null,
  dataDir: null,
} as const;

/** Joins the cluster of this service's replicas with a replicated state machine. */
export function joinCluster<M extends AnyStateMachine, Promised = NotPromised>(
  options: JoinOptions<M> & { readonly machine: M & Synchronous<Promised> },
): Promise<KontikiNode<M>>;
/**
 * Joins the cluster of this service's replicas, without waiting for it. Later calls with the same name return the same
 * node until it is closed. With `dataDir`, a node whose data is damaged or was removed first waits to be replaced. Rejects with a KontikiError that says what to set if the set-up is not safe.
 */
export function joinCluster(options: Omit<JoinOptions, 'machine'>): Promise<KontikiNode<NoMachine>>;
export async function joinCluster(options: object): Promise<KontikiNode<AnyStateMachine>> {
  return (await join(options as AnyJoinOptions)).node;
}

/**
 * Opens the node of this name, or shares the one that this process has opened already.
 * @param ownVariables The KONTIKI_* variables that the caller has read itself.
 */
export async function join(
  options: AnyJoinOptions,
  ownVariables?: readonly string[],
): Promise<Joined> {
  checkNodeVersion();
  checkJoinOptions(options);
  for (;;) {
    const known = processState().joined.get(options.name);
    if (known === undefined) return open(options, ownVariables);
    const node = await known.node;
    if (!node.isClosing) return checkedAgainst(known, options);
    await node.closed.catch(() => {});
  }
}

function open(given: AnyJoinOptions, ownVariables?: readonly string[]): Joined {
  const { joined } = processState();
  const plan = planJoin(given, systemPlatform(), ownVariables);
  // biome-ignore lint/suspicious/noConsole: unlike a direct write, it survives a closed pipe.
  const print = (text: string) => console.error(`kontiki: ${text}`);
  // Elections and changes of the members are routine for instances, but not for nodes with disks.
  const info = diskMembersOf(plan)?.declared ? { info: print } : {};
  const logger: Logger = given.logger ?? { ...info, warn: print, error: print };
  const log = logTo(given.logger ?? { ...logger, info: print });
  const stopping = new AbortController();
  const node = openPlanned(plan, logger, text => log('info', text), stopping.signal);
  const entry: Joined = {
    options: plan.options,
    node,
    log,
    closers: [],
    stopWaiting: () => stopping.abort(),
    requestsMs: plan.stop?.requestsMs,
    hasDefaultDrain: given.drainMs === undefined,
  };
  const forget = (): void => {
    joined.delete(given.name);
    updateSignalHandlers();
  };
  node.then(opened => {
    entry.opened = opened;
    return opened.closed.then(forget, forget);
  }, forget);
  joined.set(given.name, entry);
  updateSignalHandlers();
  return entry;
}

/** The node keeps its first state machine: other commands in one process would make its state differ. */
function warnOfEdit(known: Joined, { machine }: AnyJoinOptions): void {
  const first = known.options.machine;
  if (machine === undefined || first === undefined) return;
  const source = sourceOf(machine);
  if (source === sourceOf(first) || source === known.editedSource) return;
  known.editedSource = source;
  known.log(
    'warn',
    'the commands of the state machine have changed, but this process keeps running the old ones. Restart it to use the new ones.',
  );
}

function checkedAgainst(known: Joined, options: AnyJoinOptions): Joined {
  const first = known.options;
  const differs = (option: keyof typeof FIXED): boolean => {
    const value = options[option];
    if (value === undefined || (first.isolated === true && option !== 'isolated')) return false;
    // A reload makes new objects and functions, which can't be compared.
    if (Object(value) === value) return first[option] === undefined;
    return value !== (first[option] ?? FIXED[option]);
  };
  const lacksMachine = options.machine !== undefined && first.machine === undefined;
  const names = Object.keys(FIXED) as (keyof typeof FIXED)[];
  const option = lacksMachine ? 'machine' : names.find(differs);
  if (option === undefined) {
    warnOfEdit(known, options);
    return known;
  }
  throw invalid(
    `this process has already joined ${JSON.stringify(options.name)} with another \`${option}\`. Set it in the first call or by its KONTIKI_* variable, and restart the process.`,
  );
}
