import { describe, expect, test } from 'vitest';
import { ownCommand } from '../terminal/own-command.ts';
import { NO_STYLE } from '../terminal/style.ts';
import { defaultPorts, portsFrom } from './demo-ports.ts';
import { type BannerFacts, banner, eventLine, HELP_LINES } from './demo-text.ts';

function facts(overrides: Partial<BannerFacts> = {}): BannerFacts {
  const nodes = defaultPorts(3).map(({ client, peer }, i) => ({
    name: 'abc'[i]!,
    role: i === 0 ? 'leader' : 'follower',
    clientUrl: `http://127.0.0.1:${client}`,
    peerAddress: `127.0.0.1:${peer}`,
  }));
  return {
    version: '0.4.1',
    command: ownCommand({}),
    dir: '/tmp/kontiki-demo-x',
    nodes,
    electedMs: 214,
    term: 1,
    canLose: 1,
    takenPort: null,
    playground: 'http://127.0.0.1:4000/',
    hasKeys: true,
    ...overrides,
  };
}

describe('the banner', () => {
  test('tells where everything is and what to do next', () => {
    expect(
      banner(facts(), NO_STYLE),
    ).toBe(`kontiki 0.4.1 demo · 3 nodes in this process · loopback only
data on disk in /tmp/kontiki-demo-x, removed at exit

  NODE  ROLE      CLIENT (etcd API)       PEER
  a     leader    http://127.0.0.1:2379   127.0.0.1:2380
  b     follower  http://127.0.0.1:22379  127.0.0.1:22380
  c     follower  http://127.0.0.1:32379  127.0.0.1:32380

  Leader elected in 214 ms (term 1). Can lose 1 of 3.
  Try    export KONTIKI_ENDPOINTS=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379
         kontiki put greeting hello
         kontiki status
         etcdctl get greeting
  Open   http://127.0.0.1:2379/ui   (the web console; every node serves it)
  Learn  http://127.0.0.1:4000/
  Keys   k kill leader · f freeze leader · r restart · p partition/heal
         l logs · o playground · h help · q quit
`);
  });

  test('suggests npx when npm has started the demo', () => {
    const command = ownCommand({ npm_execpath: 'npm-cli.js' });
    expect(banner(facts({ command }), NO_STYLE)).toMatch(/npx kontiki put .* npx kontiki status/s);
  });

  test('says why the ports are others, and how to stop without a terminal', () => {
    const text = banner(facts({ takenPort: 2379, hasKeys: false }), NO_STYLE);
    expect(text).toContain(
      '  Port 2379 is in use, so these are free ports (--base-port N chooses).',
    );
    expect(text).toContain('  Stop   with SIGTERM or SIGINT (Ctrl-C)');
    expect(text).not.toContain('Keys');
  });

  test('commands name the endpoint where it is not the default', () => {
    const [node] = facts().nodes;
    const nodes = [{ ...node!, clientUrl: 'http://127.0.0.1:7000' }];
    const text = banner(facts({ nodes }), NO_STYLE);
    expect(text).toContain('export KONTIKI_ENDPOINTS=127.0.0.1:7000');
    expect(text).toContain('etcdctl --endpoints=127.0.0.1:7000 get greeting');
  });
});

test('a base port gives each node two ports side by side', () => {
  expect(portsFrom(7000, 2)).toEqual([
    { client: 7000, peer: 7001 },
    { client: 7002, peer: 7003 },
  ]);
});

test('events carry the time and the key that caused them', () => {
  const time = new Date(2026, 0, 2, 14, 2, 7);
  expect(eventLine(time, 'k', 'killed a')).toBe('[14:02:07] k  killed a');
  expect(eventLine(time, '', 'b is leader')).toBe('[14:02:07]    b is leader');
});

test('the banner and the help fit 80 columns', () => {
  const text = banner(facts({ command: 'npx kontiki' }), NO_STYLE);
  const help = HELP_LINES.map(line => eventLine(new Date(), '', line));
  expect([...text.split('\n'), ...help].filter(line => line.length > 80)).toEqual([]);
});
