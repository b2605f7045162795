import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { CONFIG_DEFAULTS } from '../../etcd/server/config/config.ts';
import { CliError } from '../terminal/report.ts';
import { serveSettings } from './serve-config.ts';

const settings = (args: string[], env: Record<string, string> = {}) => serveSettings(args, env);

function refusal(args: string[], env: Record<string, string> = {}) {
  try {
    settings(args, env);
  } catch (error) {
    if (error instanceof CliError) return error.report;
    throw error;
  }
  throw new Error('was accepted');
}

describe('defaults', () => {
  test('are those of etcd', () => {
    const { config, log, warnings } = settings([]);
    expect(config).toEqual({ ...CONFIG_DEFAULTS, dataDir: 'default.etcd' });
    expect({ log, warnings }).toEqual({
      log: { level: 'info', format: 'json', streams: ['stderr'], files: [], rotation: null },
      warnings: [],
    });
  });

  test('the data directory is named after the member', () => {
    expect(settings(['--name=a']).config.dataDir).toBe('a.etcd');
    expect(settings(['--name=a', '--data-dir=/d']).config.dataDir).toBe('/d');
  });

  test('what is advertised is what is listened on', () => {
    const { config } = settings([
      '--allow-insecure-peers',
      '--listen-client-urls=http://10.0.0.1:1,http://127.0.0.1:2',
      '--listen-peer-urls=http://10.0.0.1:3',
    ]);
    expect(config.advertiseClientUrls).toEqual(['http://10.0.0.1:1', 'http://127.0.0.1:2']);
    expect(config.initialAdvertisePeerUrls).toEqual(['http://10.0.0.1:3']);
  });

  test('the advertised peer URLs are those that --initial-cluster gives this member', () => {
    const { config } = settings([
      '--name=b',
      '--allow-insecure-peers',
      '--listen-peer-urls=http://0.0.0.0:2380',
      '--initial-cluster=a=http://a:2380,b=http://b:2380',
    ]);
    expect(config.initialAdvertisePeerUrls).toEqual(['http://b:2380']);
  });

  test('a quota of 0 is the default and a negative one is none, as in etcd', () => {
    const quota = (n: string) => settings([`--quota-backend-bytes=${n}`]).config.quotaBackendBytes;
    expect([quota('0'), quota('-1'), quota('7')]).toEqual([2 ** 31, Number.MAX_SAFE_INTEGER, 7]);
  });
});

