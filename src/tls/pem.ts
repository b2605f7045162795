// Text files as editors and shells save them, and the PEM blocks in them.

/** Decodes UTF-8, or UTF-16 with a byte-order mark, which Windows PowerShell writes. Drops byte-order marks. */
export function decodeText(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes);
  const pairs = buffer.subarray(0, buffer.length - (buffer.length % 2));
  const mark = buffer.toString('hex', 0, 2);
  if (mark === 'feff') pairs.swap16();
  const text = mark === 'feff' || mark === 'fffe' ? pairs.toString('utf16le') : buffer.toString();
  // Concatenated files have a mark in the middle too.
  return text.replaceAll('\ufeff', '');
}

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
