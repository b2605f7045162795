// Two unchanged images without Node, with the chart and with Compose, by the guide and under writes.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { packageJson, root } from '../../../scripts/lib.mjs';
import { samplesOf } from '../../compat/docs/pages.ts';
import { writeFiles } from '../applications/product.ts';
import { replaced } from '../deployment/example.ts';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import { buildImage, type Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';
import { startBucket } from './bucket.ts';
import { manualIn } from './manual.ts';
import { ADMIN_URL, ON_ONE_MACHINE } from './release.ts';

const GUIDE = 'docs/guide/existing-image.md';
const KONTIKI = '/kontiki/bin/kontiki';
const RUNTIME = `kontiki-runtime:${packageJson().version}`;
const OLD_SEATS = 10;

const ON_MUSL = `FROM scratch
COPY entrypoint /
COPY lib /lib
ENV LD_PRELOAD=/lib/preload.so LD_LIBRARY_PATH=/lib NODE_OPTIONS=--require=/missing.js
USER 65532
ENTRYPOINT ["/entrypoint"]
`;
const ON_BUSYBOX = `FROM scratch
COPY busybox /bin/
RUN ["/bin/busybox", "--install", "-s", "/bin"]
`;
const WITH_POCKETBASE = `${ON_BUSYBOX}RUN printf 'root:x:0:0::/:/bin/sh\\napp:x:911:911::/:/bin/sh\\n' >/etc/passwd && echo app:x:911: >/etc/group
COPY pocketbase entrypoint /
ENV SHOP_DATA=/data SHOP_PORT=8090
VOLUME /data
ENTRYPOINT ["/entrypoint"]
`;
const ENTRY_SCRIPT = `#!/bin/sh -e
chown -R app:app "$SHOP_DATA"
exec su app -c "exec /pocketbase serve --dir $SHOP_DATA --http 0.0.0.0:$SHOP_PORT"
`;

/** Each has a folder in the project, and the images NAME:1 and NAME:2. `flags` replace the guide's --ready. */
const APPLICATIONS = [
  { name: 'musl', changesUser: false, flags: '--ready /health' },
  {
    name: 'pocketbase',
    changesUser: true,
    flags:
      '--ready /api/health --file /data/app/data.db --file /data/app/auxiliary.db --ignore .pb_temp_to_delete',
  },
] as const;
type Application = (typeof APPLICATIONS)[number];

/** Needs musl-gcc, a static busybox and Go. */
export function buildStockImages(project: string, images: string): void {
  buildImage(root, RUNTIME, images, 'deploy/runtime.Dockerfile');
  buildOnMusl(join(project, 'musl'), images);
  buildWithPocketBase(join(project, 'pocketbase'), images);
}

function buildOnMusl(folder: string, images: string): void {
  const compile = (...args: string[]) => execFileSync('musl-gcc', args, { cwd: folder });
  writeFiles(folder, { 'lib/preload.c': '#include <stdio.h>\nvoid greet(void) { puts(""); }' });
  compile('-shared', '-fPIC', '-o', 'lib/preload.so', 'lib/preload.c');
  compile('-o', 'entrypoint', join(import.meta.dirname, '../runtime/seats.c'));
  for (const loader of fs.globSync('/lib/ld-musl-*')) fs.copyFileSync(loader, join(folder, loader));
  for (const release of [1, 2]) {
    writeFiles(folder, { Dockerfile: `${ON_MUSL}ENV RELEASE=${release}\n` });
    buildImage(folder, `musl:${release}`, images);
  }
  for (let n = 0; n < OLD_SEATS; n++) writeFiles(folder, { [`data/old${n}`]: '' });
}

function buildWithPocketBase(folder: string, images: string): void {
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: folder, env: { ...process.env, CGO_ENABLED: '0' } });
  fs.cpSync(join(import.meta.dirname, 'pocketbase'), folder, { recursive: true });
  fs.copyFileSync('/bin/busybox', join(folder, 'busybox'));
  fs.writeFileSync(join(folder, 'entrypoint'), ENTRY_SCRIPT, { mode: 0o755 });
  writeFiles(folder, { Dockerfile: WITH_POCKETBASE, 'helper.file': ON_BUSYBOX });
  buildImage(folder, 'busybox:1', images, 'helper.file');
  for (const release of [1, 2]) {
    run('go', 'build', `-ldflags=-s -X main.release=${release}`, '-o', 'pocketbase');
    if (release === 1) run('./pocketbase', 'seed', `${OLD_SEATS}`, '--dir', 'data');
    buildImage(folder, `pocketbase:${release}`, images);
  }
}

/** The guide's blocks in this language, for the application. */
function blocksFor({ name, flags }: Application, language: string): string[] {
  return samplesOf(GUIDE, language).map(({ text }) =>
    text
      .replaceAll('shop', name)
      .replace('--ready /health', flags)
      .replace('--ready, /health', flags.replaceAll(' ', ', ')),
  );
}

