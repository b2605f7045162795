// A real Kubernetes or Docker Compose for the proofs, in namespaces without a route out. Needs root on Debian, and the
// packages in DEBIAN_PACKAGES. micromamba installs the other programs from conda-forge into node_modules/.cache.

import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../../../scripts/lib.mjs';
import { pause } from '../../support/process-wait.ts';

const DEBIAN_PACKAGES = [
  ...['buildah', 'debootstrap', 'catatonit', 'iproute2', 'nftables', 'openssl'],
  ...['containerd', 'runc', 'containernetworking-plugins'],
  ...['podman', 'netavark', 'aardvark-dns', 'crun'],
];
const CONDA_PACKAGES = [
  ...['kubernetes-server', 'kubernetes-node', 'kubernetes-client', 'kubernetes-helm'],
  ...['coredns', 'etcd', 'docker-compose'],
];
const CACHE = join(root, 'node_modules', '.cache', 'lab');
const PROGRAMS = join(CACHE, 'programs');
const PATH = join(PROGRAMS, 'bin') + delimiter + process.env['PATH'];
const script = (name: string) => join(import.meta.dirname, name);

function ensurePrograms(): void {
  if (process.getuid?.() !== 0) throw new Error('the lab creates namespaces, which needs root');
  if (spawnSync('dpkg', ['--status', ...DEBIAN_PACKAGES], { stdio: 'ignore' }).status !== 0)
    throw new Error(`run: apt-get install --no-install-recommends ${DEBIAN_PACKAGES.join(' ')}`);
  if (existsSync(join(PROGRAMS, 'bin', 'kubelet'))) return;
  mkdirSync(CACHE, { recursive: true });
  const args = ['create', '-q', '-y', '-p', PROGRAMS, '-c', 'conda-forge', ...CONDA_PACKAGES];
  execFileSync('micromamba', args, { stdio: 'inherit' });
}

/** Builds a Dockerfile in `context`, and writes the image to the directory `images`, from which a lab loads it. */
export function buildImage(
  context: string,
  tag: string,
  images: string,
  file = 'Dockerfile',
): void {
  ensurePrograms();
  mkdirSync(images, { recursive: true });
  const dockerfile = resolve(context, file);
  const args = [script('image.sh'), CACHE, process.execPath, context, dockerfile, tag, images];
  execFileSync('bash', args, { stdio: ['ignore', 'ignore', 'inherit'] });
}

export interface KubernetesOptions {
  readonly images: string;
  /** 1 to 9. They are named node1 and so on, and have the addresses from 10.77.0.11. */
  readonly nodes: number;
  /** CoreDNS repeats old answers for this long, as it does in many clusters. */
  readonly dnsCacheSeconds: number;
}

export class Lab implements AsyncDisposable {
  /** Holds the programs' logs and the volumes. It stays when the lab ends. */
  readonly directory: string;
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;

  /** Commands in the lab can use kubectl and helm, and can reach the addresses of pods. */
  static kubernetes(directory: string, options: KubernetesOptions): Promise<Lab> {
    const { images, nodes, dnsCacheSeconds } = options;
    const args = ['hub', directory, images, `${nodes}`, `${dnsCacheSeconds}`];
    return new Lab(directory, [script('kubernetes.sh'), ...args]).#ready();
  }

  /** Commands in the lab can use docker-compose and `podman --url`, and can reach published ports. */
  static compose(directory: string, images: string): Promise<Lab> {
    return new Lab(directory, [script('podman.sh'), images]).#ready();
  }

  /** Three machines that each run `program`, with `hosts` as /etc/hosts. Commands in the lab run on their switch. */
  static machines(directory: string, program: string, hosts: string): Promise<Lab> {
    return new Lab(directory, [script('machines.sh'), program, hosts]).#ready();
  }

  private constructor(directory: string, command: readonly string[]) {
    ensurePrograms();
    mkdirSync(directory);
    this.directory = directory;
    // With setpriv the lab also ends when this process is killed.
    const args = ['--pdeathsig', 'TERM', 'bash', script('isolate.sh'), directory, ...command];
    this.#process = spawn('setpriv', args, { env: { PATH }, stdio: ['ignore', 2, 2] });
    this.#ended = once(this.#process, 'exit');
  }

  /** Runs a command in the lab's network, and resolves to its output. */
  async run(command: readonly string[], input = ''): Promise<string> {
    const options = { ...this.#options, maxBuffer: 2 ** 26 };
    const running = promisify(execFile)('nsenter', this.#inside(command), options);
    // A command may exit without reading its input.
    running.child.stdin!.on('error', () => {}).end(input);
    return (await running).stdout.trim();
  }

  /** Before a command, this gives it the lab's mounts too, such as its /etc/hosts and its /proc. */
  get withMounts(): string[] {
    const namespaces = `/proc/${this.#pidIn('.')}/ns`;
    return ['nsenter', `--mount=${namespaces}/mnt`, `--pid=${namespaces}/pid_for_children`];
  }

  /** Runs a command with the network and the mounts of a Kubernetes node, such as `nft` or `ctr`. */
  runOnNode(node: string, command: readonly string[]): Promise<string> {
    // The node's process id is valid only in the lab's own /proc.
    const namespaces = `/proc/${this.#pidIn('.')}/root/proc/${this.#pidIn(node)}/ns`;
    return this.run([
      'nsenter',
      `--net=${namespaces}/net`,
      `--mount=${namespaces}/mnt`,
      ...command,
    ]);
  }

  /** Lets commands in the lab reach the cluster IP of a Service. */
  async routeToService(address: string): Promise<void> {
    // Only a node translates the address of a Service.
    await this.run(['ip', 'route', 'add', address, 'via', '10.77.0.11']);
    // Pods on other nodes must answer through that node too.
    const chain =
      'type nat hook postrouting priority 90; ip saddr 10.77.0.1 ct status dnat masquerade;';
    await this.runOnNode('node1', ['nft', `table ip entry { chain out { ${chain} }; }`]);
  }

  /** Starts a command in the lab's network. The caller ends it. */
  spawn(command: readonly string[]): ChildProcess {
    return spawn('nsenter', this.#inside(command), {
      ...this.#options,
      stdio: ['pipe', 'pipe', 2],
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill('SIGTERM');
    await this.#ended;
  }

  get #options() {
    const env = {
      PATH,
      HOME: this.directory,
      KUBECONFIG: join(this.directory, 'kubeconfig'),
      CONTAINERS_CONF: join(this.directory, 'containers.conf'),
      DOCKER_HOST: `unix://${join(this.directory, 'podman.sock')}`,
    };
    return { env, cwd: this.directory };
  }

  #inside(command: readonly string[]): string[] {
    return ['--net', '--target', this.#pidIn('.'), ...command];
  }

  #pidIn(folder: string): string {
    return readFileSync(join(this.directory, folder, 'pid'), 'utf8').trim();
  }

  async #ready(): Promise<Lab> {
    while (!existsSync(join(this.directory, 'ready'))) {
      if (this.#process.exitCode !== null || this.#process.signalCode !== null)
        throw new Error(`the lab did not start; its logs are in ${this.directory}`);
      await pause(500);
    }
    return this;
  }
}
