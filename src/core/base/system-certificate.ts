import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** The period in which the first certificate of a file is valid, in milliseconds since 1970; null if it can't be read. */
export function certificateValidity(file: string): { from: number; to: number } | null {
  try {
    const { validFrom, validTo } = new X509Certificate(readFileSync(file));
    return { from: Date.parse(validFrom), to: Date.parse(validTo) };
  } catch {
    return null;
  }
}
