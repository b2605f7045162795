// Lints and renders the Helm chart. test/platforms/server.ts runs it on Kubernetes.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { samplesOf, textOf } from '../../compat/docs/pages.ts';
import { testDirectory } from '../../support/directories.ts';
import { hasProgram } from '../../support/requirements.ts';
import { PLAIN, PLAIN_VALUES, template, templateOver } from './charts.ts';
import { run } from './tools.ts';

const CHART = 'deploy/helm/kontiki';
const PAGES = ['kubernetes', 'run-and-resize', 'backup', 'recovery'];
const EXAMPLES = readdirSync(`${CHART}/examples`);
const example = (name: string) => `--values=${CHART}/examples/${name}`;

const render = (...args: string[]) =>
  template('kontiki', CHART, '--namespace=shop', PLAIN_VALUES, ...args);

/** The arguments after `serve`, as the kubelet expands them for the first pod. */
function serverArgs(objects: ReturnType<typeof render>): string[] {
  const { args } = objects['StatefulSet/kontiki'].spec.template.spec.containers[0];
  const expand = (text: string) => (text === '$$' ? '$' : 'kontiki-0');
  return args.slice(1).map((arg: string) => arg.replace(/\$\$|\$\(POD_NAME\)/g, expand));
}

function temporaryFile(text: string): string {
  const directory = testDirectory();
  writeFileSync(join(directory, 'file'), text);
  return join(directory, 'file');
}

