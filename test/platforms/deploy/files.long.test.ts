// The systemd unit, the workflows, and the facts that several files of deploy/ repeat.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { textOf } from '../../compat/docs/pages.ts';
import { testDirectory } from '../../support/directories.ts';
import { hasProgram } from '../../support/requirements.ts';
import { run } from './tools.ts';

const UNIT = 'deploy/systemd/kontiki.service';

test.runIf(hasProgram('systemd-analyze'))(
  'systemd accepts the unit, and rates it as hardened',
  () => {
    // An unknown or misspelt setting is only a warning.
    expect(run('systemd-analyze', 'verify', UNIT)).not.toContain('kontiki');
    run('systemd-analyze', 'security', '--offline=true', '--threshold=20', UNIT);
  },
);

test.runIf(hasProgram('systemd-analyze'))('the unit of kontiki run is hardened too', () => {
  const unit = join(testDirectory(), 'run.service');
  // systemd checks that the program exists.
  const text = textOf('deploy/systemd/kontiki-run.service');
  writeFileSync(unit, text.replace('/opt/kontiki/bin/kontiki', process.execPath));
  expect(run('systemd-analyze', 'verify', unit)).not.toContain('run.service');
  run('systemd-analyze', 'security', '--offline=true', '--threshold=20', unit);
});

test("the server accepts the unit's variables", () => {
  const directory = testDirectory();
  writeFileSync(join(directory, 'secret'), 'x'.repeat(32));
  const text = (textOf(UNIT) + textOf('deploy/systemd/kontiki.env')).replaceAll(
    '/etc/kontiki',
    directory,
  );
  const variables = [...text.matchAll(/^(?:Environment=|#)?(KONTIKI_\w+)=(.*)$/gm)]
    .filter(([, , value]) => !value!.includes('/tls.'))
    .map(([, name, value]) => [name, value]);
  const { config, warnings } = serveSettings([], Object.fromEntries(variables));
  expect([config.name, config.dataDir, warnings]).toEqual(['a', '/var/lib/kontiki', []]);
});

test.runIf(hasProgram('actionlint'))('actionlint accepts the workflows', () => {
  const files = ['ci', 'nightly', 'proof', 'release'].map(name => `.github/workflows/${name}.yml`);
  expect(run('actionlint', ...files)).toBe('');
});

test('the chart has the current alert rules (cp docs/alerts.yml deploy/helm/kontiki/files/)', () => {
  expect(textOf('deploy/helm/kontiki/files/alerts.yml')).toBe(textOf('docs/alerts.yml'));
});

test.each<readonly [string, RegExp]>([
  ['packages/client/package.json', /"version": "(.*)"/g],
  ['deploy/helm/kontiki/Chart.yaml', /^(?:version|appVersion): (.*)/gm],
  ['deploy/helm/kontiki-app/Chart.yaml', /^version: (.*)/gm],
  ...[
    'deploy/Dockerfile',
    'deploy/compose/compose.yaml',
    'deploy/simulator/job.yaml',
    'docs/operate/kubernetes.md',
    'docs/operate/compose-and-systemd.md',
    'deploy/runtime.Dockerfile',
    'deploy/helm/kontiki-app/values.yaml',
    'docs/guide/existing-image.md',
    'docs/operate/three-machines.md',
    'docs/reference/run.md',
  ].map(file => [file, /(?:kontiki(?:-runtime)?[:-]|KONTIKI_VERSION=)(\d+\.\d+\.\d+)/g] as const),
])('%s has the version of package.json', (file, form) => {
  const versions = new Set([...textOf(file).matchAll(form)].map(([, version]) => version));
  expect([...versions]).toEqual([JSON.parse(textOf('package.json')).version]);
});
