// An authority with its certificates, made by openssl for one test and gone with its directory.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { hasProgram } from './requirements.ts';

export function hasOpenssl(): boolean {
  return hasProgram('openssl');
}

export interface Issued {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Python refuses a CA without a key usage. */
const OF_AN_AUTHORITY = ['basicConstraints = critical, CA:TRUE', 'keyUsage = keyCertSign, cRLSign'];

export class Authority {
  readonly certFile: string;
  readonly #dir: string;
  readonly #name: string;

  /** A root CA, or with `parent` an intermediate CA. */
  constructor(dir: string, name = 'ca', parent?: Authority, extensions: readonly string[] = []) {
    this.#dir = dir;
    this.#name = name;
    this.certFile = this.#path('pem');
    const config = this.#write('cnf', [
      ...['[req]', 'distinguished_name = dn', '[dn]', '[ca]', 'default_ca = own', '[own]'],
      ...[`database = ${this.#write('index', [])}`, 'default_md = sha256'],
      ...['default_crl_days = 2', '[authority]', ...OF_AN_AUTHORITY],
    ]);
    if (parent !== undefined) {
      parent.#sign(name, [...OF_AN_AUTHORITY, ...extensions]);
      return;
    }
    const subject = ['-subj', `/CN=${name}`, '-config', config, '-extensions', 'authority'];
    this.#openssl(
      'req',
      '-x509',
      '-sha256',
      ...newKey(this.#path('key')),
      ...subject,
      '-out',
      this.certFile,
    );
  }

  /** A CA that this one signs. Its `certFile` holds its own certificate only. */
  intermediate(name: string, extensions: readonly string[] = []): Authority {
    return new Authority(this.#dir, name, this, extensions);
  }

  /** A certificate for these host names and addresses. */
  issue(name: string, hosts: readonly string[] = [], extensions: readonly string[] = []): Issued {
    const names = hosts.map(host => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`);
    const lines = names.length === 0 ? [] : [`subjectAltName = ${names.join(',')}`];
    return this.#sign(name, ['basicConstraints = CA:FALSE', ...extensions, ...lines]);
  }

  /** Like `issue()`, with this CA's certificate appended to the file. */
  issueWithChain(name: string, hosts: readonly string[] = []): Issued {
    const files = this.issue(name, hosts);
    concatenate(files.certFile, files.certFile, this.certFile);
    return files;
  }

  #sign(name: string, extensions: readonly string[]): Issued {
    const path = (ending: string) => join(this.#dir, `${name}.${ending}`);
    const files = { certFile: path('pem'), keyFile: path('key') };
    writeFileSync(path('ext'), extensions.join('\n'));
    const subject = ['-subj', `/CN=${name}`, '-config', this.#path('cnf')];
    this.#openssl('req', '-new', ...newKey(files.keyFile), ...subject, '-out', path('csr'));
    const serial = ['-set_serial', String(Math.floor(Math.random() * 1e12))];
    const issuer = ['-CA', this.certFile, '-CAkey', this.#path('key'), ...serial];
    const request = ['-req', '-in', path('csr'), '-extfile', path('ext'), '-days', '2', '-sha256'];
    this.#openssl('x509', ...request, ...issuer, '-out', files.certFile);
    return files;
  }

  /** Revokes a certificate and returns the path of the new revocation list. */
  revoke({ certFile }: { readonly certFile: string }): string {
    this.#ca('-revoke', certFile);
    return this.revocationList();
  }

  /** Writes the revocation list and returns its path. `options` go to `openssl ca -gencrl`. */
  revocationList(...options: readonly string[]): string {
    this.#ca('-gencrl', '-out', this.#path('crl'), ...options);
    return this.#path('crl');
  }

  #ca(...args: readonly string[]): void {
    const authority = ['-config', this.#path('cnf'), '-cert', this.certFile];
    this.#openssl('ca', ...authority, '-keyfile', this.#path('key'), ...args);
  }

  #path(ending: string): string {
    return join(this.#dir, `${this.#name}.${ending}`);
  }

  #write(ending: string, lines: readonly string[]): string {
    writeFileSync(this.#path(ending), lines.map(line => `${line}\n`).join(''));
    return this.#path(ending);
  }

  #openssl(...args: readonly string[]): void {
    execFileSync('openssl', args, { stdio: 'pipe' });
  }
}

/** Writes the content of `files` to `target` and returns that path. */
export function concatenate(target: string, ...files: readonly string[]): string {
  writeFileSync(target, Buffer.concat(files.map(file => readFileSync(file))));
  return target;
}

/** LibreSSL, the `openssl` of macOS, writes explicit curve parameters by default, which TLS refuses. */
function newKey(file: string): string[] {
  const curve = ['-pkeyopt', 'ec_paramgen_curve:P-256', '-pkeyopt', 'ec_param_enc:named_curve'];
  return ['-newkey', 'ec', ...curve, '-nodes', '-keyout', file];
}
