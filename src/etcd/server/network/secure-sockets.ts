// TLS for client connections. Takes accepted sockets and passes them on once the handshake has completed and the client
// certificate, if required, has been verified.

import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { type Credentials, credentialsIn } from '../../../core/tls/credentials.ts';
import { Handshakes } from '../../../core/tls/handshakes.ts';
import { type Reloadable, TlsFileError } from '../../../core/tls/reloadable.ts';
import { selfSignedFiles } from '../../../core/tls/self-signed.ts';
import {
  ConfigError,
  parseUrl,
  type ServerConfig,
  socketFileOf,
  type TlsConfig,
} from '../config/config.ts';
import type { Logger } from '../config/logger.ts';

/** A connection that has not finished its handshake by then is closed. */
const HANDSHAKE_MS = 10_000;

export class SecureSockets {
  readonly #credentials: Reloadable<Credentials>;
  readonly #asksForCertificate: boolean;
  readonly #logger: Logger;
  readonly #handshakes: Handshakes[] = [];

  /** Throws a ConfigError when there is a file that can't be used. */
  constructor(config: ServerConfig, tls: TlsConfig, logger: Logger) {
    const { files, selfSignedYears: _, ...limits } = tls;
    this.#logger = logger;
    this.#asksForCertificate = files?.caFile !== undefined;
    try {
      const log = (problem: string) => logger.warn(`TLS for clients: ${problem}`);
      this.#credentials = credentialsIn(
        files ?? selfSignedCertificate(config, tls, logger),
        limits,
        log,
      );
    } catch (error) {
      if (!(error instanceof TlsFileError)) throw error;
      throw new ConfigError(`TLS for clients: ${error.message}`);
    }
  }

  /** Returns the connection handler for a TLS listener. `offers` lists the ALPN protocols in order of preference. */
  socketHandler(
    offers: readonly string[],
    accept: (socket: TLSSocket) => void,
  ): (socket: Socket) => void {
    const options = {
      handshakeTimeout: HANDSHAKE_MS,
      requestCert: this.#asksForCertificate,
      rejectUnauthorized: this.#asksForCertificate,
      ALPNCallback: ({ protocols }: { protocols: readonly string[] }) =>
        offers.find(offer => protocols.includes(offer)),
    };
    const handshakes = new Handshakes(options, this.#credentials, {
      secured: accept,
      failed: (why, remote) =>
        this.#logger.warn('a client was refused: the TLS handshake failed', { remote, why }),
    });
    this.#handshakes.push(handshakes);
    return socket => handshakes.accept(socket);
  }

  /** Closes the connections whose handshake has not completed. */
  close(): void {
    for (const handshakes of this.#handshakes) handshakes.close();
  }
}

function selfSignedCertificate(config: ServerConfig, tls: TlsConfig, logger: Logger) {
  const urls = [...config.listenClientUrls, ...config.advertiseClientUrls];
  const hosts = urls
    .filter(url => socketFileOf(url) === null)
    .map(url => parseUrl('listen-client-urls', url).host);
  const dir = join(config.dataDir, 'fixtures', 'client');
  const files = selfSignedFiles(dir, ['localhost', ...hosts], tls.selfSignedYears);
  logger.info('serving a self-signed certificate, which clients must trust as a CA', {
    'ca-file': files.certFile,
  });
  return files;
}
