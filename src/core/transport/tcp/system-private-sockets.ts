// Peer connections on loopback without a secret of the user's, which only processes of the same user can make. A node
// makes and accepts none without the proof. A client or tool may dial a cluster that allows insecure peers, if the system
// says that the same user runs it.

import { EventEmitter } from 'node:events';
import net from 'node:net';
import { WireError } from '../../engine/wire/bytes.ts';
import { HELLO_BYTES, helloBytes, newestVersionIn } from '../../engine/wire/handshake.ts';
import type { Introduction } from '../../engine/wire/introduction.ts';
import { FORMATS_MIN } from '../../engine/wire/message.ts';
import { keepPrivateSecrets } from '../../tls/private-secret.ts';
import { TlsRefusal } from '../../tls/problems.ts';
import { isClientAddress, isLoopback, parseAddress } from '../address.ts';
import type { Connections, DialTarget, Socket } from './connections.ts';
import { TOO_OLD } from './handshake.ts';
import { TCP_LIMITS } from './host.ts';
import { KEEP_ALIVE_MS, plainSockets } from './sockets.ts';
import {
  answerChallenge,
  challenge,
  isChallenge,
  isProofRequest,
  PROOF_REQUEST,
  peek,
} from './system-private-proof.ts';
import { type Owner, ownerOf } from './system-socket-owner.ts';

export interface PrivateHost {
  /** This node's address for its peers, which may be that of a proxy. Empty if only its data has it. */
  readonly address: string;
  readonly handshakeMs: number;
  /** Null for a transport that only probes. */
  introduction(): Introduction | null;
  warn(problem: string): void;
  readonly secrets?: () => Buffer[];
  readonly ownerOf?: typeof ownerOf;
}

const GUIDE = 'docs/reference/tls.md#the-private-secret';
const OTHER_SECRET = `it has another private secret, or was reached through an address that it does not know. Give nodes of different users or containers the same secret: ${GUIDE}`;
const UNPROVEN: Readonly<Record<Owner, string>> = {
  same: `it does not use the private secret. Do only some nodes allow insecure peers, or listen beyond loopback? Give all the same settings: ${GUIDE}`,
  other: `it shows no secret, and runs as another user. If it belongs to this cluster, stop all nodes and give them the same secret: ${GUIDE}`,
  gone: 'the peer closed the connection',
  unknown: `it shows no secret, and this system does not say whose process it is. If it belongs to this cluster, give all nodes the same settings: ${GUIDE}`,
};

export function privateSockets(host: PrivateHost): Connections {
  return {
    dial: (target, ready) =>
      isLoopback(target.host) ? dial(host, target, ready) : plainSockets.dial(target, ready),
    createServer: accepted => new PrivateServer(host, accepted),
  };
}

function addressOf(host: PrivateHost): string {
  return host.address || (host.introduction()?.address ?? '');
}

function dial(host: PrivateHost, target: DialTarget, ready: () => void): Socket {
  const outer = new DialedSocket();
  const connect = (check: (socket: net.Socket) => Promise<void>): void => {
    const socket = plainSockets.dial(target, () => {
      check(socket).catch(error => socket.destroy(error));
    });
    outer.use(socket);
  };
  const open = (): void => outer.open(ready);
  connect(async socket => {
    socket.write(PROOF_REQUEST);
    const head = await peek(socket, HELLO_BYTES);
    if (isChallenge(head)) {
      if (await answerChallenge(socket, (host.secrets ?? keepPrivateSecrets)())) return open();
      throw new TlsRefusal(OTHER_SECRET);
    }
    if (!isHello(head)) throw new TlsRefusal('it is not a Kontiki peer (wrong magic number)');
    if (isTooOld(head)) throw new TlsRefusal(`it ${TOO_OLD}`);
    if (socket.destroyed) return;
    connect(async plain => {
      const owner = await (host.ownerOf ?? ownerOf)(plain, 'dialed');
      const isClientOrTool = host.introduction() === null || isClientAddress(host.address);
      if (owner !== 'same' || !isClientOrTool) throw new TlsRefusal(UNPROVEN[owner]);
      open();
    });
  });
  return outer;
}

function isTooOld(head: Buffer): boolean {
  return newestVersionIn(head) < FORMATS_MIN;
}

