// The `kontiki` application and its command table. Large commands are loaded on demand, so that `kontiki put` does not
// load the server's code.

import {
  type Application,
  buildApplication,
  buildCommand,
  buildRouteMap,
  run,
  ExitCode as StricliCode,
  text_en,
} from '@stricli/core';
import { VERSION } from '../core/base/version.ts';
import { API_VERSION } from '../etcd/server/config/version.ts';
import { authRoutes } from './access/auth.ts';
import { roleRoutes } from './access/role.ts';
import { userRoutes } from './access/user.ts';
import { backupRoutes } from './backup/commands.ts';
import { repairCommand } from './console/admin.ts';
import { consoleCommand } from './console/link.ts';
import { locksCommand } from './console/locks.ts';
import { scheduleRoutes } from './console/schedules.ts';
import { sqlCommand } from './console/sql.ts';
import type { DemoFlags } from './demo/demo.ts';
import type { PlaygroundFlags } from './demo/playground.ts';
import { electCommand } from './locks/elect.ts';
import { leaseRoutes } from './locks/lease.ts';
import { lockCommand } from './locks/lock.ts';
import { alarmRoutes } from './maintenance/alarm.ts';
import { compactCommand } from './maintenance/compact.ts';
import { defragCommand } from './maintenance/defrag.ts';
import { replaceCommand, runCommand } from './run/run-command.ts';
import type { RecoverFlags } from './serve/recover.ts';
import { simCommand } from './sim/sim-command.ts';
import { snapshotRoutes } from './snapshot/snapshot-commands.ts';
import { appendCommand } from './store/append.ts';
import { delCommand } from './store/del.ts';
import { getCommand } from './store/get.ts';
import { transferCommand } from './store/member-changes.ts';
import { memberRoutes } from './store/member-list.ts';
import { putCommand } from './store/put.ts';
import { statusCommand } from './store/status.ts';
import { txnCommand } from './store/txn.ts';
import { upgradeCommand } from './store/upgrade.ts';
import { watchCommand } from './store/watch.ts';
import { checkArgumentBytes } from './terminal/argument-bytes.ts';
import type { CliContext } from './terminal/context.ts';
import { translateEtcdctlFlags, withoutPasswords } from './terminal/etcdctl-flags.ts';
import { ExitCode } from './terminal/exit-codes.ts';
import { flag } from './terminal/flags.ts';
import { fileFlag } from './terminal/tls-flags.ts';
import { parseCount } from './terminal/values.ts';
import { runtimeLines } from './terminal/version.ts';

const { InvalidArgument: BAD_ARGUMENT, UnknownCommand: BAD_COMMAND } = StricliCode;
const DEMO_NODES_MAX = 5;
const PORT_MAX = 65_535;

const serveCommand = buildCommand<Record<never, never>, string[], CliContext>({
  async func(_, ...args) {
    const { serve } = await import('./serve/serve.ts');
    await serve(this, args);
  },
  parameters: {
    positional: { kind: 'array', parameter: { parse: String, brief: 'etcd flags' } },
  },
  docs: { brief: 'Run a server: etcd v3 API, etcd flags (see kontiki serve --help)' },
});

const demoCommand = buildCommand<DemoFlags, [], CliContext>({
  loader: async () => (await import('./demo/demo.ts')).demo,
  parameters: {
    flags: {
      nodes: {
        kind: 'parsed',
        parse: text => bounded(text, 1, DEMO_NODES_MAX),
        default: '3',
        placeholder: 'N',
        brief: `Number of nodes, 1 to ${DEMO_NODES_MAX}`,
      },
      basePort: {
        kind: 'parsed',
        parse: text => bounded(text, 1, PORT_MAX - 2 * DEMO_NODES_MAX),
        optional: true,
        placeholder: 'PORT',
        brief: 'First port to use; each node takes two consecutive ports',
      },
      seconds: {
        kind: 'parsed',
        parse: text => bounded(text, 1, 86_400),
        optional: true,
        placeholder: 'N',
        brief: 'Stop after this many seconds',
      },
      verbose: flag("Show the nodes' log lines"),
    },
    aliases: { n: 'nodes' },
  },
  docs: {
    brief: 'Run a cluster in this process, to try things and break them',
    fullDescription:
      'Starts a cluster on the loopback address: real servers, real files in a temporary folder that is\nremoved at exit. On a terminal, keys kill, freeze, restart and partition nodes, and show their logs.',
  },
});

