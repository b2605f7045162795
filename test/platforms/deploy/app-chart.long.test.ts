// Lints and renders the chart for applications. test/platforms/with-disks.ts runs it on Kubernetes.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { samplesOf, textOf } from '../../compat/docs/pages.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { hasProgram } from '../../support/requirements.ts';
import { template } from './charts.ts';
import { run } from './tools.ts';

const CHART = 'deploy/helm/kontiki-app';
const OF_MANUAL = samplesOf('docs/operate/deploy-with-disks.md', 'yaml')[0]!.text;
const OF_REFERENCE = samplesOf('docs/reference/helm-app.md', 'yaml')[0]!.text;
const OF_EXAMPLE = textOf('examples/seats/values.yaml');
const RUN = '{ run: true, proxies: none }';
const [OF_IMAGE, AS_ROOT] = samplesOf('docs/guide/existing-image.md', 'yaml').map(
  ({ text }) => text,
);
const LAUNCHER = 'run: true, proxies: none, launcher: { image: runtime:1, flags: [--ready, 6380] }';

const directory = suiteDirectory();

function valuesArgs(...texts: string[]): string[] {
  return texts.map((text, i) => {
    writeFileSync(join(directory, `${i}.yaml`), text);
    return `--values=${join(directory, `${i}.yaml`)}`;
  });
}

/** Renders the manual's values with these changes. */
const render = (changes = '') =>
  template('shop', CHART, '--namespace=live', ...valuesArgs(OF_MANUAL, changes));

const podOf = (objects: ReturnType<typeof render>) => objects['StatefulSet/shop'].spec.template;

function variablesOf(changes = '') {
  const { env } = podOf(render(changes)).spec.containers[0];
  return Object.fromEntries(
    env.map(({ name, value, valueFrom }: Record<string, unknown>) => [name, value ?? valueFrom]),
  );
}

const jobsOf = (objects: ReturnType<typeof render>) =>
  Object.values(objects).filter(({ kind }) => kind === 'Job');

