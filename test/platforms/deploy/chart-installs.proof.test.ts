// The chart as a subchart, under `helm template`, on OpenShift, and over the last release.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suiteDirectory } from '../../support/directories.ts';
import { hasHistory } from '../../support/released.ts';
import { hasProgram } from '../../support/requirements.ts';
import {
  PLAIN,
  PLAIN_VALUES,
  template,
  templateOver,
  writeParentChart,
  writeReleasedChart,
} from './charts.ts';

type Objects = ReturnType<typeof template>;
type Labels = Record<string, string>;
interface Selector {
  readonly matchLabels: Labels;
}

const CHART = 'deploy/helm/kontiki';
const OPENSHIFT = '--api-versions=security.openshift.io/v1';
const ALL_HOOKS = {
  auth: { enabled: true },
  bootstrapOnce: true,
  backup: { enabled: true, existingClaim: 'backups' },
  restore: { id: 'a', file: 'b' },
  recovery: { from: 'shop-kontiki-0' },
};

const folder = suiteDirectory();
let charts = 0;
const newPath = (): string => join(folder, `${charts++}`);

function render(aliases: object, chart = CHART, ...args: string[]): Objects {
  const values = Object.entries(aliases).map(([alias, own]) => [alias, { ...PLAIN, ...own }]);
  return template('shop', writeParentChart(newPath(), chart, Object.fromEntries(values)), ...args);
}

function renderOver(live: Objects, values: object, ...args: string[]): Objects {
  return templateOver(newPath(), { chart: CHART, live, values: { ...PLAIN, ...values } }, ...args);
}

function podsOf(objects: Objects, ...kinds: string[]) {
  return Object.values(objects)
    .filter(one => kinds.includes(one.kind))
    .map(one => one.spec.template ?? one);
}

/** The StatefulSets whose first pod the selector matches. */
function selected(objects: Objects, { matchLabels }: Selector): string[] {
  const sets = Object.values(objects).filter(one => one.kind === 'StatefulSet');
  return sets.flatMap(({ metadata: { name }, spec }) => {
    const { labels } = spec.template.metadata;
    const isMatch = Object.entries(matchLabels).every(([key, value]) => labels[key] === value);
    return isMatch ? [name] : [];
  });
}