const recoverCommand = buildCommand<RecoverFlags, [], CliContext>({
  loader: async () => (await import('./serve/recover.ts')).recover,
  parameters: {
    flags: {
      dataDir: {
        kind: 'parsed',
        parse: String,
        placeholder: 'DIR',
        brief: 'Data directory of a stopped server or embedded node',
      },
      name: {
        kind: 'parsed',
        parse: String,
        optional: true,
        placeholder: 'NAME',
        brief: 'Name of the member; needed only if its identity file and its log are both lost',
      },
      acceptDataLoss: flag(
        'Perform the recovery. Without this flag, only report what would be lost',
      ),
      acceptSecondCluster: flag(
        'Proceed even if other members may still run and accept writes as the old cluster',
      ),
      backupDir: {
        ...fileFlag('Name a backup there that is newer than this data'),
        placeholder: 'dir',
      },
      peerAutoTls: flag('Set this if the members run with --peer-auto-tls'),
      peerSecretFile: fileFlag('Shared secret of the members, as for serve'),
      peerScope: { ...fileFlag('Scope of the members, as for serve'), placeholder: 'name' },
      peerCertFile: fileFlag('Peer certificate of this member, as for serve'),
      peerKeyFile: fileFlag('The private key of this member'),
      peerTrustedCaFile: fileFlag('CA that signs the peer certificates'),
    },
  },
  docs: {
    brief: "Recover from one member's data after a loss of quorum, or salvage damaged data",
    fullDescription:
      'Turns the data of one stopped member into a new single-member cluster. First reports what would be lost\nand contacts the other members. Refuses if a majority still has its data, or if one of them is running.\nIf files are damaged, continues from the database or a snapshot and the intact part of the log.',
  },
});

const playgroundCommand = buildCommand<PlaygroundFlags, [], CliContext>({
  loader: async () => (await import('./demo/playground.ts')).playground,
  parameters: {
    flags: {
      port: {
        kind: 'parsed',
        parse: text => bounded(text, 0, PORT_MAX),
        default: '0',
        placeholder: 'PORT',
        brief: 'Port on 127.0.0.1; 0 picks a free one',
      },
      noOpen: flag('Print the URL without opening a browser'),
    },
  },
  docs: { brief: 'Raft step by step in your browser: lessons, and a cluster to break' },
});

function bounded(text: string, min: number, max: number): number {
  const value = parseCount(text);
  if (value < min || value > max) throw new Error(`expected ${min} to ${max}`);
  return value;
}

const root = buildRouteMap({
  routes: {
    demo: demoCommand,
    serve: serveCommand,
    run: runCommand,
    put: putCommand,
    get: getCommand,
    append: appendCommand,
    del: delCommand,
    txn: txnCommand,
    watch: watchCommand,
    status: statusCommand,
    lease: leaseRoutes,
    lock: lockCommand,
    elect: electCommand,
    locks: locksCommand,
    schedules: scheduleRoutes,
    member: memberRoutes,
    'transfer-leader': transferCommand,
    upgrade: upgradeCommand,
    auth: authRoutes,
    user: userRoutes,
    role: roleRoutes,
    alarm: alarmRoutes,
    compact: compactCommand,
    defrag: defragCommand,
    snapshot: snapshotRoutes,
    backup: backupRoutes,
    recover: recoverCommand,
    repair: repairCommand,
    sql: sqlCommand,
    console: consoleCommand,
    replace: replaceCommand,
    sim: simCommand,
    playground: playgroundCommand,
  },
  aliases: { compaction: 'compact' },
  docs: {
    brief: 'A replicated key-value store with the etcd v3 API',
    fullDescription: [
      'A replicated key-value store with the etcd v3 API, in TypeScript.',
      '',
      'First steps: kontiki demo, and in another terminal: kontiki put greeting hello',
      '',
      'Client commands use --endpoints, or KONTIKI_ENDPOINTS, or 127.0.0.1:2379. Colours are for',
      'terminals only; turn them off with --no-color or NO_COLOR=1.',
      'Exit codes: 0 ok, 1 failed or degraded, 2 unavailable, 3 undetermined, 4 not found, 5 conflict,',
      '6 outcome unknown, 64 usage, 130 interrupted.',
    ].join('\n'),
  },
});

