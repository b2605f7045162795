// Steps that install something of their own, each in a new namespace, and remove it again.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { packageJson, root } from '../../../scripts/lib.mjs';
import { commandsIn, samplesOf } from '../../compat/docs/pages.ts';
import { Authority } from '../../support/certificates.ts';
import { PLAIN_VALUES } from '../deploy/charts.ts';
import { eventually, step, TIMEOUT_SECONDS } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { aliases, syncs } from './indirect-installs.ts';
import { CHART, Release } from './release.ts';

const example = (name: string) => `--values=${join(CHART, 'examples', name)}`;
/** The lab lacks the custom resources of these. */
const WITH_CUSTOM_RESOURCES = ['cert-manager.yaml', 'monitoring.yaml'];

export const INSTALLS: Record<string, (lab: Lab) => Promise<unknown>> = {
  manual: lab => step('the commands of the manual', () => manual(lab)),
  examples: lab => step('the API server accepts the examples', () => examples(lab)),
  secure: lab => step('client certificates and authentication', () => secure(lab)),
  password: lab => step('authentication after a restore', () => password(lab)),
  once: lab => step('a release bootstraps only once', () => bootstrapOnce(lab)),
  upgrade,
  placement: lab => step('two machines get two pods', () => placement(lab)),
  aliases: lab => step('upgrade two aliases of the released chart', () => aliases(lab)),
  syncs: lab => step('two syncs of `helm template`', () => syncs(lab)),
  reinstall: lab => step('reinstall, and install from a snapshot', () => reinstall(lab)),
  simulator: lab => step("the simulator's Job", () => simulator(lab)),
};

/** Runs the Kubernetes page from the install to the first backup. The lab's nodes have the image already. */
async function manual(lab: Lab): Promise<void> {
  symlinkSync(join(root, 'deploy'), join(lab.directory, 'deploy'));
  const lines = commandsIn(samplesOf(join(root, 'docs/operate/kubernetes.md'), 'sh'));
  const last = lines.findIndex(line => line.includes('ls /backups'));
  let output = '';
  for (const line of lines.slice(0, last + 1).filter(line => /^(helm|kubectl) /.test(line)))
    output += await lab.run(['env', 'REGISTRY=docker.io/library', 'CLASS=local', 'sh', '-c', line]);
  assert.match(output, /put greeting hello.*OK.*Succeeded.*kontiki-\w+-\w+-\d+\.db/s);
  await new Release(lab, 'default').uninstall();
}

async function examples(lab: Lab): Promise<void> {
  const { namespace } = await Release.inNewNamespace(lab, 'examples');
  for (const name of readdirSync(join(CHART, 'examples'))) {
    if (WITH_CUSTOM_RESOURCES.includes(name)) continue;
    const objects = await lab.run([
      'helm',
      'template',
      'kontiki',
      CHART,
      '-n',
      namespace,
      PLAIN_VALUES,
      example(name),
    ]);
    const check = ['--dry-run=server', '--validate=strict', '--warnings-as-errors'];
    await lab.run(['kubectl', 'create', ...check, '-f-'], objects);
  }
}

async function secure(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'secure');
  const directory = join(lab.directory, 'certificates');
  mkdirSync(directory);
  const ca = new Authority(directory);
  const { certFile, keyFile } = ca.issue('server', ['*.kontiki-peers.secure.svc.cluster.local']);
  const files = [`tls.crt=${certFile}`, `tls.key=${keyFile}`, `ca.crt=${ca.certFile}`];
  await release.kubectl(
    'create',
    'secret',
    'generic',
    'kontiki-tls',
    ...files.map(file => `--from-file=${file}`),
  );
  await release.install(example('tls-and-auth.yaml'));
  await release.helm('test');
  const putWithout = (...variables: string[]) => {
    const env = ['env', ...variables.map(name => `--unset=${name}`)];
    return release.kubectl('exec', 'kontiki-0', '--', ...env, 'kontiki', 'put', 'a', '1');
  };
  await putWithout();
  await assert.rejects(putWithout('ETCDCTL_USER'), /user/);
  await assert.rejects(putWithout('KONTIKI_CERT', 'KONTIKI_KEY'), /NOT applied/);
  assert.match(await release.kubectl('logs', 'kontiki-0'), /it shows no certificate/);
  // The scale-down hook signs in, with the password that the install has generated.
  await release.upgrade('replicas=1');
  await release.healthy(1);
  await release.helm('test');
  await release.uninstall();
}

/** The only backup is older than authentication, and Helm runs no hook when the volume is lost. */
async function password(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'password');
  await release.install('--set=replicas=1,backup.enabled=true,backup.schedule=24h');
  await eventually('there is a backup', () =>
    release.kubectl('exec', 'kontiki-0', '--', 'sh', '-c', 'ls /backups/*.db'),
  );
  await release.kubectl('create', 'secret', 'generic', 'root', '--from-literal=password=secret\n');
  await release.upgrade('auth.enabled=true', 'auth.existingSecret=root');
  await release.loseVolumes('kontiki-0');
  await release.healthy(1);
  assert.match(await release.kubectl('logs', 'kontiki-0'), /restor.*turned authentication on/s);
  const anonymous = ['env', '--unset=ETCDCTL_USER', 'kontiki', 'get', 'a'];
  await assert.rejects(release.kubectl('exec', 'kontiki-0', '--', ...anonymous), /requires auth/);
  await release.uninstall();
}

