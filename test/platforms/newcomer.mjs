// `npm run proof -- newcomer`: `npm start` and `npm test` on each supported release of Node and npm. They run in a fresh
// copy without git history, in a path with a space, as a user who is not root, without the optional programs, and while
// all cores are busy. Arguments replace the pairs of Node and npm: `node test/platforms/newcomer.mjs 26/11 26/12`.

import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { root } from '../../scripts/lib.mjs';
import { fetchNode, fetchNpm } from '../support/fetch-tools.mjs';

const PAIRS = ['26.9.0/11', '26/12'];
/** All that the copy finds in PATH, beside Node and npm. Every Linux has these. */
const BASIC_PROGRAMS = [
  'sh',
  'env',
  'seq',
  'setsid',
  'cat',
  'echo',
  'printf',
  'true',
  'false',
  'sleep',
  'ps',
  'tar',
  'mkfifo',
  'cp',
  'rm',
];
/** The variables that give npm access to the registry. */
const NETWORK_VARIABLES = /^(NODE_EXTRA_CA_CERTS|(https?|no)_proxy)$/i;
const NOBODY = 65534;
/** Copies that run at the same time. Each has two test workers. */
const COPIES = 2;
/** Below the ports that tests take. */
const BASE_PORT = 11_000;

const output = (command, ...args) =>
  execFileSync(command, args, { cwd: root, encoding: 'utf8' }).trim();

const directory = mkdtempSync(join(tmpdir(), 'kontiki newcomer-'));
chmodSync(directory, 0o755);
process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const waiting = (process.argv.length > 2 ? process.argv.slice(2) : PAIRS).map(prepare);
// Together with the test workers, two threads for each core.
const spinners = 2 * (availableParallelism() - Math.min(COPIES, waiting.length));
for (let i = 0; i < spinners; i++) new Worker('for (;;);', { eval: true }).unref();
await Promise.all(Array.from({ length: COPIES }, (_, i) => tryWaiting(BASE_PORT + 100 * i)));

async function tryWaiting(port) {
  while (waiting.length > 0) {
    const { name, options } = waiting.shift();
    try {
      await tryStart(options, port);
      console.log(`${name}: npm start serves; npm test:\n${await tryTest(options)}`);
    } catch (error) {
      console.error(`${error.stdout?.slice(-2000) ?? ''}${error.message}\nFAILED: ${name}`);
      process.exitCode = 1;
    }
  }
}

/** Makes a home directory with the programs and a copy of the project. Returns the options to spawn commands in it. */
function prepare(pair, number) {
  const [node, npm = 'latest'] = pair.split('/');
  const home = join(directory, `${number}`);
  const cwd = join(home, 'my kontiki');
  const bin = join(home, 'bin');
  mkdirSync(bin, { recursive: true });
  const programs = { node: fetchNode(node, directory), ...fetchNpm(npm, directory) };
  for (const name of BASIC_PROGRAMS) programs[name] = output('which', name);
  for (const [name, path] of Object.entries(programs)) symlinkSync(path, join(bin, name));
  for (const file of output('git', 'ls-files', '--cached', '--others', '--exclude-standard').split(
    '\n',
  )) {
    if (existsSync(join(root, file)))
      cpSync(join(root, file), join(cwd, file), { verbatimSymlinks: true });
  }
  const env = {
    ...Object.fromEntries(
      Object.entries(process.env).filter(([name]) => NETWORK_VARIABLES.test(name)),
    ),
    npm_config_registry: output('npm', 'config', 'get', 'registry'),
    HOME: home,
    PATH: bin,
    NO_COLOR: '1',
  };
  const isRoot = process.getuid() === 0;
  if (isRoot) output('chown', '-R', '-h', `${NOBODY}:${NOBODY}`, home);
  const user = isRoot ? { uid: NOBODY, gid: NOBODY } : {};
  return {
    name: `Node ${node} with npm ${npm}`,
    options: { cwd, env, ...user, maxBuffer: 2 ** 26 },
  };
}

/** `npm start` must install, build, serve the README's commands, and end on Ctrl-C. */
async function tryStart(options, port) {
  const start = spawn('npm', ['start', '--', '--base-port', `${port}`], {
    ...options,
    detached: true,
  });
  let printed = '';
  for (const stream of [start.stdout, start.stderr])
    stream.on('data', text => {
      printed += text;
    });
  const closed = once(start, 'close');
  const isRunning = () => start.exitCode === null && start.signalCode === null;
  const interrupt = () => isRunning() && process.kill(-start.pid, 'SIGINT');
  process.prependOnceListener('exit', interrupt);
  try {
    while (!printed.includes('KONTIKI_ENDPOINTS')) {
      if (!isRunning()) throw new Error(`npm start has ended:\n${printed}`);
      await pause(200);
    }
    const kontiki = (...args) =>
      promisify(execFile)('npx', ['kontiki', ...args, '--endpoints', `127.0.0.1:${port}`], options);
    await kontiki('put', 'greeting', 'hello');
    const { stdout } = await kontiki('get', '--value-only', 'greeting');
    if (stdout.trim() !== 'hello') throw new Error(`a read returns ${JSON.stringify(stdout)}`);
  } finally {
    interrupt();
    await closed;
  }
}

/** Resolves to the summary of the run, whose last line must name the missing program. */
async function tryTest(options) {
  const { stdout, stderr } = await promisify(execFile)('npm', ['test'], options);
  const last = stderr.split('\n').findLast(line => line !== '' && !line.startsWith('npm notice'));
  if (!/^SKIPPED .*missing here: \w/.test(last))
    throw new Error(`the last line does not list the skipped tests: ${last}`);
  return [...stdout.match(/^ +(Tests|Duration) .*/gm), last].join('\n');
}
