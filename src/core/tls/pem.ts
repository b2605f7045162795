// The PEM blocks in text files.

import { decodeText } from './text-files.ts';

/** Rewrites PEM as OpenSSL needs it: UTF-8, no indentation, and a line break between concatenated files. */
export function normalizePem(content: string | Uint8Array): string {
  return decodeText(typeof content === 'string' ? Buffer.from(content) : content)
    .replaceAll('----------BEGIN ', '-----\n-----BEGIN ')
    .split(/\r\n?|\n/)
    .map(line => line.trim())
    .join('\n');
}

/** The DER content of each complete block whose label matches the regular expression `label`. */
export function pemBlocks(pem: string, label: string): Buffer[] {
  const block = new RegExp(`-----BEGIN ${label}-----([^-]*)-----END ${label}-----`, 'g');
  return [...pem.matchAll(block)].map(([, body]) => Buffer.from(body!, 'base64'));
}

export function toPem(label: string, content: Buffer): string {
  const lines = content.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}
