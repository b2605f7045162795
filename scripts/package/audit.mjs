// Runs `npm audit` for a list of packages. The project's own lock file would add all the tools of its development.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * @param {{ name: string, version: string }[]} packages
 * @param {string[]} npmFlags
 * @returns {Promise<{ hasFailed: boolean, text: string }>}
 */
export async function auditPackages(packages, npmFlags = []) {
  if (packages.length === 0) return { hasFailed: true, text: 'Found no bundled package to audit.' };
  const { stdout, stderr } = await runNpmAudit(packages, npmFlags);
  const { vulnerabilities, message } = stdout.startsWith('{') ? JSON.parse(stdout) : {};
  if (vulnerabilities === undefined) {
    if (!stderr.includes('audit endpoint returned an error'))
      return { hasFailed: true, text: `npm audit failed:\n${stdout}${stderr}` };
    const reason = String(message).split('\n')[0];
    return {
      hasFailed: false,
      text: `Not audited, because the registry did not answer: ${reason}`,
    };
  }
  const advisories = Object.values(vulnerabilities)
    .flatMap(({ via }) => via)
    .map(
      ({ name, range, severity, title, url }) => `${name} ${range} (${severity}): ${title} ${url}`,
    );
  return advisories.length > 0
    ? { hasFailed: true, text: ['Advisories on bundled packages:', ...advisories].join('\n') }
    : { hasFailed: false, text: `No advisory on the ${packages.length} bundled packages.` };
}

async function runNpmAudit(packages, npmFlags) {
  // An alias for each package, because two versions of one may be bundled.
  const aliased = packages.map((one, index) => [`bundled-${index}`, one]);
  const dependencies = Object.fromEntries(
    aliased.map(([alias, { name, version }]) => [alias, `npm:${name}@${version}`]),
  );
  const installed = Object.fromEntries(
    aliased.map(([alias, one]) => [`node_modules/${alias}`, one]),
  );
  const lock = { lockfileVersion: 3, packages: { '': { dependencies }, ...installed } };
  const cwd = mkdtempSync(join(tmpdir(), 'kontiki-audit-'));
  try {
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ dependencies }));
    writeFileSync(join(cwd, 'package-lock.json'), JSON.stringify(lock));
    const args = ['audit', '--json', '--package-lock-only', '--loglevel=error', ...npmFlags];
    return await new Promise(resolve =>
      execFile('npm', args, { cwd }, (error, stdout, stderr) =>
        resolve({ stdout, stderr: stderr || (error?.message ?? '') }),
      ),
    );
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
