// Restrictions on the names in the other side's certificate, for a CA that also signs for other services.

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { AllowedNames } from './settings.ts';

/** As in Go: the common name is no host name, and a wildcard stands for a whole label. */
const HOST_RULES = { subject: 'never', partialWildcards: false } as const;

/** Why the certificate is refused, or null. */
export function nameRefusal(cert: X509Certificate, allowed: AllowedNames): string | null {
  const { allowedCommonNames: names, allowedHostnames: hosts } = allowed;
  if (names !== undefined) {
    const name = [cert.toLegacyObject().subject?.CN].flat().at(-1) ?? '';
    if (!names.includes(name)) {
      return `its certificate has the common name ${JSON.stringify(name)}, which is not allowed`;
    }
  }
  const isFor = (host: string) =>
    (isIP(host) === 0 ? cert.checkHost(host, HOST_RULES) : cert.checkIP(host)) !== undefined;
  if (hosts === undefined || hosts.some(isFor)) return null;
  return `its certificate is not valid for an allowed host name (${hosts.join(', ')})`;
}
