// The output of `kontiki demo`, as pure functions so that it can be tested.

import type { Style } from '../terminal/style.ts';
import { formatTable } from '../terminal/table.ts';
import { BASE_PORT } from './demo-ports.ts';

export interface BannerNode {
  readonly name: string;
  readonly role: string;
  readonly clientUrl: string;
  readonly peerAddress: string;
}

export interface BannerFacts {
  readonly version: string;
  /** The command that runs this program: `kontiki` or `npx kontiki`. */
  readonly command: string;
  readonly dir: string;
  readonly nodes: readonly BannerNode[];
  readonly electedMs: number;
  readonly term: number;
  readonly canLose: number;
  readonly takenPort: number | null;
  /** The playground's URL, or null if it is not built. */
  readonly playground: string | null;
  /** Whether keyboard shortcuts are available. */
  readonly hasKeys: boolean;
}

const KEYS = [
  'k kill leader · f freeze leader · r restart · p partition/heal',
  'l logs · o playground · h help · q quit',
];

export function banner(facts: BannerFacts, style: Style): string {
  const { version, dir, nodes, takenPort } = facts;
  const count = nodes.length === 1 ? '1 node' : `${nodes.length} nodes`;
  const title = `${style.bold(`kontiki ${version} demo`)} · ${count} in this process · loopback only`;
  const table = formatTable(
    ['NODE', 'ROLE', 'CLIENT (etcd API)', 'PEER'],
    nodes.map(({ name, role, clientUrl, peerAddress }) => [name, role, clientUrl, peerAddress]),
  );
  const moved =
    takenPort === null
      ? []
      : [`  Port ${takenPort} is in use, so these are free ports (--base-port N chooses).`, ''];
  return [
    title,
    `data on disk in ${dir}, removed at exit`,
    '',
    ...indented(table),
    '',
    ...moved,
    `  Leader elected in ${facts.electedMs} ms (term ${facts.term}). Can lose ${facts.canLose} of ${nodes.length}.`,
    ...exampleCommands(facts).map((line, i) => `  ${(i === 0 ? 'Try' : '').padEnd(7)}${line}`),
    `  Open   ${nodes[0]!.clientUrl}/ui   (the web console; every node serves it)`,
    ...(facts.playground === null ? [] : [`  Learn  ${facts.playground}`]),
    `  ${facts.hasKeys ? `Keys   ${KEYS.join('\n         ')}` : 'Stop   with SIGTERM or SIGINT (Ctrl-C)'}`,
    '',
  ].join('\n');
}

function indented(text: string): string[] {
  return text
    .trimEnd()
    .split('\n')
    .map(line => `  ${line}`);
}

function exampleCommands({ nodes, command }: BannerFacts): string[] {
  const addresses = nodes.map(({ clientUrl }) => clientUrl.replace('http://', ''));
  const [first] = addresses;
  const isUsual = first === `127.0.0.1:${BASE_PORT}`;
  const etcdctl = isUsual ? '' : `--endpoints=${first} `;
  const commands = [
    `${command} put greeting hello`,
    `${command} status`,
    `etcdctl ${etcdctl}get greeting`,
  ];
  if (nodes.length === 1 && isUsual) return commands;
  return [`export KONTIKI_ENDPOINTS=${addresses.join(',')}`, ...commands];
}

/** Formats an event like `[14:02:07] k  killed a (leader, term 1)`. */
export function eventLine(time: Date, key: string, text: string): string {
  const clock = [time.getHours(), time.getMinutes(), time.getSeconds()]
    .map(part => String(part).padStart(2, '0'))
    .join(':');
  return `[${clock}] ${key.padEnd(1)}  ${text}`;
}

export const HELP_LINES = [
  'k  kills the leader, as a crash would, and times a put',
  'f  freezes the leader for 3 s, so that the others time out',
  'r  restarts the node that was killed first, from its files',
  'p  cuts the leader off with a minority, and writes on both sides',
  '   p again heals the network',
  "l  shows the end of each server's log, side by side",
  'o  opens the playground: Raft step by step, in your browser',
  'h  shows this help',
  'q  stops all nodes and removes their data',
];
