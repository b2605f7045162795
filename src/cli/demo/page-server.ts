// Serves the playground's built files (dist/ui) on the loopback address.

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError } from '../terminal/report.ts';
import { packageRoot } from '../terminal/version.ts';

const HOST = '127.0.0.1';
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.json': 'application/json',
};
const HEADERS = {
  'cache-control': 'no-cache',
  'content-security-policy':
    "default-src 'self'; script-src 'self' blob:; worker-src blob:; style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
};

export interface PageServer {
  /** Ends with a slash. */
  readonly url: string;
  close(): void;
}

/** Starts the HTTP server. Port 0 picks a free port. `texts` are further files, by their URL paths. */
export async function servePage(
  port = 0,
  texts: ReadonlyMap<string, string> = new Map(),
): Promise<PageServer> {
  const folder = pageFolder();
  const server = createServer((request, response) => void answer(folder, texts, request, response));
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, HOST, resolve);
  });
  const { port: taken } = server.address() as AddressInfo;
  return {
    url: `http://${HOST}:${taken}/`,
    close: () => {
      server.close();
      // An open browser tab must not keep the process alive.
      server.closeAllConnections();
    },
  };
}

function pageFolder(): string {
  const folder = fileURLToPath(new URL('dist/ui', packageRoot()));
  if (existsSync(join(folder, 'index.html'))) return folder;
  throw new CliError({
    headline: 'The playground is not built.',
    details: [['next', ['npm run build']]],
    exitCode: ExitCode.FAILED,
  });
}

async function answer(
  folder: string,
  texts: ReadonlyMap<string, string>,
  { method, url = '/' }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const file = method === 'GET' || method === 'HEAD' ? fileOf(folder, url) : null;
  try {
    const body = texts.get(url) ?? (await readFile(file ?? ''));
    response.writeHead(200, { ...HEADERS, 'content-type': TYPES[extname(file!)] ?? 'text/plain' });
    response.end(method === 'HEAD' ? undefined : body);
  } catch {
    response.writeHead(404, HEADERS).end('not found\n');
  }
}

/** Maps a URL to a file. Returns null if the URL is malformed or points outside the folder. */
function fileOf(folder: string, url: string): string | null {
  try {
    const { pathname } = new URL(url, 'http://localhost');
    const path = join(folder, decodeURIComponent(pathname === '/' ? '/index.html' : pathname));
    return path.startsWith(folder + sep) && !path.includes('\0') ? path : null;
  } catch {
    return null;
  }
}

const OPENERS: Readonly<Record<string, readonly string[]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** Opens the URL in the default browser, if there is one. */
export function openBrowser(url: string): void {
  const [program = '', ...args] = OPENERS[process.platform] ?? ['xdg-open'];
  const child = spawn(program, [...args, url], { stdio: 'ignore', detached: true });
  // Ignore a missing browser: the URL has already been printed.
  child.on('error', () => {});
  child.unref();
}
