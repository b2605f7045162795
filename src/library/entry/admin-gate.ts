// The sign-in of an admin port. A command proves a secret with each request, and a browser gets a token from a command.
// A token ends with the process, so a link also has a key, with which the page gets the next token.
// Both depend on a secret, and end when the node no longer accepts that.

import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { LINK_HEADER } from '../../core/replica/admin-names.ts';
import type { MemberProof } from '../../core/replica/peer-options.ts';
import {
  ADMIN_HOST,
  adminKeys,
  adminStatement,
  CHALLENGE_HEADER,
  isProof,
  PROOF_HEADER,
  proofOf,
  TOKEN_PATH,
} from '../../core/replica/system-admin-proof.ts';
import { secretIn } from './join/secret-variables.ts';

const LIFE_MS = { challenge: 30_000, token: 12 * 3_600_000 };
const PAGE = /^\/(\?|$)/;

/**
 * Passes on only the requests that have signed in, and those for the page, which has no data. Throws INVALID_OPTION without a secret.
 * @param secret That of the peers. Default: that of the variables. The private secret is always accepted too.
 */
export function withSignIn(
  listener: RequestListener,
  port: number,
  secret: MemberProof['secret'] = secretIn(process.env, existsSync),
): RequestListener {
  const keys = adminKeys(secret);
  const tickets = new Tickets();
  const hasProof = ({ headers }: IncomingMessage): boolean => {
    const [challenge = '', ...proofs] = String(headers[PROOF_HEADER]).split(' ');
    if (!tickets.isValid('challenge', challenge)) return false;
    const statement = adminStatement(port, challenge);
    return keys().some(key => proofs.some(one => isProof(Buffer.from(one, 'hex'), key, statement)));
  };
  const linkKeyOf = (key: Buffer, expiry: number): string =>
    proofOf(key, `kontiki link ${port} ${expiry}`).toString('hex');
  const tokenKind = (key: Buffer): string => `token ${key.toString('hex')}`;
  /** The secret and the remaining time of the link whose key the request proves; null without one. */
  const linkOf = ({ headers }: IncomingMessage): { key: Buffer; leftMs: number } | null => {
    const [challenge = '', expiry, proof = ''] = String(headers[LINK_HEADER]).split(' ');
    const leftMs = Number(expiry) - Date.now();
    const proves = (key: Buffer) =>
      isProof(Buffer.from(proof, 'hex'), Buffer.from(linkKeyOf(key, Number(expiry))), challenge);
    const key = leftMs > 0 && tickets.isValid('challenge', challenge) && keys().find(proves);
    return key ? { key, leftMs: Math.min(leftMs, LIFE_MS.token) } : null;
  };
  /** Null if the request has no right to a token. A link's key gets no later one. */
  const grantFor = (request: IncomingMessage): object | null => {
    if (hasProof(request)) {
      const expiry = Date.now() + LIFE_MS.token;
      const key = keys()[0]!;
      const token = tickets.issue(tokenKind(key), LIFE_MS.token);
      return { token, key: `${expiry}.${linkKeyOf(key, expiry)}` };
    }
    const link = linkOf(request);
    return link && { token: tickets.issue(tokenKind(link.key), link.leftMs) };
  };
  const hasToken = ({ headers }: IncomingMessage): boolean => {
    const token = headers.authorization?.replace(/^Bearer /, '');
    return token !== undefined && keys().some(key => tickets.isValid(tokenKind(key), token));
  };
  const refuse = (response: ServerResponse): void => {
    // This restores the files that a command is about to read.
    keys();
    response.setHeader(CHALLENGE_HEADER, tickets.issue('challenge', LIFE_MS.challenge));
    // A command signs in at no other address, such as localhost or a port that is forwarded under another number.
    const flag = `--url http://${ADMIN_HOST}:${port}`;
    const message = `This admin port needs a secret. Run the command with ${flag}, as the node's user on its machine or with the node's KONTIKI_SECRET. For a browser, \`kontiki console ${flag}\` prints a link.`;
    answer(response, 401, { error: { code: 'SECRET_REQUIRED', message } });
  };
  return (request, response) => {
    try {
      if (request.url === `/${TOKEN_PATH}`) {
        const grant = grantFor(request);
        return grant === null ? refuse(response) : answer(response, 200, grant);
      }
      const mayPass = PAGE.test(request.url!) || hasProof(request) || hasToken(request);
      if (!mayPass) return refuse(response);
    } catch (error) {
      const message = (error as Error).message;
      return answer(response, 500, { error: { code: 'INTERNAL', message } });
    }
    listener(request, response);
  };
}

/** Texts that only this process can make, and that expire. They need no memory, because anyone can ask for a challenge. */
class Tickets {
  readonly #key = randomBytes(32);

  /** The ticket is valid only for this `kind`, and does not reveal it. */
  issue(kind: string, lifeMs: number): string {
    const expiry = Math.ceil(performance.now() + lifeMs);
    return `${expiry}.${proofOf(this.#key, `${kind} ${expiry}`).toString('hex')}`;
  }

  isValid(kind: string, ticket: string): boolean {
    const [expiry, seal = ''] = ticket.split('.');
    if (!(Number(expiry) > performance.now())) return false;
    return isProof(Buffer.from(seal, 'hex'), this.#key, `${kind} ${expiry}`);
  }
}

function answer(response: ServerResponse, status: number, body: object): void {
  const headers = { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' };
  response.writeHead(status, headers).end(JSON.stringify(body));
}
