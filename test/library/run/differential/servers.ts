// The servers of the differential test. Each describes the request in its answer.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { takesConnections } from '../../../../src/library/run/process/ready-check.ts';
import { freePorts } from '../../../support/process-ports.ts';
import { until } from '../launchers.ts';
import { HOST } from '../proxies.ts';

/** Resolves to its port. */
type Start = (folder: string, cleanUp: DisposableStack) => Promise<number>;

const beside = (name: string): string => join(import.meta.dirname, name);

async function printingPort(
  cleanUp: DisposableStack,
  program: string,
  ...args: string[]
): Promise<number> {
  const child = cleanUp.use(spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] }));
  return Number(String(await once(child.stdout, 'data')));
}

async function atFreePort(
  cleanUp: DisposableStack,
  commandFor: (port: number) => string[],
): Promise<number> {
  const [port] = (await freePorts(1)) as [number];
  const [program, ...args] = commandFor(port);
  const child = cleanUp.use(spawn(program!, args, { stdio: ['ignore', 'ignore', 'pipe'] }));
  let log = '';
  child.stderr.on('data', piece => (log += piece));
  await until(
    () => takesConnections(HOST, port),
    () => `${program} does not listen: ${log}`,
  );
  return port;
}

const node: Start = (_, cleanUp) => printingPort(cleanUp, process.execPath, beside('server.mjs'));

/** By the names of their programs. */
export const SERVERS = {
  node,
  python3: (_, cleanUp) => printingPort(cleanUp, 'python3', beside('server.py')),
  async go(folder, cleanUp) {
    const program = join(folder, 'server');
    await promisify(execFile)('go', ['build', '-o', program, beside('server.go')]);
    return printingPort(cleanUp, program);
  },
  uwsgi_python3: (_, cleanUp) =>
    atFreePort(cleanUp, port => [
      ...['uwsgi_python3', '--http-socket', `${HOST}:${port}`, '--wsgi-file', beside('wsgi.py')],
      ...['--buffer-size', '65535', '--die-on-term', '--disable-logging'],
    ]),
  /** It has the folder /docs, and passes all other requests to Node. */
  async nginx(folder, cleanUp) {
    const behind = await node(folder, cleanUp);
    mkdirSync(join(folder, 'docs'));
    chmodSync(folder, 0o755);
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
    return atFreePort(cleanUp, port => {
      const settings = `daemon off; master_process off; pid nginx.pid; events {}
        http {
          access_log off; large_client_header_buffers 4 64k;
          ${paths.map(name => `${name}_temp_path temporary;`).join(' ')}
          server {
            listen ${HOST}:${port};
            location /docs { root ${folder}; }
            location / { proxy_pass http://${HOST}:${behind}; proxy_http_version 1.1; }
          }
        }`;
      writeFileSync(join(folder, 'nginx.conf'), settings);
      return ['nginx', '-e', 'stderr', '-p', folder, '-c', 'nginx.conf'];
    });
  },
} satisfies Record<string, Start>;