async function bootstrapOnce(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'once');
  const install = () => release.helm('install', CHART, PLAIN_VALUES, '--set=replicas=1');
  const waits = async () => {
    await eventually('the empty member waits', async () =>
      (await release.kubectl('logs', 'kontiki-0')).includes('--refuse-empty-cluster'),
    );
    assert.deepEqual(await release.readyPods(), []);
  };
  await install();
  await release.loseVolumes('kontiki-0');
  await waits();
  await release.uninstall();
  await install();
  await waits();
  await release.kubectl('delete', 'configmap/kontiki-has-data', 'pod/kontiki-0');
  await release.healthy(1);
  await release.upgrade('bootstrapOnce=true');
  assert.equal(await release.get('configmap/kontiki-has-data', '{.data.bootstrapped}'), 'true');
  await release.uninstall();
}

async function upgrade(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'upgrade');
  await step('install the last release', () =>
    release.install('--set=image.tag=released,autoMembers=false,autoRepair=false'),
  );
  assert.ok(!(await release.kontiki('--version')).includes(packageJson().version));
  await release.helm('test');
  const writes = await release.startWriter();
  await writes.during('upgrade from the last release', async () => {
    await release.upgrade(`image.tag=${packageJson().version}`);
    await release.healthy();
    await release.kontiki('upgrade', '--finish', '--timeout=60s');
  });
  await writes.during('turn automatic membership and repair on', async () => {
    await assert.rejects(release.upgrade('autoMembers=true', 'replicas=5'), /upgrade of its own/);
    await release.upgrade('autoMembers=true', 'autoRepair=true');
    await release.healthy();
  });
  await release.uninstall();
}

async function placement(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'placement');
  await release.kubectl('label', '--overwrite', 'node/node1', 'node/node2', 'pool=two');
  const values = '--set=nodeSelector.pool=two,bootstrapOnce=false,spread.nodes=auto';
  await release.helm('install', CHART, PLAIN_VALUES, values);
  await eventually('one pod is refused by the scheduler', async () => {
    assert.match(await release.get('pods', '{..conditions[*].message}'), /topology spread/);
    const machines = (await release.get('pods', '{..spec.nodeName}')).split(' ');
    assert.deepEqual(machines.sort(), ['node1', 'node2']);
    return true;
  });
  await release.upgrade('spread.nodes=DoNotSchedule');
  await release.healthy();
  await assert.rejects(release.upgrade('spread.nodes=auto'), /set spread.nodes=DoNotSchedule/);
  await release.uninstall();
}

async function reinstall(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'reinstall');
  const greeting = () => release.kontiki('get', 'greeting', '--value-only');
  await release.install('--set=replicas=1,backup.enabled=true');
  await release.kontiki('put', 'greeting', 'hello');
  await release.kontiki('snapshot', 'save', '/backups/etcd.db');
  await release.kontiki('put', 'greeting', 'later');
  await release.uninstall();
  await release.install('--set=replicas=1,backup.enabled=true');
  assert.equal(await greeting(), 'later');
  await release.uninstall();
  await release.kubectl('delete', 'pvc', 'data-kontiki-0');
  const restore = [example('restore.yaml'), '--set=replicas=1,backup.keep=1,backup.schedule=5s'];
  await release.install(...restore, '--set=ui.enabled=true,ui.actions=true');
  await release.healthy(1);
  assert.equal(await greeting(), 'hello');
  const page = "fetch('http://localhost:2379/ui/').then(r => r.text()).then(console.log)";
  assert.match(await release.kubectl('exec', 'kontiki-0', '--', 'node', '-e', page), /<script/);

  const { revision } = JSON.parse(await release.kontiki('put', 'greeting', 'newest', '-o', 'json'));
  await eventually('a backup has the newest write', async () => {
    const list = ['exec', 'kontiki-0', '--', 'sh', '-c', 'ls /backups/restore-*/*.db'];
    return (await release.kubectl(...list)).includes(`-${revision}.db`);
  });
  await release.uninstall();
  await assert.rejects(release.install('--set=replicas=1'), /were restored/);
  await release.kubectl('delete', 'pvc', 'data-kontiki-0');
  await release.install(...restore);
  assert.equal(await greeting(), 'newest');
  await release.uninstall();
}

async function simulator(lab: Lab): Promise<void> {
  const release = await Release.inNewNamespace(lab, 'simulator');
  const job = parse(readFileSync(join(root, 'deploy/simulator/job.yaml'), 'utf8'));
  job.spec.completions = 2;
  job.spec.template.spec.containers[0].env[1].value = '3';
  await release.apply(job);
  await release.kubectl(
    'wait',
    '--for=condition=Complete',
    'job/kontiki-sim',
    `--timeout=${TIMEOUT_SECONDS}s`,
  );
  for (const [index, seeds] of ['1-3', '4-6'].entries()) {
    const log = await release.kubectl(
      'logs',
      '--tail=-1',
      `--selector=batch.kubernetes.io/job-completion-index=${index}`,
    );
    // The summary does not name its seeds, but the same seeds give the same counts anywhere.
    const sim = [join(root, 'dist/cli/main.js'), 'sim', '--stack=core', `--seeds=${seeds}`];
    const here = execFileSync(process.execPath, sim, { encoding: 'utf8' });
    assert(log.includes(/^operations .*\nelections .*/m.exec(here)![0]), log);
  }
}
