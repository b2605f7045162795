// The search domains of resolv.conf(5), applied as the C library applies them to host names.

import { readFile } from 'node:fs/promises';

export interface SearchRules {
  readonly domains: readonly string[];
  /** A name with at least this many dots is tried as it is before the search domains. */
  readonly ndots: number;
}

/** Reads the DNS search rules from /etc/resolv.conf. A system without the file, such as Windows, has no search domains. */
export async function systemSearchRules(): Promise<SearchRules> {
  const text = await readFile('/etc/resolv.conf', 'utf8').catch(() => '');
  return parseSearchRules(text, process.env);
}

/**
 * Parses the search rules of a resolv.conf. The last `search` or `domain` line counts. The variables LOCALDOMAIN and
 * RES_OPTIONS override the file.
 */
export function parseSearchRules(
  text: string,
  { LOCALDOMAIN, RES_OPTIONS = '' }: Readonly<Record<string, string | undefined>>,
): SearchRules {
  const lines = text.split('\n').map(line => wordsOf(line.replace(/[#;].*/, '')));
  const search = lines.findLast(([key]) => key === 'search' || key === 'domain') ?? [];
  const domains = LOCALDOMAIN === undefined ? search.slice(1) : wordsOf(LOCALDOMAIN);
  const options = [...lines.filter(([key]) => key === 'options').flat(), ...wordsOf(RES_OPTIONS)];
  const ndots = options.findLast(option => /^ndots:\d+$/.test(option)) ?? 'ndots:1';
  return {
    domains: domains.map(domain => domain.replace(/\.$/, '')).filter(domain => domain !== ''),
    ndots: Number(ndots.split(':')[1]),
  };
}

/** The names to ask for, in order. A name that ends with a dot is complete. */
export function searchNames(name: string, { domains, ndots }: SearchRules): string[] {
  if (name.endsWith('.')) return [name];
  const completed = domains.map(domain => `${name}.${domain}`);
  return name.split('.').length > ndots ? [name, ...completed] : [...completed, name];
}

function wordsOf(line: string): string[] {
  return line.match(/\S+/g) ?? [];
}
