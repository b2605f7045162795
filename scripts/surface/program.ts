// What people and scripts use of the program: commands and flags as --help tells them, variables of the environment,
// settings that hold when nothing is said, and what a running server answers.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  freePorts,
  removeDirectory,
  temporaryDirectory,
} from '../../test/support/process-ports.ts';

type Variables = Record<string, string>;
type Run = (args: readonly string[], context: object) => Promise<number>;
type Settings = (args: readonly string[], env: Variables) => { config: Record<string, unknown> };
interface Server {
  readonly clientUrls: readonly string[];
  stop(): Promise<void>;
}
interface Refusal {
  readonly code: number;
  readonly text: string;
}

/** As parts of a `Surface`. */
export async function programOf(root: string): Promise<string[][]> {
  const at = (...paths: string[]) => {
    const path = paths.map(one => join(root, 'src', one)).find(existsSync)!;
    return import(/* @vite-ignore */ pathToFileURL(path).href);
  };
  const { runCli } = (await at('cli/app.ts')) as { runCli: Run };
  const config = await at('cli/serve/serve-config.ts', 'cli/serve-config.ts');
  const { serveSettings } = config as { serveSettings: Settings };
  const { ExitCode } = await at('cli/terminal/exit-codes.ts', 'cli/exit-codes.ts');
  const { etcdErrors } = await at('etcd/api/errors.ts', 'api/errors.ts');
  const { EtcdServer } = await at('etcd/server/server.ts', 'etcd/server.ts');
  const http = ['probes', 'http']
    .flatMap(name =>
      ['etcd/server/http', 'etcd/server', 'etcd'].map(folder =>
        join(root, 'src', folder, `${name}.ts`),
      ),
    )
    .filter(existsSync)
    .map(path => readFileSync(path, 'utf8'))
    .join('');
  const codes = Object.entries(ExitCode as Record<string, number>);
  const refusals = Object.values(etcdErrors as Record<string, Refusal>);
  return [
    ...(await commands(runCli, [])),
    ...settings(serveSettings),
    ...codes.map(([name, code]) => ['exit code', `${code} ${name}`]),
    ...refusals
      .filter(({ text }) => text)
      .map(({ code, text }) => ['gRPC error', `${code} ${text}`]),
    ...(await served(EtcdServer.start, serveSettings, { http, runCli })),
  ];
}

async function said(
  run: Run,
  args: readonly string[],
  {
    env = {},
    input = '',
    isTTY = false,
  }: { env?: Variables; input?: string; isTTY?: boolean } = {},
): Promise<string> {
  let text = '';
  const output = { isTTY, write: (part: string | Uint8Array) => void (text += String(part)) };
  const process = { stdout: output, stderr: output, env };
  await run(args, { stdin: [input], process });
  return text;
}

async function commands(run: Run, path: readonly string[]): Promise<string[][]> {
  const help = await said(run, [...path, '--help']);
  const name = ['kontiki', ...path].join(' ');
  const usage = help.split('\n').find(line => line.startsWith(`  ${name}`)) ?? '';
  const found = [[name, ...(path.length === 0 ? [] : [usage.trim().slice(name.length + 1)])]];
  if (path[0] === 'serve') return [...found, [name, ...serveFlags(help)]];
  for (const [, alias, flag, rest] of help.matchAll(FLAG)) {
    found.push([name, flag!, ...(alias ? [alias] : [])]);
    const values = /\s\[([^\][]*\||default = )([^\][]*)\]$/.exec(rest!);
    const [all = ''] = values ?? [];
    for (const value of all.trim().slice(1, -1).split(/\||, /)) {
      if (value) found.push([name, `${flag} ${value}`]);
    }
  }
  const [, below = ''] = /\nCOMMANDS\n((?: {2}.*\n?)*)/.exec(help) ?? [];
  for (const [, command] of below.matchAll(/^ {2}([\w-]+)/gm)) {
    found.push(...(await commands(run, [...path, command!])));
  }
  return found;
}

/** Those without effect count as well: a command that has them starts. */
function serveFlags(help: string): string[] {
  const [taken] = help.split('\nNOT SUPPORTED') as [string];
  const flags = taken.matchAll(/^ {2}(--[\w-]+)|(?<= {2}.*)(--[\w-]+)(?=.* --|$)/gm);
  return [...flags].map(([flag]) => flag!.trim());
}