describe('sources', () => {
  test('a flag beats a variable, and the shadowed variable is told', () => {
    const { config, warnings } = settings(['--name=f'], { ETCD_NAME: 'e', ETCD_MAX_TXN_OPS: '9' });
    expect(config.name).toBe('f');
    expect(config.maxTxnOps).toBe(9);
    expect(warnings).toEqual(['environment variable ETCD_NAME is shadowed by --name']);
  });

  test('unknown ETCD_ variables are told', () => {
    expect(settings([], { ETCD_FOO: 'x' }).warnings).toEqual([
      'unrecognized environment variable ETCD_FOO',
    ]);
  });

  test('flags without effect are told, one line each', () => {
    const args = ['--logger=zap', '-unsafe-no-fsync', '--snapshot-count=5'];
    expect(settings(args).warnings).toEqual([
      '--logger has no effect here: log lines are always structured',
      '--unsafe-no-fsync has no effect here: writes are always synced',
    ]);
  });

  test('an open peer port beyond loopback is refused unless somebody takes the risk', () => {
    const open = ['--name=a', '--listen-peer-urls=http://127.0.0.1:2380,http://10.0.0.1:2380'];
    for (const flag of ['--allow-insecure-peers=false', '--root-password-file=p']) {
      expect(refusal([...open, flag]).headline).toMatch(
        /10\.0\.0\.1:2380.*--peer-secret-file.*--allow-insecure-peers/,
      );
    }
    const named = ['--name=a', '--initial-advertise-peer-urls=http://a:2380'];
    expect(settings([...named, '--initial-cluster=a=http://a:2380']).warnings).toEqual([]);
    expect(
      refusal([...named, '--initial-cluster=a=http://a:2380,b=http://b:2380']).headline,
    ).toMatch(/^--initial-advertise-peer-urls.*a:2380.*--allow-insecure-peers/);
    const declared = ['--auto-members', '--initial-cluster=a=http://10.0.0.1:2380'];
    expect(refusal([...open, ...declared]).headline).toContain('--allow-insecure-peers');
    expect(settings(open, { ETCD_ALLOW_INSECURE_PEERS: 'true' }).warnings).toEqual([]);
    for (const host of ['127.0.0.1', '127.1.2.3', 'localhost', '[::1]']) {
      expect(settings([`--listen-peer-urls=http://${host}:2380`]).warnings).toEqual([]);
    }
  });

  test('the command of a release that knew no protection needs only --allow-insecure-peers', () => {
    const own = 'http://10.0.0.1';
    const others = 'b=http://10.0.0.2:2380,c=http://10.0.0.3:2380';
    const { config } = settings([
      ...['--name', 'a', '--data-dir', '/var/lib/kontiki'],
      ...['--listen-client-urls', `${own}:2379`, '--advertise-client-urls', `${own}:2379`],
      ...['--listen-peer-urls', `${own}:2380`, '--initial-advertise-peer-urls', `${own}:2380`],
      ...['--initial-cluster', `a=${own}:2380,${others}`],
      '--allow-insecure-peers',
    ]);
    expect(config.memberProof).toEqual({});
  });

  test("kubeadm's flags without TLS are understood", () => {
    const { config } = settings([
      '--name=n1',
      '--allow-insecure-peers',
      '--feature-gates=InitialCorruptCheck=true',
      '--listen-client-urls=http://127.0.0.1:2379,http://10.0.0.1:2379',
      '--advertise-client-urls=http://10.0.0.1:2379',
      '--listen-peer-urls=http://10.0.0.1:2380',
      '--initial-advertise-peer-urls=http://10.0.0.1:2380',
      '--data-dir=/var/lib/etcd',
      '--snapshot-count=10000',
      '--listen-metrics-urls=http://127.0.0.1:2381',
      '--watch-progress-notify-interval=5s',
      '--initial-cluster=n1=http://10.0.0.1:2380',
    ]);
    expect(config.listenMetricsUrls).toEqual(['http://127.0.0.1:2381']);
    expect(config.watchProgressNotifyIntervalMs).toBe(5000);
  });
});

describe('TLS', () => {
  const client = ['--cert-file=c', '--key-file=k', '--trusted-ca-file=ca'];
  const peer = ['--peer-cert-file=c', '--peer-key-file=k', '--peer-trusted-ca-file=ca'];

  test('allowed names are lists, and the two kinds for peers exclude each other', () => {
    const urls = [
      '--listen-client-urls=https://127.0.0.1:1',
      '--listen-peer-urls=https://127.0.0.1:2',
    ];
    const args = [...client, ...peer, ...urls, '--client-cert-allowed-hostname=a,b'];
    const { config } = settings([...args, '--peer-cert-allowed-cn=c,d', '--peer-crl-file=l']);
    expect(config.memberProof.tls?.crlFile).toBe('l');
    expect(config.clientTls?.files?.allowedHostnames).toEqual(['a', 'b']);
    expect(config.memberProof.tls?.allowedCommonNames).toEqual(['c', 'd']);
    const byHost = [...args, '--peer-cert-allowed-hostname=e'];
    expect(settings(byHost).config.memberProof.tls?.allowedHostnames).toEqual(['e']);
    expect(refusal([...byHost, '--peer-cert-allowed-cn=c']).headline).toContain('exclude');
    expect(refusal(['--peer-auto-tls', '--peer-cert-allowed-cn=c']).headline).toContain('needs');
  });

  test('a client port may be listed once with http and once with https', () => {
    const both = '--listen-client-urls=http://127.0.0.1:1,https://127.0.0.1:1';
    expect(settings([...client, both]).config.listenClientUrls).toHaveLength(2);
    expect(refusal([...client, `${both},http://127.0.0.1:1`]).headline).toContain('both name');
  });
});