describe.runIf(hasProgram('helm'))('helm', () => {
  test.each([[[]], ...EXAMPLES.map(name => [[example(name)]])] as [string[]][])(
    'the values %j pass the lint, and the server accepts their flags',
    args => {
      run('helm', 'lint', '--strict', CHART, PLAIN_VALUES, ...args);
      // The certificates exist only in a pod.
      const flags = serverArgs(render(...args))
        .filter(flag => !flag.includes('/etc/kontiki/tls/'))
        .map(flag => flag.replace('https:', 'http:'))
        .map(flag => flag.replace('/etc/kontiki/peer/secret', () => temporaryFile('x'.repeat(32))));
      const { config, warnings } = serveSettings(flags, {});
      expect([config.name, warnings]).toEqual(['kontiki-0', []]);
    },
  );

  test('the values that the manual sets are rendered', () => {
    const text = PAGES.flatMap(page => samplesOf(`docs/operate/${page}.md`, 'sh'))
      .map(sample => sample.text)
      .join('');
    const settings = [...text.matchAll(/--set (\S+)/g)].map(([, setting]) =>
      setting!.replace('$CLUSTER_ID', 'abc').replace(/\$\w+/, 'name'),
    );
    expect(settings.length).toBeGreaterThan(6);
    const objects = render(
      '--is-upgrade',
      '--set=backup.enabled=true',
      `--set=${settings.join(',')}`,
    );
    for (const hook of ['restore', 'recover', 'scale-down', 'bootstrapped'])
      expect(objects).toHaveProperty([`Job/kontiki-${hook}`]);
  });

  describe('authentication, backups and placement', () => {
    const over = (live: object, values: object) =>
      templateOver(join(dirname(temporaryFile('')), 'parent'), { chart: CHART, live, values });
    const withClass = { backup: { storageClass: 'shared' } };

    test('are safe in a new release, whose upgrades need no choice', () => {
      const objects = over({}, withClass);
      const { spec } = objects['StatefulSet/shop-kontiki'].spec.template;
      const [{ args, env }] = spec.containers;
      expect(args).toContain('--backup-dir=/backups');
      for (const name of ['KONTIKI_ROOT_PASSWORD_FILE', 'KONTIKI_REFUSE_EMPTY_CLUSTER'])
        expect(env).toContainEqual(expect.objectContaining({ name }));
      expect(spec.topologySpreadConstraints[0]).toMatchObject({
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'DoNotSchedule',
        minDomains: 3,
      });
      expect(over(objects, withClass)['StatefulSet/shop-kontiki'].spec.template.spec).toEqual(spec);
      expect(() => over({}, {})).toThrow('Set backup.storageClass');
    });

    test('change in an upgrade only by choice', () => {
      const live = over({}, PLAIN);
      expect(() => over(live, {})).toThrow(
        'as it is, set auth.enabled=false,backup.enabled=false,spread.nodes=ScheduleAnyway.',
      );
      expect(() => over(live, { ...PLAIN, ...withClass })).toThrow('set backup.enabled=false.');
      expect(() => over(live, { ...PLAIN, auth: { enabled: true } })).not.toThrow();
    });

    test('keep an even spread over fewer than three machines only by choice', () => {
      const even = { ...withClass, spread: { nodes: 'DoNotSchedule' } };
      const live = over({}, even);
      const [machines] =
        live['StatefulSet/shop-kontiki'].spec.template.spec.topologySpreadConstraints;
      expect([machines.whenUnsatisfiable, machines.minDomains]).toEqual([
        'DoNotSchedule',
        undefined,
      ]);
      expect(() => over(live, withClass)).toThrow(
        'as it is, set spread.nodes=DoNotSchedule. The safer values are spread.nodes=AtLeastThree',
      );
    });

    test('must be chosen under `helm template`', () => {
      expect(() => template(CHART)).toThrow(
        'set auth.enabled=true,backup.enabled=true,spread.nodes=AtLeastThree.',
      );
      expect(() => template(CHART, example('gitops.yaml'))).not.toThrow();
    });
  });

  test('the hook knows the template and the image, and so sees whether a rollout begins', () => {
    const objects = render();
    const { metadata, spec } = objects['StatefulSet/kontiki'];
    const [settings] = objects['Job/kontiki-prepare'].spec.template.spec.containers[0].args;
    const template = metadata.annotations['kontiki/template'];
    expect(JSON.parse(settings)).toMatchObject({
      template,
      image: spec.template.spec.containers[0].image,
    });
    expect(JSON.stringify(render('--set=log.level=debug'))).not.toContain(template);
  });

  test('the server gets its scope, its password file and the record of the bootstrap', () => {
    const objects = render(example('gitops.yaml'));
    const { env } = objects['StatefulSet/kontiki'].spec.template.spec.containers[0];
    const [, marker] = objects['Job/kontiki-bootstrapped'].spec.template.spec.containers[0].args;
    const configMapKeyRef = { name: marker, key: 'bootstrapped', optional: true };
    expect(env).toContainEqual({ name: 'KONTIKI_PEER_SCOPE', value: 'shop/kontiki' });
    expect(env).toContainEqual({
      name: 'KONTIKI_ROOT_PASSWORD_FILE',
      value: '/etc/kontiki/root/password',
    });
    expect(env).toContainEqual({
      name: 'KONTIKI_REFUSE_EMPTY_CLUSTER',
      valueFrom: { configMapKeyRef },
    });
  });

  test('text and large numbers reach the server unchanged', () => {
    const command = 'cp "$BACKUP_FILE" "/x/$(POD_NAME): $$ #" {{ a }}';
    const compaction = { mode: 'revision', retention: 10_000_000 };
    const values = { backup: { enabled: true, command }, compaction, quotaBytes: 2 ** 33 };
    expect(serverArgs(render(`--values=${temporaryFile(JSON.stringify(values))}`))).toEqual(
      expect.arrayContaining([
        `--backup-command=${command}`,
        '--auto-compaction-retention=10000000',
        '--quota-backend-bytes=8589934592',
      ]),
    );
  });

  test.each([
    ['replicaCount=3', 'replicaCount'],
    ['replicas=0', 'replicas'],
    ['fullnameOverride=1st', 'fullnameOverride'],
    ['tls.enabled=true', 'needs either tls.existingSecret or'],
    ['ui.actions=true', 'needs ui.enabled'],
    ['backup.timeZone=CET', 'needs a cron expression'],
    ['restore.id=a', 'go together'],
    ['restore.id=a,restore.file=b', 'needs backup.enabled'],
    ['restore.id=a,restore.file=b,backup.enabled=true', 'needs backup.existingClaim'],
    ['recovery.from=kontiki-3', 'one of kontiki-0,kontiki-1,kontiki-2'],
  ])('%s is refused', (setting, reason) => {
    expect(() => render(`--set=${setting}`)).toThrow(reason);
  });

  test('the network policy has no rule that admits everybody', () => {
    const empty = '--set-json=networkPolicy={"scrapers":[],"allowSameNamespace":false}';
    const { ingress } = render(example('monitoring.yaml'), empty)['NetworkPolicy/kontiki'].spec;
    expect(ingress.map((rule: { from: object[] }) => rule.from.length)).toEqual([1, 1]);
  });

  test.runIf(hasProgram('promtool'))('the alert rules fire for the job of the PodMonitor', () => {
    const objects = render(example('monitoring.yaml'));
    const [{ replacement }] = objects['PodMonitor/kontiki'].spec.podMetricsEndpoints[0].relabelings;
    const hour = gunzipSync(readFileSync('test/shared/alerts/hours/full-disk.tsv.gz')).toString();
    const input = [...hour.matchAll(/^(up\{.*)\t(.*)/gm)].map(([, series, values]) => ({
      series: series!.replace('"etcd"', `"${replacement}"`),
      values,
    }));
    const firing = {
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: '35m',
      exp_samples: [{ labels: '{alertname="etcdMembersDown"}', value: 1 }],
    };
    const rules = temporaryFile(JSON.stringify(objects['PrometheusRule/kontiki'].spec));
    const tests = [{ interval: '1m', input_series: input, promql_expr_test: [firing] }];
    run('promtool', 'test', 'rules', temporaryFile(JSON.stringify({ rule_files: [rules], tests })));
  });
});

test('the pages on Kubernetes name every example', () => {
  const text = ['operate/kubernetes', 'operate/health', 'reference/helm']
    .map(page => textOf(`docs/${page}.md`))
    .join('');
  expect(EXAMPLES.filter(name => !text.includes(`examples/${name}`))).toEqual([]);
});
