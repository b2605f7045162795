// Certificates as companies have them: intermediate CAs, revocation lists, allowed names and files from Windows.
// The listener here is the one of both the client port and the peer port.

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { type TLSSocket, connect as tlsConnect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { tlsOf } from '../../../src/cli/terminal/tls-flags.ts';
import { credentialsIn } from '../../../src/core/tls/credentials.ts';
import { pemBlocks, toPem } from '../../../src/core/tls/pem.ts';
import { tlsProblem } from '../../../src/core/tls/problems.ts';
import type { TlsFiles } from '../../../src/core/tls/settings.ts';
import { certifiedSockets } from '../../../src/core/transport/tcp/secure.ts';
import { type ClientTls, secureChannel } from '../../../src/etcd/client/rpc/tls.ts';
import { Authority, concatenate, hasOpenssl, type Issued } from '../../support/certificates.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const HOST = '127.0.0.1';
const DAY_MS = 24 * 3600 * 1000;
let dir: string;
let files = 0;
let root: Authority;
let middle: Authority;
let sibling: Authority;
let member: Issued;
let revoked: Issued;
let stranger: Issued;
/** The lists of the three CAs: `revoked` is in the middle one's, and the sibling CA in the root's. */
let lists: Record<'root' | 'middle' | 'sibling', string>;

const joined = (...parts: string[]) => concatenate(join(dir, `file${files++}`), ...parts);
function saved(content: string | Buffer): string {
  const file = joined();
  writeFileSync(file, content);
  return file;
}

type Settings = Partial<TlsFiles>;
type Dial = (port: number) => Socket;

function socketsOf(settings: Settings, log: (problem: string) => void, warnings: string[] = []) {
  const all = { ...member, caFile: middle.certFile, ...settings };
  return certifiedSockets(
    credentialsIn(all, {}, warning => warnings.push(warning)),
    log,
  );
}

/** A peer that trusts the root. */
function peer(settings: Settings): Dial {
  const sockets = socketsOf({ caFile: root.certFile, ...settings }, () => {});
  return port => sockets.dial({ host: HOST, port, peer: 1, purpose: 'messages' }, () => {});
}

function client(tls: ClientTls): Dial {
  return port => secureChannel(tls).connect!({ host: HOST, port }) as Socket;
}

/** Starts a listener. The result connects to it, and gives 'accepted' or the reason of the side that refuses. */
async function listener(settings: Settings, warnings: string[] = []) {
  let settle: (outcome: string) => void = () => {};
  const server = socketsOf(settings, problem => settle(problem), warnings).createServer(socket => {
    socket.on('error', () => {}).end('hello');
  });
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return (dial: Dial) =>
    new Promise<string>(resolve => {
      settle = resolve;
      const socket = dial((server.address() as AddressInfo).port);
      onTestFinished(() => void socket.destroy());
      socket.once('data', () => resolve('accepted'));
      socket.on('error', (error: NodeJS.ErrnoException) => {
        // When the listener refuses, its reason follows.
        if (/ECONNRESET|EPIPE|ALERT/.test(error.code ?? '')) return;
        resolve(`dialer: ${tlsProblem(error) ?? error.message}`);
      });
    });
}

const outcome = async (settings: Settings, dial: Dial) => (await listener(settings))(dial);

describe.skipIf(!hasOpenssl())('certificates', () => {
  beforeAll(() => {
    dir = temporaryDirectory();
    root = new Authority(dir, 'root');
    [middle, sibling] = [root.intermediate('middle'), root.intermediate('sibling')];
    member = middle.issueWithChain('member', [HOST, '*.members.example']);
    revoked = middle.issueWithChain('revoked', [HOST]);
    stranger = sibling.issueWithChain('stranger', [HOST]);
    lists = {
      root: root.revoke(sibling),
      middle: middle.revoke(revoked),
      sibling: sibling.revocationList(),
    };
  });
  afterAll(() => removeDirectory(dir));

  const pemOf = ({ certFile, keyFile }: Issued) => ({
    cert: readFileSync(certFile),
    key: readFileSync(keyFile),
  });

  describe('an intermediate CA without its root', () => {
    test('is trusted by listeners, peers and clients', async () => {
      const connect = await listener({});
      const bare = middle.issue('bare', [HOST]);
      expect(await connect(peer({ ...bare, caFile: middle.certFile }))).toBe('accepted');
      const ca = readFileSync(middle.certFile);
      expect(await connect(client({ ...pemOf(member), ca }))).toBe('accepted');
      expect(await connect(client({ ...pemOf(member), ca: [`${ca}`] }))).toBe('accepted');
    });

    test('gives no trust to a sibling CA, even if the root is presented', async () => {
      const whole = { ...stranger, certFile: joined(stranger.certFile, root.certFile) };
      for (const other of [stranger, whole]) {
        expect(await outcome({}, peer(other))).toMatch('not signed by a CA');
        const server = { ...other, caFile: root.certFile };
        const refused = /^dialer: .*not signed by a CA/;
        expect(await outcome(server, peer({ caFile: middle.certFile }))).toMatch(refused);
        const ca = readFileSync(middle.certFile);
        expect(await outcome(server, client({ ...pemOf(member), ca }))).toMatch(refused);
      }
    });

    test('is trusted only for its own extended key usages', async () => {
      const forServers = root.intermediate('for-servers', ['extendedKeyUsage = serverAuth']);
      const leaf = forServers.issue('web', [HOST]);
      const caFile = forServers.certFile;
      expect(await outcome({ caFile }, peer(leaf))).toMatch(/usage/);
      expect(await outcome(leaf, peer({ caFile }))).toBe('accepted');
    });

    test('loses its trust when it expires in a running process', async () => {
      const warnings: string[] = [];
      const connect = await listener({}, warnings);
      const dial = peer({});
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3 * DAY_MS });
      const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + DAY_MS);
      onTestFinished(() => {
        vi.useRealTimers();
        later.mockRestore();
      });
      expect(await connect(dial)).toMatch('ends at a CA that is not trusted');
      expect(warnings.join()).toMatch('the CA "CN=middle" in');
    });
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    '%s sessions are not resumed, which would skip the expiry check',
    async maxVersion => {
      const connect = await listener({});
      const options = { ...pemOf(member), host: HOST, maxVersion, rejectUnauthorized: false };
      let session: Buffer | undefined;
      const reused: boolean[] = [];
      const dial: Dial = port => {
        const socket: TLSSocket = tlsConnect({ ...options, port, session }, () =>
          reused.push(socket.isSessionReused()),
        );
        return socket.on('session', newest => {
          session = newest;
        });
      };
      expect([await connect(dial), await connect(dial)]).toEqual(['accepted', 'accepted']);
      expect(reused).toEqual([false, false]);
    },
  );

  describe('revocation lists', () => {
    test.each(['middle', 'root', 'both'])('of an intermediate work with CA file %s', async kind => {
      const caFiles = { middle: [middle], root: [root], both: [middle, root] }[kind]!;
      const caFile = joined(...caFiles.map(({ certFile }) => certFile));
      const settings = { caFile, crlFile: lists.middle };
      const connect = await listener(settings);
      expect(await connect(peer({}))).toBe('accepted');
      expect(await connect(peer(revoked))).toMatch('its certificate is revoked');
      expect(await outcome({}, peer(settings))).toBe('accepted');
      expect(await outcome(revoked, peer(settings))).toMatch('dialer: its certificate is revoked');
    });

    test('all count when a file has several, in PEM or DER', async () => {
      const pem = joined(lists.sibling, lists.middle, lists.root);
      const der = saved(Buffer.concat(pemBlocks(readFileSync(pem, 'utf8'), 'X509 CRL')));
      for (const crlFile of [pem, der]) {
        const settings = { caFile: root.certFile, crlFile };
        expect(await outcome(settings, peer({}))).toBe('accepted');
        expect(await outcome(settings, peer(revoked))).toMatch('its certificate is revoked');
        expect(await outcome(settings, peer(stranger))).toMatch('its CA "CN=sibling" is revoked');
      }
    });

    test('leave a CA without a list alone, with one warning', async () => {
      const warnings: string[] = [];
      const connect = await listener({ caFile: root.certFile, crlFile: lists.middle }, warnings);
      for (const _ of [1, 2]) expect(await connect(peer(stranger))).toBe('accepted');
      expect(warnings).toEqual([expect.stringContaining('no revocation list of "CN=sibling"')]);
    });

    test('refuse everybody when they have expired or have a wrong signature', async () => {
      const [list] = pemBlocks(readFileSync(lists.middle, 'utf8'), 'X509 CRL') as [Buffer];
      list[list.length - 1]! ^= 1;
      const forged = saved(toPem('X509 CRL', list));
      expect(await outcome({ crlFile: forged }, peer({}))).toMatch('is not signed by that CA');
      const current = joined(lists.middle);
      const expired = joined(middle.revocationList('-crl_nextupdate', '20200101000000Z'));
      writeFileSync(lists.middle, readFileSync(current));
      expect(await outcome({ crlFile: expired }, peer({}))).toMatch('"CN=middle" has expired');
      expect(await outcome({ crlFile: joined(expired, current) }, peer({}))).toBe('accepted');
    });

    test('that are damaged are refused at the start', () => {
      const pem = readFileSync(lists.middle, 'utf8');
      const [der] = pemBlocks(pem, 'X509 CRL') as [Buffer];
      const certificate = new X509Certificate(readFileSync(root.certFile)).raw;
      for (const content of [
        '',
        'text',
        pem + pem.slice(0, 90),
        der.subarray(0, -1),
        certificate,
      ]) {
        expect(() => peer({ crlFile: saved(content) })).toThrow('holds no revocation list');
      }
    });
  });

  test('allowed names are checked in both directions', async () => {
    const cases = [
      [{ allowedCommonNames: ['other', 'member'] }, 'has the common name "revoked"'],
      [{ allowedHostnames: ['other', 'a.members.example'] }, 'not valid for an allowed host'],
    ] as const;
    for (const [allowed, reason] of cases) {
      expect(await outcome(allowed, peer(allowed))).toBe('accepted');
      expect(await outcome(allowed, peer(revoked))).toMatch(reason);
      expect(await outcome(revoked, peer(allowed))).toMatch(new RegExp(`^dialer: .*${reason}`));
    }
    expect(await outcome({ allowedHostnames: [HOST] }, peer({}))).toBe('accepted');
    // A common name is not a host name.
    expect(await outcome({ allowedHostnames: ['revoked'] }, peer(revoked))).toMatch('not valid');
  });

  test('a missing certificate and a missing intermediate CA are told apart', async () => {
    const ca = readFileSync(root.certFile);
    expect(await outcome({}, client({ ca }))).toMatch('it shows no certificate');
    const bare = peer(middle.issue('bare', [HOST]));
    expect(await outcome({ caFile: root.certFile }, bare)).toMatch('did not send an intermediate');
  });

  test.each<[string, (pem: string) => string | Buffer]>([
    ['a byte-order mark and CRLF', pem => `\ufeff${pem.replaceAll('\n', '\r\n')}`],
    ['UTF-16 LE', pem => Buffer.from(`\ufeff${pem.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['UTF-16 BE', pem => Buffer.from(`\ufeff${pem}`, 'utf16le').swap16()],
    ['a byte-order mark before each block', pem => pem.replaceAll('-----BEGIN', '\ufeff$&')],
    ['no line break after a block', pem => pem.replace(/(-----END .*)\n/g, '$1')],
    ['indentation', pem => pem.replace(/^/gm, '  ')],
  ])('files with %s are read', async (_, encode) => {
    const resaved = (file: string) => saved(encode(readFileSync(file, 'utf8')));
    const cert = resaved(member.certFile);
    const key = resaved(member.keyFile);
    const cacert = resaved(joined(sibling.certFile, middle.certFile));
    const crlFile = resaved(joined(lists.sibling, lists.middle));
    const connect = await listener({ certFile: cert, keyFile: key, caFile: cacert, crlFile });
    const given = { ...pemOf({ certFile: cert, keyFile: key }), ca: readFileSync(cacert) };
    expect(await connect(client(given))).toBe('accepted');
    expect(await connect(client(tlsOf({ cacert, cert, key }, {})!))).toBe('accepted');
    expect(await connect(peer(revoked))).toMatch('is revoked');
  });
});