describe('what would make the server less safe than it looks is refused', () => {
  test.each([
    ['--cert-file=x', 'needs both --cert-file and --key-file'],
    ['--trusted-ca-file=x', 'needs both'],
    ['--client-cert-auth', 'needs --trusted-ca-file'],
    ['--client-crl-file=x', 'needs --trusted-ca-file'],
    ['--client-cert-allowed-hostname=x', 'needs --trusted-ca-file'],
    ['--peer-cert-allowed-cn=x', 'needs --peer-cert-file'],
    ['--peer-cert-allowed-hostname=x', 'needs --peer-cert-file'],
    ['--peer-skip-client-san-verification', 'could impersonate any member'],
    ['--listen-peer-urls=https://127.0.0.1:1', 'or --peer-secret-file'],
    ['--force-new-cluster', 'use kontiki recover'],
    ['--discovery-token=abc', 'discovery is not supported'],
    ['--config-file=x.yaml', "can't read x.yaml"],
    ['--listen-client-urls=https://h:1', 'needs --cert-file and --key-file, or --auto-tls'],
    ['--listen-peer-urls=unix://s:1', 'over TCP only'],
  ])('%s', (flag, words) => {
    const { headline, exitCode } = refusal([flag]);
    expect(headline).toContain(words);
    expect(headline).toContain(flag.split('=')[0]);
    expect(exitCode).toBe(64);
  });

  test('a refused setting is named by the variable that it came from', () => {
    const { headline } = refusal([], { ETCD_PEER_CA_FILE: 'x' });
    expect(headline).toContain('ETCD_PEER_CA_FILE: it is');
  });

  test('turning such a thing off is no reason to refuse', () => {
    const args = ['--client-cert-auth=false', '--auth-token=simple', '--cert-file='];
    expect(settings(args).config.name).toBe('default');
  });
});

describe('TLS for clients', () => {
  const https = '--listen-client-urls=https://127.0.0.1:1';
  const files = ['--cert-file=c', '--key-file=k'];

  test('is served at https URLs with the files that are named', () => {
    const { config, warnings } = settings([https, ...files, '--trusted-ca-file=a', '--auto-tls=0']);
    expect(config.clientTls?.files).toEqual({ certFile: 'c', keyFile: 'k', caFile: 'a' });
    expect(config.clientTls?.minVersion).toBe('TLSv1.2');
    expect(config.advertiseClientUrls).toEqual(['https://127.0.0.1:1']);
    expect(warnings).toEqual([]);
  });

  test('can do without files', () => {
    const { clientTls } = settings([https, '--auto-tls', '--self-signed-cert-validity=2']).config;
    expect(clientTls).toMatchObject({ files: null, selfSignedYears: 2 });
  });

  test('takes versions and cipher suites by the names of etcd', () => {
    const suites = '--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_AES_128_GCM_SHA256';
    const { clientTls } = settings([https, ...files, suites, '--tls-max-version=TLS1.3']).config;
    expect(clientTls?.ciphers?.split(':')).toContain('ECDHE-RSA-AES128-GCM-SHA256');
    expect(clientTls?.maxVersion).toBe('TLSv1.3');
  });

  test('a plain URL beside one that asks for certificates is told', () => {
    const both = `${https},http://127.0.0.1:2`;
    expect(settings([both, ...files, '--trusted-ca-file=a']).warnings).toEqual([
      'no client certificate is required at http://127.0.0.1:2: anyone who can reach it is served',
    ]);
  });

  test.each([
    [['--tls-min-version=TLS1.1'], 'neither TLS1.2 nor TLS1.3'],
    [['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'], 'newer than'],
    [['--cipher-suites=NONE'], 'no cipher suite "NONE"'],
    [['--tls-min-version=TLS1.3', '--cipher-suites=TLS_AES_128_GCM_SHA256'], 'is for TLS 1.2'],
    [['--self-signed-cert-validity=0'], '1 to 100 years'],
    [['--listen-client-urls=http://127.0.0.1:1'], 'would be served without it'],
  ])('%s is refused', (flags, words) => {
    expect(refusal([https, ...files, ...flags]).headline).toContain(words);
  });
});

describe('what members say to each other', () => {
  const url = (scheme: string) => `--listen-peer-urls=${scheme}://10.0.0.1:2380`;
  const secret = '--peer-secret-file=s';
  const files = ['--peer-cert-file=c', '--peer-key-file=k', '--peer-trusted-ca-file=a'];

  test('is protected by a secret or by certificates, and needs no other permission then', () => {
    expect(settings([url('http'), secret]).config.memberProof).toEqual({ secret: { file: 's' } });
    const { memberProof } = settings([url('https'), ...files, '--peer-client-cert-auth']).config;
    expect(memberProof.tls).toMatchObject({ certFile: 'c', keyFile: 'k', caFile: 'a' });
  });

  test.each([
    [[url('http'), ...files], 'begins with http, but members have certificates'],
    [[url('https'), files[0]!], 'needs --peer-key-file and --peer-trusted-ca-file, too'],
    [[url('https'), '--peer-client-cert-auth'], 'needs --peer-cert-file'],
    [[url('https'), secret, ...files], 'exclude each other'],
    [[url('https'), secret, '--tls-min-version=TLS1.3'], 'works with TLS 1.2'],
  ])('%s is refused', (flags, words) => {
    expect(refusal(flags).headline).toContain(words);
  });
});