function application(args: readonly string[]): Application<CliContext> {
  const version = [`kontiki ${VERSION}`, `etcd API Version: ${API_VERSION}`, ...runtimeLines()];
  return buildApplication<CliContext>(root, {
    name: 'kontiki',
    versionInfo: { currentVersion: version.join('\n') },
    scanner: { caseStyle: 'allow-kebab-for-camel', allowArgumentEscapeSequence: true },
    documentation: { caseStyle: 'convert-camel-to-kebab', onlyRequiredInUsageLine: true },
    localization: {
      text: {
        ...text_en,
        noCommandRegisteredForInput: unknown =>
          withoutPasswords(text_en.noCommandRegisteredForInput(unknown), args),
        exceptionWhileParsingArguments(error, hasColor) {
          const text = text_en.exceptionWhileParsingArguments.call(this, error, hasColor);
          return withoutPasswords(withKebabSuggestions(text), args);
        },
        exceptionWhileLoadingCommandFunction: crashText,
        exceptionWhileRunningCommand: crashText,
      },
    },
  });
}

/** The parser suggests flags by their names in the code, such as `--dataDir`, but the help and the manual write `--data-dir`. */
function withKebabSuggestions(text: string): string {
  return text.replace(/(?<=did you mean.*--\w+)[A-Z]/g, letter => `-${letter.toLowerCase()}`);
}

function crashText(error: unknown): string {
  const { code, message } = (error ?? {}) as NodeJS.ErrnoException;
  if (code === 'UNSUPPORTED_PLATFORM') return `✗ ${message}`;
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return `✗ This is a bug in kontiki, please report it:\n${text}`;
}

const GLOBAL_VALUES = /^(--endpoints|--timeout|--output|-o|--cacert|--cert|--key|--user)$/;
const GLOBAL_JOINED = /^(--endpoints|--timeout|--output|-o|--cacert|--cert|--key|--user)=/;

/** Moves global options written before the command (as etcdctl allows) to the end of the command's flags. */
export function hoistGlobals(args: readonly string[]): string[] {
  let i = 0;
  while (i < args.length) {
    if (GLOBAL_VALUES.test(args[i]!)) i += 2;
    else if (GLOBAL_JOINED.test(args[i]!)) i += 1;
    else break;
  }
  const globals = args.slice(0, i);
  const rest = args.slice(i);
  const at = endOfFlags(rest);
  return [...rest.slice(0, at), ...globals, ...rest.slice(at)];
}

/** Removes --no-color from any position before `--`. */
export function takeNoColor(args: readonly string[]): { args: string[]; noColor: boolean } {
  const end = endOfFlags(args);
  const kept = args.filter((arg, i) => i >= end || arg !== '--no-color');
  return { args: kept, noColor: kept.length < args.length };
}

/** Returns the index of `--`, or the number of arguments if there is none. */
function endOfFlags(args: readonly string[]): number {
  const at = args.indexOf('--');
  return at === -1 ? args.length : at;
}

/** Resolves to the exit code. */
export async function runCli(rawArgs: readonly string[], context: CliContext): Promise<number> {
  const { args: given, noColor } = takeNoColor(rawArgs);
  // `serve` parses etcd's flags itself, so hide its arguments from Stricli.
  const isServe = given[0] === 'serve';
  const { args, password } = translateEtcdctlFlags(isServe ? [] : given);
  const inputs = isServe ? ['serve', '--', ...given.slice(1)] : hoistGlobals(args);
  if (!checkArgumentBytes(inputs, context.process.stderr)) return ExitCode.USAGE;
  const set = {
    ...(noColor && { NO_COLOR: '1' }),
    ...(password !== undefined && { KONTIKI_PASSWORD: password }),
  };
  const env =
    Object.keys(set).length > 0 ? { ...context.process.env, ...set } : context.process.env;
  const { stdout, stderr } = context.process;
  const inner: CliContext = { stdin: context.stdin, process: { stdout, stderr, env } };
  await run(application(given), inputs, inner);
  const code = Number(inner.process.exitCode ?? 0);
  if (code === BAD_ARGUMENT) stderr.write(`  next   kontiki ${inputs[0] ?? ''} --help\n`);
  return exitCodeOf(code);
}

function exitCodeOf(code: number): number {
  if (code >= 0) return code;
  return code === BAD_ARGUMENT || code === BAD_COMMAND ? ExitCode.USAGE : ExitCode.FAILED;
}