/** The applications run one after the other. */
const forBoth =
  (live: (lab: Lab, folder: string, application: Application) => Promise<object>) =>
  async (lab: Lab, project: string) => {
    const results: Record<string, object> = {};
    for (const one of APPLICATIONS)
      results[one.name] = await live(lab, join(project, one.name), one);
    return results;
  };

export const liveFromImage = forBoth(async (lab, folder, application) => {
  const { name, changesUser } = application;
  using _bucket = startBucket(lab, folder);
  const manual = manualIn(
    lab,
    folder,
    {
      '/path/to/kontiki': root,
      'rollout status': `rollout status --timeout=${TIMEOUT_SECONDS}s`,
      shop: name,
    },
    [GUIDE],
  );
  const kubectl = (...args: string[]) => lab.run(['kubectl', ...args]);
  const status = () => kubectl('exec', `${name}-0`, '--', KONTIKI, 'status', ADMIN_URL);
  const [usual, asRoot] = blocksFor(application, 'yaml');
  const deploy = (release: number) => {
    const values = { ...parse(usual + (changesUser ? asRoot! : '')), ...ON_ONE_MACHINE };
    writeFiles(folder, { 'values.yaml': stringify({ ...values, image: `${name}:${release}` }) });
    return manual('helm upgrade --install');
  };

  await step(`${name}: an install, and an import`, async () => {
    await manual('kubectl create secret');
    await deploy(1);
    await manual('kubectl debug');
  });
  const ip = await kubectl('get', 'service', name, '-o=jsonpath={.spec.clusterIP}');
  await lab.routeToService(ip);
  using bookings = new Bookings(lab, `http://${ip}`);
  const result = await underWrites(application, bookings, {
    status,
    deploy: () => deploy(2),
    async kill(member) {
      const path = '-o=jsonpath={.status.containerStatuses[0].containerID}';
      const id = (await kubectl('get', 'pod', member, path)).replace('containerd://', '');
      await lab.runOnNode('node1', ['ctr', '-n', 'k8s.io', 'tasks', 'kill', '-s', 'SIGKILL', id]);
      await kubectl('delete', 'pod', member);
    },
  });
  await lab.run(['helm', 'uninstall', name, '--wait']);
  return result;
});

export const liveFromImageOnCompose = forBoth(async (lab, folder, application) => {
  const replacements = { 'docker compose': 'docker-compose', '/path/to/kontiki': root };
  const manual = manualIn(lab, folder, replacements, [GUIDE, 'docs/operate/deploy-with-disks.md']);
  const compose = (...args: string[]) => lab.run(['env', '-C', folder, 'docker-compose', ...args]);
  const [settings, variables] = blocksFor(application, 'ini');
  writeFiles(folder, { '.env': settings!, 'app.env': variables! });

  await step(`${application.name}: up, and an import`, async () => {
    await manual('image.yaml');
    await manual('docker compose cp data');
  });
  using bookings = new Bookings(lab, 'http://127.0.0.1:8001', 'http://127.0.0.1:8002');
  const result = await underWrites(application, bookings, {
    status: () => manual('app-0 /kontiki/bin/kontiki status'),
    async deploy() {
      // The runtime gets a new version too, and so a new volume.
      const podman = ['podman', '--url', `unix://${lab.directory}/podman.sock`];
      await lab.run([...podman, 'tag', RUNTIME, 'docker.io/library/kontiki-runtime:next']);
      const text = fs.readFileSync(join(folder, '.env'), 'utf8');
      writeFiles(folder, { '.env': `${replaced(text, ':1\n', ':2\n')}KONTIKI_VERSION=next\n` });
      return manual('--wait $node');
    },
    async kill(member) {
      await compose('kill', member);
      await compose('up', '-d', '--wait', member);
    },
  });
  await compose('down');
  return result;
});

interface Platform {
  status(): Promise<string>;
  deploy(): Promise<unknown>;
  /** Kills a node with SIGKILL, and has it started again. */
  kill(member: string): Promise<void>;
}

async function underWrites({ name }: Application, bookings: Bookings, platform: Platform) {
  const healthyActive = () =>
    eventually('the cluster is healthy', async () => {
      const status = await platform.status().catch(() => '');
      return /^healthy.*\bactive=([\w-]+)/.exec(status)?.[1];
    });
  await bookings.check();
  await step(`${name}: a deploy`, async () => {
    await platform.deploy();
    await bookings.check();
    if (name === 'pocketbase') assert.ok('price' in (await bookings.rows())[0]!);
    else assert.match(await bookings.get('/env'), /^RELEASE=2$/m);
  });
  const failedInDeploy = bookings.failures.length;
  await step(`${name}: the active node is killed`, async () => {
    await platform.kill((await healthyActive())!);
    await bookings.check();
    await healthyActive();
  });
  if (name === 'musl') assert.match(await bookings.get('/env'), /^LD_PRELOAD=\/lib\/preload.so$/m);
  const old = (await bookings.rows()).filter(({ id }) => id!.startsWith('old'));
  assert.equal(old.length, OLD_SEATS);
  return { acknowledged: bookings.acknowledged.length, failedInDeploy };
}