describe('contradictions', () => {
  test.each<[string, string[], string]>([
    [
      'a wildcard can not be advertised',
      ['--listen-client-urls=http://0.0.0.0:1'],
      "can't be advertised",
    ],
    ['nor for peers', ['--listen-peer-urls=http://[::]:1'], '--listen-peer-urls is http://[::]:1'],
    [
      'this member is missing in --initial-cluster',
      ['--name=x', '--initial-cluster=a=http://a:1'],
      'couldn\'t find local name "x"',
    ],
    [
      '--initial-cluster and the advertised URL differ',
      [
        '--name=a',
        '--initial-cluster=a=http://a:1',
        '--initial-advertise-peer-urls=http://other:1',
      ],
      'must name the same URLs',
    ],
    ['one port for two things', ['--listen-metrics-urls=http://localhost:2379'], 'both name'],
    [
      'a second peer URL that looks secure',
      ['--listen-peer-urls=http://a:1,https://a:2'],
      'https://a:2 needs',
    ],
    ['an election timeout that is too short', ['--election-timeout=200'], '--election-timeout'],
    ['no name', ['--name='], '--name must not be empty'],
    ['no URL', ['--listen-client-urls='], '--listen-client-urls must not be empty'],
    ['a URL without a port', ['--listen-client-urls=http://h'], 'http://host:port'],
    ['an unknown state', ['--initial-cluster-state=old'], 'neither new nor existing'],
    ['an unknown level', ['--log-level=loud'], '"loud" is none of'],
    [
      'a rotation that is none',
      [
        '--log-outputs=x.log',
        '--enable-log-rotation',
        '--log-rotation-config-json={"maxsize":"big"}',
      ],
      '"big" is not understood',
    ],
    ['a number that is none', ['--max-txn-ops=many'], '--max-txn-ops: "many"'],
    ['requests larger than the log takes', ['--max-request-bytes=67108864'], 'size of a log entry'],
    ['zero operations', ['--max-txn-ops=0'], '--max-txn-ops must be a positive whole number'],
  ])('%s', (_, args, words) => {
    const { headline, exitCode } = refusal(args);
    expect(headline).toContain(words);
    expect(exitCode).toBe(64);
  });
});

test.each([
  [['8'], { kind: 'time', ms: 8 * 3_600_000 }],
  [['72h'], { kind: 'time', ms: 72 * 3_600_000 }],
  [['5m', 'periodic'], { kind: 'time', ms: 300_000 }],
  [['1000', 'revision'], { kind: 'revisions', count: 1000 }],
  [['0'], null],
])('the history that is kept is said as etcd has it: %s', ([retention, mode], expected) => {
  const modes = mode === undefined ? [] : [`--auto-compaction-mode=${mode}`];
  const { config, warnings } = settings([`--auto-compaction-retention=${retention}`, ...modes]);
  expect([config.retention, warnings]).toEqual([expected, []]);
});

describe('a data directory', () => {
  test('that holds the data of etcd is left alone, with the way to take the keys along', () => {
    const dataDir = testDirectory();
    mkdirSync(join(dataDir, 'member', 'wal'), { recursive: true });
    const { headline, details } = refusal([`--data-dir=${dataDir}`]);
    expect(headline).toContain(`${dataDir} holds the data of etcd`);
    expect(JSON.stringify(details)).toContain('kontiki snapshot save');
    writeFileSync(join(dataDir, 'member', 'identity'), '');
    expect(settings([`--data-dir=${dataDir}`]).config.dataDir).toBe(dataDir);
  });

  test('that is a file is called so', () => {
    const file = join(testDirectory(), 'file');
    writeFileSync(file, '');
    expect(refusal([`--data-dir=${file}`]).headline).toContain(`${file} is a file`);
  });
});