/** `  -o [--output]   How to print   [table|plain|json]` */
const FLAG = /^ {2}(?:(-\w) | {3})? *\[?(--[\w-]+)\]?(.*)$/gm;

/** Those that a command looks for. */
async function variables(run: Run, url: string): Promise<string[][]> {
  const asked = new Set<string>();
  const get = (_: object, name: string) => {
    asked.add(name);
    return name === 'ETCDCTL_ENDPOINTS' ? url : undefined;
  };
  await said(run, ['get', 'key'], { env: new Proxy<Variables>({}, { get }), isTTY: true });
  return [...asked].filter(Boolean).map(name => ['variable', name]);
}

function settings(serveSettings: Settings): string[][] {
  const { config } = serveSettings([], {});
  const known = ['ETCD', 'KONTIKI'].filter(
    prefix => serveSettings([], { [`${prefix}_NAME`]: 'x' }).config['name'] === 'x',
  );
  return [
    ...known.map(prefix => ['variable', `${prefix}_FLAG for each --flag of kontiki serve`]),
    ...Object.entries(config).map(([name, value]) => [
      'setting',
      `${name} ${JSON.stringify(value)}`,
    ]),
  ];
}

/** Routes, metrics and calls of a server on loopback. */
async function served(
  start: (config: object, logger: object) => Promise<Server>,
  serveSettings: Settings,
  { http, runCli }: { http: string; runCli: Run },
): Promise<string[][]> {
  const dir = temporaryDirectory();
  const [client, peer] = await freePorts(2);
  const urls = [`--listen-client-urls=http://127.0.0.1:${client}`];
  const { config } = serveSettings(
    [...urls, `--listen-peer-urls=http://127.0.0.1:${peer}`, `--data-dir=${dir}`],
    {},
  );
  const silent = { debug() {}, info() {}, warn() {}, error() {} };
  const server = await start(config, silent);
  try {
    const url = server.clientUrls[0]!;
    const parts: string[][] = [];
    for (const [, name] of http.matchAll(/case '(\w+)':/g)) {
      const answer = await fetch(`${url}/${name}?verbose`);
      if (answer.status !== 404) parts.push(['GET', `/${name}`]);
      const text = await answer.text();
      for (const [, check] of text.matchAll(/^\[.\](\w+) /gm))
        parts.push(['GET', `/${name}/${check}`]);
    }
    const metrics = await (await fetch(`${url}/metrics`)).text();
    for (const [, name, kind] of metrics.matchAll(/^# TYPE (\w+) (\w+)$/gm)) {
      parts.push(['metric', `${name} ${kind}`]);
    }
    for (const [, name, labels] of metrics.matchAll(/^(\w+)\{(.*)\}/gm)) {
      const names = [...labels!.matchAll(/(\w+)="/g)].map(([, label]) => label);
      parts.push(['metric', `${name}{${names.join()}}`]);
    }
    for (const [, method, service] of metrics.matchAll(CALL))
      parts.push([`gRPC ${service}`, method!]);
    return [...parts, ...(await variables(runCli, url)), ...(await outputs(runCli, url))];
  } finally {
    await server.stop();
    removeDirectory(dir);
  }
}

const CALL = /^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="([\w.]+)"/gm;
const TXN = 'value("key") = "value"\n\nput key other\n\nget key\n';

/** What scripts read: the members of JSON, and plain lines. */
async function outputs(run: Run, url: string): Promise<string[][]> {
  const found: string[][] = [];
  for (const format of ['plain', 'json']) {
    for (const command of [
      ...['put key value', 'put key value --prev', 'get key', 'get key --count-only', 'txn'],
      ...['status', 'member list', 'del key --prev', 'get key'],
    ]) {
      const name = `kontiki ${command} -o ${format}`;
      const args = [...command.split(' '), '-o', format, '--endpoints', url];
      const text = await said(run, args, { input: TXN });
      const parts = format === 'json' ? membersOf(JSON.parse(text), '') : text.trim().split('\n');
      const told = parts.map(part => part.replace(/\b[\da-f]*\d[\da-f]*\b/g, 'N').trim());
      found.push([name, ...told.filter(Boolean)]);
    }
  }
  return found;
}

function membersOf(json: unknown, path: string): string[] {
  if (Array.isArray(json)) return json.flatMap(one => membersOf(one, `${path}[]`));
  if (typeof json !== 'object' || json === null) return [`${path} ${typeof json}`];
  return Object.entries(json).flatMap(([name, value]) => membersOf(value, `${path}.${name}`));
}
