// A third party's application: its installation, and a project that is pasted together from a page of the manual.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { filesOf as namedBlocksOf, sharedFiles } from '../../compat/docs/pages.ts';

/** The package that the manual adds to each project. */
const ADDED = '@aws-sdk/client-s3';

export interface Product {
  readonly name: string;
  /** A package that is the project itself. The fields of `manifest` replace its own. */
  readonly unpacks?: string;
  readonly manifest: object;
  /** Files by their path in the installation, which replace what can't be installed or would call the internet. */
  readonly stubs?: Record<string, string>;
  readonly variables: Record<string, string>;
  /** Writes the project. */
  create(project: string): void;
  /** The line of the manual that starts node 1. */
  command(): string;
  add(url: string, title: string): Promise<unknown>;
  /** The titles of one page of 100, from 1 on. */
  titles(url: string, page: number): Promise<string[]>;
}

export function writeFiles(folder: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

/** The named blocks of a page, and the files that all guides to SQLite share. */
export const filesOf = (page: string) => ({ ...sharedFiles(), ...namedBlocksOf(page) });

/** No install script runs, because they download from other hosts than the registry. */
export function install(
  { unpacks, manifest, stubs = {} }: Pick<Product, 'unpacks' | 'manifest' | 'stubs'>,
  folder: string,
): void {
  const text = JSON.stringify({ version: '1.0.0', private: true, unpacks, ADDED, ...manifest });
  const marker = join(folder, 'installed.json');
  if (!existsSync(marker) || readFileSync(marker, 'utf8') !== text) {
    const own = unpacks && JSON.stringify({ ...unpack(unpacks, folder), ...manifest });
    writeFiles(folder, { 'package.json': own ?? text, ...stubs });
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    if (unpacks) flags.push('--legacy-peer-deps');
    execFileSync('npm', ['install', '--prefer-offline', ...flags, ADDED], {
      cwd: folder,
      stdio: 'inherit',
    });
    writeFileSync(marker, text);
  }
  writeFiles(folder, stubs);
  const kontiki = join(folder, 'node_modules/kontiki');
  rmSync(kontiki, { recursive: true, force: true });
  for (const part of ['dist', 'package.json', 'node_modules/croner'])
    cpSync(join(root, part), join(kontiki, part), { recursive: true, dereference: true });
}

/** Returns the package's manifest. */
function unpack(name: string, folder: string): object {
  mkdirSync(folder, { recursive: true });
  const options = { cwd: folder, encoding: 'utf8' } as const;
  const archive = execFileSync(
    'npm',
    ['pack', '--prefer-offline', '--silent', name],
    options,
  ).trim();
  execFileSync('tar', ['-xzf', archive, '--strip-components=1'], options);
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

/** Removes the data of an earlier run, and writes the project beside its packages. */
export function createProject(product: Product, folder: string): void {
  for (const name of ['nodes', 'backups', 'logs', 'data.db', 'migrations'])
    rmSync(join(folder, name), { recursive: true, force: true });
  product.create(folder);
}

/** Rejects unless the status is one of success. */
export async function call<T>(
  url: string,
  body?: unknown,
  headers: object = {},
  method = body === undefined ? 'GET' : 'POST',
): Promise<T> {
  const isForm = body instanceof FormData;
  const response = await fetch(url, {
    headers: { ...(!isForm && { 'content-type': 'application/json' }), ...headers },
    method,
    ...(body !== undefined && { body: isForm ? body : JSON.stringify(body) }),
    signal: AbortSignal.timeout(60_000),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text.slice(0, 200)}`);
  return (text === '' ? null : JSON.parse(text)) as T;
}