function isHello(head: Buffer): boolean {
  try {
    helloBytes(head);
    return true;
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  }
}

/** The socket of a link, which hides the proof, and the second connection to a node that asks for none. */
class DialedSocket extends EventEmitter implements Socket {
  #inner: net.Socket | undefined;
  bytesRead = 0;

  get remoteAddress(): string | undefined {
    return this.#inner!.remoteAddress;
  }
  get remotePort(): number | undefined {
    return this.#inner!.remotePort;
  }
  get writableLength(): number {
    return this.#inner!.writableLength;
  }

  use(socket: net.Socket): void {
    this.#inner?.destroy();
    this.#inner = socket;
    for (const event of ['connect', 'error', 'close'])
      socket.on(event, error => socket === this.#inner && this.emit(event, error));
  }

  open(ready: () => void): void {
    if (this.#inner!.destroyed) return;
    this.#inner!.resume().on('data', chunk => {
      this.bytesRead += chunk.length;
      this.emit('data', chunk);
    });
    ready();
  }

  write(bytes: Uint8Array, written?: () => void): void {
    this.#inner!.write(bytes, written);
  }
  end(): void {
    this.#inner!.end();
  }
  destroy(): void {
    this.#inner!.destroy();
  }
}

class PrivateServer extends net.Server {
  readonly #host: PrivateHost;
  readonly #unproven = new Set<net.Socket>();
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(host: PrivateHost, accepted: (socket: Socket) => void) {
    super({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS });
    this.#host = host;
    this.on('connection', socket => void this.#admit(socket, accepted));
  }

  /** Also closes the sockets that no link owns yet, because the server waits for all its sockets. */
  override close(closed?: (error?: Error) => void): this {
    for (const socket of this.#unproven) socket.destroy();
    return super.close(closed);
  }

  async #admit(socket: net.Socket, accepted: (socket: Socket) => void): Promise<void> {
    const [oldest] = this.#unproven;
    if (this.#unproven.size >= TCP_LIMITS.unidentifiedMax) this.#unproven.delete(oldest!.destroy());
    this.#unproven.add(socket);
    const deadline = setTimeout(() => socket.destroy(), this.#host.handshakeMs);
    const forget = (): void => {
      clearTimeout(deadline);
      this.#unproven.delete(socket);
    };
    socket.on('error', () => {}).once('close', forget);
    const problem = await this.#problemOf(socket).catch((error: Error) => error.message);
    if (socket.destroyed) return;
    if (problem !== null) return this.#refuse(socket, problem);
    forget();
    accepted(socket.resume());
  }

  async #problemOf(socket: net.Socket): Promise<string | null> {
    const host = this.#host;
    const head = await peek(socket, HELLO_BYTES);
    // The link closes such a connection, and logs what has arrived.
    if (!isHello(head)) return null;
    if (isTooOld(head)) return `it ${TOO_OLD}`;
    if (!isProofRequest(head)) return UNPROVEN[await (host.ownerOf ?? ownerOf)(socket, 'accepted')];
    const secrets = (host.secrets ?? keepPrivateSecrets)();
    const isProven = await challenge(socket, secrets, endpointsOf(socket, addressOf(host)));
    return isProven ? null : OTHER_SECRET;
  }

  /** Anyone can cause a refusal, so few are logged. */
  #refuse(socket: net.Socket, problem: string): void {
    socket.resume().end();
    if (problem === UNPROVEN.gone) return;
    if (performance.now() - this.#warnedAtMs < TCP_LIMITS.logIntervalMs) return;
    this.#warnedAtMs = performance.now();
    this.#host.warn(`a process connected to the peer port and failed authentication: ${problem}`);
  }
}

/** `localhost` with the node's own port adds nothing: another user may listen in the family that the node has left out. */
function endpointsOf({ localAddress, localPort }: net.Socket, address: string): string[] {
  const own = `${localAddress} ${localPort}`;
  if (address === '') return [own];
  const { host, port } = parseAddress(address);
  const named = port === localPort ? [] : ['127.0.0.1', '::1'];
  const proxies = (host === 'localhost' ? named : [host]).map(ip => `${ip} ${port}`);
  return [own, ...proxies];
}
