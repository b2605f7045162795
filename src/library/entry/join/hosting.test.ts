// The variables of hosting platforms, as their documentation states them, and values as their forms pass them on.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { STATE_LOST } from '../../instances/host/texts.ts';
import { checkJoinOptions, type Variables } from './options.ts';
import { planJoin } from './plan.ts';

const STORE = { KONTIKI_STORE: '/store' };

function plan(variables: Variables, options = {}, paths: readonly string[] = []) {
  const exists = (path: string) => paths.includes(path);
  const platform = { variables, isContainer: false, hasPrivateTmp: false, exists };
  return planJoin({ name: 'orders', ...options }, platform);
}

test.each([
  [{ K_SERVICE: 'a' }, 4000],
  [{ GAE_INSTANCE: 'a', GAE_ENV: 'standard' }, 500],
  [{ FLY_MACHINE_ID: 'a' }, 1500],
  [{ RAILWAY_REPLICA_ID: 'a' }, 0],
  [{ RAILWAY_REPLICA_ID: 'a', RAILWAY_DEPLOYMENT_DRAINING_SECONDS: '12' }, 5000],
  [{ WEBSITE_INSTANCE_ID: 'a' }, 1500],
  [{ NOMAD_ALLOC_ID: 'a' }, 1500],
  [{ CF_INSTANCE_GUID: 'a' }, 4000],
  [{ pm_id: '0' }, 0],
  [{ pm_id: '0', kill_timeout: '60000' }, undefined],
  [{ K_SERVICE: 'a', KUBERNETES_SERVICE_HOST: 'b' }, undefined],
  [{ DYNO: 'web.1' }, undefined],
  [{}, undefined],
])('with %j the drain is shortened to %s ms, unless it is given', (variables, drainMs) => {
  expect(plan({ ...STORE, ...variables }).options.drainMs).toBe(drainMs);
  const given = plan({ ...STORE, ...variables }, { drainMs: 7 });
  expect([given.options.drainMs, given.stop]).toEqual([7, undefined]);
});

test.each([
  { AWS_LAMBDA_FUNCTION_NAME: 'a' },
  { VERCEL: '1' },
  { NETLIFY: 'true' },
  { K_SERVICE: 'a', FUNCTION_TARGET: 'a' },
  { FUNCTIONS_WORKER_RUNTIME: 'node' },
])('a serverless function with %j is told what does not work, and not to set a store', given => {
  const variables = { ...given, NODE_ENV: 'production' };
  for (const more of [{}, { KONTIKI_PEERS: '/tmp/peers' }])
    expect(() => plan({ ...variables, ...more })).toThrow(/^(?!.*KONTIKI_STORE).*frozen/);
  expect(plan({ ...variables, ...STORE }).warnings).toEqual([expect.stringContaining('frozen')]);
});

test("a laptop with Vercel's variables gets no warning", () => {
  expect(
    plan({ VERCEL: '1', VERCEL_ENV: 'development', NODE_ENV: 'development' }).warnings,
  ).toEqual([]);
});

test('on Cloud Run, the error and the set-up name the flag that keeps the processor', () => {
  expect(() => plan({ K_SERVICE: 'a' })).toThrow('--no-cpu-throttling');
  expect(plan({ K_SERVICE: 'a', ...STORE }).caution).toContain('--no-cpu-throttling');
});

describe.each([
  (value: string) => `"${value}"`,
  (value: string) => ` '${value}'\r`,
  (value: string) => `${value} # production`,
  (value: string) => `"${value}"  # "production"`,
])('a variable in the form %#', written => {
  const variablesOf = (values: Record<string, string>) =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name, written(value)]));

  test('loses its quotes and comment', () => {
    const values = {
      KONTIKI_PEERS: 'a:1, b:1',
      KONTIKI_STORE: 'postgres://app:a#b@db/app',
      KONTIKI_SECRET_FILE: '/run/secret',
      KONTIKI_ROLE: 'member',
      KONTIKI_RUN_JOBS: 'false',
    };
    const { options, warnings } = plan(variablesOf(values));
    expect([options, warnings]).toEqual([plan(values).options, []]);
  });

  test('keeps them, with a warning, where 0.5 worked with them', () => {
    const variables = variablesOf({
      KONTIKI_SECRET: 'sixteen characters',
      KONTIKI_ZONE: 'a',
      ...STORE,
    });
    const [secret, zone, store] = Object.values(variables).map(value => value.trim());
    const { options, warnings } = plan(variables, {}, [store!]);
    expect(options).toMatchObject({ secret, zone, store });
    expect(warnings).toHaveLength(3);
    expect(warnings!.join()).not.toContain('sixteen');
  });
});

test('no advice that a node of joinCluster() can give names an option that it rejects', () => {
  const rejected = [
    'anyReplicaCount',
    'foundersMin',
    'stateOnEveryInstance',
    'requireLease',
    'lostAfterMs',
    'heartbeatMs',
  ];
  const quoted = ['instances', 'cluster', 'listen'];
  for (const option of [...rejected, ...quoted])
    expect(() => checkJoinOptions({ name: 'a', [option]: 1 })).toThrow('no option');
  const named = new RegExp(`(?<![.\\w])(${rejected.join('|')})\\b|\`(${quoted.join('|')})\\\\?\``);
  const files = [
    ...[
      'host/texts',
      'lease/texts',
      'clients/texts',
      'clients/cluster-search',
      'open/system-instances',
      'open/system-own-address',
    ].map(name => `library/instances/${name}`),
    'shared/health/catalogue',
  ];
  const messages = files
    .flatMap(file => readFileSync(`src/${file}.ts`, 'utf8').split('\n'))
    .filter(line => !/^\s*(\/?\*|\/\/)/.test(line) && /['`].*\w+ \w+ \w+ \w+/.test(line))
    // joinCluster() keeps the state on every instance.
    .filter(line => !STATE_LOST.includes(line.trim().slice(1, -2)));
  expect(messages.length).toBeGreaterThan(50);
  expect(messages.filter(line => named.test(line))).toEqual([]);
});