describe.runIf(hasProgram('helm') && hasHistory())('helm', () => {
  test('each alias selects only its own pods, and keeps what is immutable in the last release', () => {
    const values = { metrics: { podMonitor: { enabled: true } }, backup: { enabled: true } };
    const aliases = { config: values, locks: { ...values, fullnameOverride: 'locks' } };
    const old = render(aliases, writeReleasedChart(newPath()));
    const now = render(aliases);
    for (const name of ['shop-kontiki', 'locks']) {
      const spec = (kind: string, suffix = '') => now[`${kind}/${name}${suffix}`].spec;
      for (const suffix of ['', '-peers'])
        expect(selected(now, { matchLabels: spec('Service', suffix).selector })).toEqual([name]);
      for (const selector of [
        spec('PodDisruptionBudget').selector,
        spec('PodMonitor').selector,
        spec('NetworkPolicy').podSelector,
        spec('NetworkPolicy').ingress[0].from[0].podSelector,
        spec('StatefulSet').template.spec.topologySpreadConstraints[0].labelSelector,
      ])
        expect([selected(old, selector), selected(now, selector)]).toEqual([[name], [name]]);
      expect(spec('StatefulSet')).toEqual({
        ...old[`StatefulSet/${name}`].spec,
        template: expect.anything(),
      });
      expect(spec('PersistentVolumeClaim', '-backups')).toEqual(
        old[`PersistentVolumeClaim/${name}-backups`].spec,
      );
    }
  });

  test('a single alias keeps its name, and a second one may not take it', () => {
    expect(render({ config: {} })).toHaveProperty(['StatefulSet/shop-kontiki']);
    expect(() => render({ config: {}, locks: {} })).toThrow('its own fullnameOverride');
  });

  test('--reuse-values, which omits the new defaults, leaves the Services as they are', () => {
    const chart = writeReleasedChart(newPath());
    const old = template('kontiki', chart, PLAIN_VALUES);
    cpSync(CHART, chart, { recursive: true, filter: path => !path.endsWith('values.yaml') });
    const now = template('kontiki', chart, PLAIN_VALUES);
    expect(Object.keys(now).sort()).toEqual(Object.keys(old).sort());
    for (const key of ['Service/kontiki', 'Service/kontiki-peers'])
      expect(now[key].spec).toEqual(old[key].spec);
  });

  test('`helm template` renders the same at each sync, and its hook can only create Secrets', () => {
    const store = { auth: { enabled: true } };
    const objects = render({ store });
    expect(render({ store })).toEqual(objects);
    const { args } = objects['Job/shop-kontiki-secrets'].spec.template.spec.containers[0];
    expect(args).toEqual(['shop-kontiki-peer/secret', 'shop-kontiki-root/password']);
    expect(objects['Role/shop-kontiki-secrets'].rules).toMatchObject([{ verbs: ['create'] }]);
    const withoutHook = render({ store: { ...store, hooks: { createSecrets: false } } });
    expect(withoutHook).toHaveProperty(['Secret/shop-kontiki-root']);
  });

  test('Helm generates the Secrets and sizes the backup claim once', () => {
    const values = { auth: { enabled: true }, backup: { enabled: true } };
    const size = (objects: Objects): string =>
      objects['PersistentVolumeClaim/shop-kontiki-backups'].spec.resources.requests.storage;
    const first = renderOver({}, values);
    const second = renderOver(first, { ...values, quotaBytes: 2 ** 33 });
    const enlarged = renderOver(first, { backup: { enabled: true, size: '1Ti' } });
    expect([first, second, enlarged].map(size)).toEqual(['60Gi', '60Gi', '1Ti']);
    expect(second['Secret/shop-kontiki-root'].data).toEqual(first['Secret/shop-kontiki-root'].data);
    expect(first).not.toHaveProperty(['Job/shop-kontiki-secrets']);
  });

  test("every hook's pod takes labels and annotations, but can't pass for a member", () => {
    const podLabels = { mesh: 'off', 'app.kubernetes.io/component': 'server' };
    const hooks = { podLabels, podAnnotations: { inject: 'false' } };
    const pods = podsOf(render({ store: { ...ALL_HOOKS, hooks } }), 'Job', 'Pod');
    const components = pods.map(pod => pod.metadata.labels['app.kubernetes.io/component']);
    expect(components.sort().join(' ')).toBe(
      'bootstrapped prepare recover restore scale-down secrets test',
    );
    for (const { metadata } of pods)
      expect(metadata).toMatchObject({ labels: { mesh: 'off' }, annotations: { inject: 'false' } });
  });

  test('OpenShift assigns the ids of all pods, unless the user or a running release has chosen them', () => {
    const ids = (objects: Objects): string[] => {
      const contexts = podsOf(objects, 'StatefulSet', 'Job', 'Pod').map(
        pod => pod.spec.securityContext,
      );
      return [...new Set(contexts.map(one => [one.runAsUser, one.runAsGroup, one.fsGroup].join()))];
    };
    const onOpenShift = (store: object): Objects => render({ store }, CHART, OPENSHIFT);
    const fixed = onOpenShift({ platformAssignsIds: 'never' });
    const assigned = render({ store: { platformAssignsIds: 'always' } });
    expect(ids(onOpenShift(ALL_HOOKS))).toEqual([',,']);
    expect(ids(onOpenShift({ podSecurityContext: { runAsUser: 7 } }))).toEqual(['7,1000,1000']);
    expect(ids(renderOver(fixed, {}, OPENSHIFT))).toEqual(['1000,1000,1000']);
    expect(ids(renderOver(assigned, {}, OPENSHIFT))).toEqual([',,']);
  });
});
