// The flags and variables of `kontiki run` about ports and senders.

import { messageOf } from '../../core/base/errors.ts';
import { plainValue } from '../../core/base/variables.ts';
import type { TcpPort } from '../../library/run/launcher/route.ts';
import type { PortRange } from '../../library/run/process/listening-ports.ts';
import { AddressRanges, type Proxies } from '../../library/run/proxy/proxies.ts';
import type { RunOptions } from '../../library/run/run.ts';
import type { Environment } from '../terminal/context.ts';
import { usageError } from '../terminal/report.ts';
import { parsePort } from '../terminal/values.ts';

export interface PortFlags {
  readonly portVariable?: readonly string[];
  readonly tcp?: readonly string[];
  readonly allowPort?: readonly string[];
  readonly proxies?: readonly string[];
}

export function portSettingsOf(
  flags: PortFlags,
  env: Environment,
): Pick<RunOptions, 'portVariables' | 'portRules' | 'proxies'> {
  const parsed = <T>(
    given: readonly string[] | undefined,
    [flag, variable]: readonly [string, string],
    parse: (entries: string[]) => T,
  ): T => {
    const text = given?.join() ?? plainValue(env[variable] ?? '');
    try {
      return parse(text.split(/[\s,]+/).filter(Boolean));
    } catch (error) {
      throw usageError(`${given ? flag : variable} is not valid: ${messageOf(error)}.`);
    }
  };
  return {
    portVariables: parsed(flags.portVariable, ['--port-variable', 'KONTIKI_PORT_VARIABLE'], all =>
      all.map(variableNameOf),
    ),
    portRules: {
      tcp: parsed(flags.tcp, ['--tcp', 'KONTIKI_TCP'], all => all.map(tcpPortOf)),
      allowed: parsed(flags.allowPort, ['--allow-port', 'KONTIKI_ALLOW_PORT'], all =>
        all.map(rangeOf),
      ),
    },
    proxies: parsed(flags.proxies, ['--proxies', 'KONTIKI_PROXIES'], proxiesOf),
  };
}

function variableNameOf(text: string): string {
  // The text is not shown, because NAME=VALUE may have a secret.
  if (!/^[a-z_][\w.-]*$/i.test(text))
    throw new Error('give only the name of a variable, such as ROCKET_PORT');
  if (text === 'HOST') throw new Error("HOST gets the application's address, and not its port");
  return text;
}

function tcpPortOf(text: string): TcpPort {
  const [, port, own] = /^(\d+):(\d+)$/.exec(text) ?? [];
  if (port === undefined || own === undefined)
    throw new Error(
      `${JSON.stringify(text)} is not of the form PORT:OWN, as in 22:2222, with the clients' port and then the application's`,
    );
  return { port: parsePort(port), own: parsePort(own) };
}

function rangeOf(text: string): PortRange {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (first === undefined || Number(last) < Number(first))
    throw new Error(`${JSON.stringify(text)} is no port, and no range like 9100-9199`);
  return { first: parsePort(first), last: parsePort(last!) };
}

function proxiesOf(entries: readonly string[]): Proxies | undefined {
  if (entries.length === 0) return undefined;
  if (!entries.includes('none')) return new AddressRanges(entries);
  if (entries.length > 1) throw new Error('give either addresses or none');
  return 'none';
}