describe.runIf(hasProgram('helm'))('the chart for applications', () => {
  test.each([
    ['the manual', OF_MANUAL],
    ['the reference', OF_MANUAL + OF_REFERENCE],
    ['the example', OF_EXAMPLE],
    ['kontiki run', samplesOf('docs/operate/deploy-with-disks.md', 'yaml')[1]!.text],
    ['an unchanged image', OF_IMAGE! + AS_ROOT],
  ])('the values of %s pass the lint, and have at most 15 lines', (_, text) => {
    run('helm', 'lint', '--strict', CHART, ...valuesArgs(text));
    expect(text.trim().split('\n').length).toBeLessThanOrEqual(15);
  });

  test('the program gets its peers, secret, directory, bucket and guard', () => {
    const objects = render();
    const jobs = jobsOf(objects).map(({ spec }) => spec.template.spec.containers[0]);
    const [, marker] = jobs.find(({ name }) => name === 'guard').args;
    const { secret } = JSON.parse(jobs.find(({ name }) => name === 'prepare').args[0]);
    expect(variablesOf()).toMatchObject({
      KONTIKI_PEERS: [0, 1, 2].map(n => `shop-${n}.shop-peers.live.svc`).join(),
      KONTIKI_SECRET: { secretKeyRef: { name: secret, key: 'secret' } },
      KONTIKI_REFUSE_EMPTY_CLUSTER: { configMapKeyRef: { name: marker, optional: true } },
      DATA_DIR: '/data/node',
      BACKUP_BUCKET: 'backups',
      BACKUP_PREFIX: 'live/shop',
      PORT: '3000',
    });
    expect(variablesOf()).not.toHaveProperty('IMPORT_FROM');
    expect(variablesOf('import: true').IMPORT_FROM).toBe('/data/import.db');
  });

  test('the reference names each variable, and the guides read those that are meant for the program', () => {
    const names = Object.keys({ ...variablesOf('import: true'), ...variablesOf(RUN) });
    const reference = textOf('docs/reference/helm-app.md');
    expect(names.filter(name => !reference.includes(`\`${name}\``))).toEqual([]);
    const pages = ['docs/guide/orms.md', 'docs/guide/prepare-project.md'];
    const code = pages.flatMap(page => samplesOf(page, 'js')).map(({ text }) => text);
    for (const name of ['DATA_DIR', 'IMPORT_FROM', 'BACKUP_BUCKET', 'BACKUP_PREFIX', 'BACKUP_DIR'])
      expect(code.join()).toContain(name);
  });

  test('kontiki run gets its directory, location, release and probes', () => {
    expect(variablesOf(RUN)).toMatchObject({
      KONTIKI_DATA_DIR: '/data/node',
      KONTIKI_PROXIES: 'none',
      KONTIKI_BACKUP: 's3://backups/live/shop',
      KONTIKI_RELEASE: { fieldRef: { fieldPath: "metadata.labels['controller-revision-hash']" } },
    });
    for (const proxies of [
      '[10.42.0.0/16, "fd00::5"]',
      '"10.42.0.0/16, fd00::5"',
      '"10.42.0.0/16 fd00::5,"',
    ])
      expect(variablesOf(`{ run: true, proxies: ${proxies} }`).KONTIKI_PROXIES).toBe(
        '10.42.0.0/16,fd00::5',
      );
    // The application gets all other variables, and may have a DATA_DIR of its own.
    expect(variablesOf('{ run: true, proxies: none, env: { DATA_DIR: /data/app } }').DATA_DIR).toBe(
      '/data/app',
    );
    const withBackup = (backup: string) =>
      variablesOf(`{ run: true, proxies: none, backup: { bucket: "", ${backup} } }`);
    expect(withBackup('existingClaim: a').KONTIKI_BACKUP).toBe('/backups');
    expect(withBackup('required: false')).not.toHaveProperty('KONTIKI_BACKUP');
    const [{ readinessProbe, livenessProbe }] = podOf(render(RUN)).spec.containers;
    expect(readinessProbe.httpGet.path).toBe('/_kontiki/ready');
    expect(livenessProbe.httpGet.path).toBe('/_kontiki/live');
  });

  test("an unchanged image gets the runtime, and the Jobs need none of that image's programs", () => {
    const objects = render(`{ ${LAUNCHER}, command: [sh, -c], args: ['a $(b)'] }`);
    const { initContainers, containers, volumes } = podOf(objects).spec;
    expect(initContainers).toMatchObject([
      { image: 'runtime:1', volumeMounts: [{ name: 'kontiki' }] },
    ]);
    expect(volumes).toContainEqual({ name: 'kontiki', emptyDir: {} });
    const [{ image, command, args, volumeMounts }] = containers;
    expect([image, args]).toEqual(['shop:1', undefined]);
    expect(command).toEqual([
      '/kontiki/bin/kontiki',
      'run',
      '--ready',
      '6380',
      '--',
      'sh',
      '-c',
      'a $$(b)',
    ]);
    expect(volumeMounts).toContainEqual({ name: 'kontiki', mountPath: '/kontiki', readOnly: true });
    const jobImages = jobsOf(objects).map(({ spec }) => spec.template.spec.containers[0].image);
    expect(jobImages).toEqual(['runtime:1', 'runtime:1']);
    expect(podOf(render(RUN)).spec).not.toHaveProperty('initContainers');
  });

  test('the pods start side by side, stop gracefully, and are spread and protected', () => {
    const objects = render();
    const { spec } = objects['StatefulSet/shop'];
    const pod = spec.template.spec;
    const [{ startupProbe, readinessProbe, lifecycle, securityContext }] = pod.containers;
    expect(spec).toMatchObject({ podManagementPolicy: 'Parallel', serviceName: 'shop-peers' });
    expect(objects['Service/shop-peers'].spec.publishNotReadyAddresses).toBe(true);
    expect(readinessProbe.httpGet.path).toBe('/ready');
    // Each of eight other replicas can hold the migration lock for ten minutes.
    expect(startupProbe.periodSeconds * startupProbe.failureThreshold).toBeGreaterThan(8 * 600);
    expect(pod.terminationGracePeriodSeconds - lifecycle.preStop.sleep.seconds).toBe(60);
    expect(securityContext.readOnlyRootFilesystem).toBe(true);
    expect(objects['PodDisruptionBudget/shop'].spec.maxUnavailable).toBe(1);
    expect(pod.topologySpreadConstraints).toMatchObject([
      { topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'DoNotSchedule', minDomains: 3 },
      { topologyKey: 'topology.kubernetes.io/zone', whenUnsatisfiable: 'ScheduleAnyway' },
    ]);
    const [settings] = objects['Job/shop-prepare'].spec.template.spec.containers[0].args;
    expect(JSON.parse(settings).spread).toBe('auto');
    const even = render('spread: { nodes: DoNotSchedule }')['StatefulSet/shop'].spec.template.spec;
    expect(even.topologySpreadConstraints[0]).toEqual({
      ...pod.topologySpreadConstraints[0],
      minDomains: undefined,
    });
  });

  test("the Services and the budget select the application's pods, and no Job's", () => {
    const objects = render('podLabels: { kontiki/app: other, team: a }');
    const selector = { 'kontiki/app': 'shop' };
    expect(objects['Service/shop'].spec.selector).toEqual(selector);
    expect(objects['Service/shop-peers'].spec.selector).toEqual(selector);
    expect(objects['PodDisruptionBudget/shop'].spec.selector.matchLabels).toEqual(selector);
    expect(podOf(objects).metadata.labels).toMatchObject({ ...selector, team: 'a' });
    for (const { spec } of jobsOf(objects))
      expect(spec.template.metadata.labels).not.toHaveProperty(['kontiki/app']);
  });

  test("a user's text reaches the program as it is", () => {
    const changes = `
      env:
        PASSWORD: 'a$$b$(HOME) "c"\\\\ {{ x }}'
        LINES: "ü\\n2"
        LIMIT: 10000000
        IS_ON: false
        EMPTY: ""
        KEY: { secretKeyRef: { name: keys, key: a } }
      command: [sh, -c, 'exec node $(ls *.js)']`;
    const { env, command } = parse(changes);
    const expand = (text: string) => text.replaceAll('$$', '$');
    const found = variablesOf(changes);
    for (const name of ['PASSWORD', 'LINES', 'LIMIT', 'IS_ON', 'EMPTY'])
      expect(expand(found[name])).toBe(`${env[name]}`);
    expect(found.KEY).toEqual(env.KEY);
    expect(podOf(render(changes)).spec.containers[0].command.map(expand)).toEqual(command);
  });

  test('the usual values are rendered', () => {
    const objects = render(`
      backup: { bucket: "", existingClaim: shared }
      peerSecret: { existingSecret: own }
      persistence: { size: 20Gi, storageClass: fast }
      resources: { limits: { memory: 1Gi } }
      service: { type: LoadBalancer, port: 8080 }
      ingress: { className: nginx, tlsSecret: certificate }
      tolerations: [{ key: disks, operator: Exists }]
      imagePullSecrets: [registry]`);
    const { spec } = podOf(objects);
    expect(spec.volumes).toContainEqual({
      name: 'backups',
      persistentVolumeClaim: { claimName: 'shared' },
    });
    expect(spec.containers[0].env).toContainEqual({ name: 'BACKUP_DIR', value: '/backups' });
    expect(spec.containers[0].envFrom).toEqual([{ secretRef: { name: 'shop-backups' } }]);
    expect(spec.containers[0].resources.limits).toEqual({ memory: '1Gi' });
    expect(objects['StatefulSet/shop'].spec.volumeClaimTemplates[0].spec).toMatchObject({
      storageClassName: 'fast',
      resources: { requests: { storage: '20Gi' } },
    });
    expect(objects['Service/shop'].spec).toMatchObject({ type: 'LoadBalancer' });
    expect(objects['Ingress/shop'].spec).toMatchObject({
      ingressClassName: 'nginx',
      tls: [{ secretName: 'certificate', hosts: ['shop.example.com'] }],
    });
    const { rules } = objects['Role/shop-prepare'];
    expect(
      rules.filter((rule: { resources: string[] }) => rule.resources[0] === 'secrets'),
    ).toMatchObject([{ resourceNames: ['shop-backups', 'own'], verbs: ['get'] }]);
    for (const pod of [spec, ...jobsOf(objects).map(job => job.spec.template.spec)])
      expect(pod).toMatchObject({
        tolerations: [{ key: 'disks' }],
        imagePullSecrets: [{ name: 'registry' }],
      });
  });

  test.each([
    ['replica: 5', 'replica'],
    ['backup: { buket: a }', 'buket'],
    ['resources: { limit: { memory: 1Gi } }', 'limit'],
    ['env: [{ name: A, value: b }]', 'env'],
    ['backup: { bucket: "s3://backups" }', 'bucket'],
    ['replicas: 0', 'replicas'],
    ['image: ""', 'set `image`'],
    ['backup: { bucket: "" }', 'backup.required=false'],
    ['backup: { existingClaim: a }', 'only one'],
    ['port: 3001', 'must differ'],
    ['port: 7000', 'must differ'],
    ['preStopSeconds: 70', 'must be longer'],
    ['env: { DATA_DIR: data }', 'remove env.DATA_DIR'],
    ['{ run: true, proxies: none, import: true }', 'kontiki replace'],
    ['{ run: true, proxies: none, env: { KONTIKI_RELEASE: a } }', 'remove env.KONTIKI_RELEASE'],
    ['run: true', 'needs `proxies`'],
    ['{ run: true, proxies: null }', 'needs `proxies`'],
    ['proxies: none', 'only for `kontiki run`'],
    ['{ run: true, proxies: [none, 10.0.0.1] }', 'must stand alone'],
    ['{ run: true, proxies: [10.0.0.0/33] }', 'no IP address'],
    [`{ ${LAUNCHER} }`, 'needs `command`'],
    ['launcher: { image: a }', 'only for `kontiki run`'],
    ['launcher: { flags: [--ready, /] }', 'needs launcher.image'],
    [
      '{ run: true, proxies: none, command: [a], launcher: { image: a, flags: [--ready /] } }',
      'each word',
    ],
    ['fullnameOverride: 1shop', 'must begin with a letter'],
  ])('%s is refused', (changes, text) => expect(() => render(changes)).toThrow(text));

  test('with an explicit value, the backup location is left to the program', () => {
    const changes = 'backup: { bucket: "", required: false }\nenv: { BACKUP_DIR: /own }';
    expect(variablesOf(changes).BACKUP_DIR).toBe('/own');
  });

  test('a Job that is no hook gets a new name when it changes, and has the scripts that it imports', () => {
    const names = (changes: string) => jobsOf(render(changes)).map(({ metadata }) => metadata.name);
    expect(new Set([...names(''), ...names('image: shop:2')]).size).toBe(3);
    for (const { kind, data } of Object.values(render())) {
      if (kind !== 'ConfigMap') continue;
      for (const [, name] of Object.values(data)
        .join()
        .matchAll(/from '\.\/(.+?)'/g))
        expect(data).toHaveProperty([name!]);
    }
  });
});

// Helm warns of a symbolic link at each command.
test.each(['api.mjs', 'bootstrapped.mjs', 'pods.mjs', 'rollout.mjs', 'statefulset.mjs'])(
  'both charts have the same %s',
  name => {
    expect(textOf(`${CHART}/files/${name}`)).toBe(
      textOf(`deploy/helm/kontiki/files/hooks/${name}`),
    );
  },
);
