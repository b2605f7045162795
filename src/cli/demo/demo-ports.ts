// Chooses the ports of a demo cluster. The defaults are those of etcd's local clusters.

import { ExitCode } from '../terminal/exit-codes.ts';
import { freePorts, takenPort } from '../terminal/ports.ts';
import { CliError } from '../terminal/report.ts';

export interface NodePorts {
  readonly client: number;
  readonly peer: number;
}

export interface DemoPorts {
  readonly nodes: readonly NodePorts[];
  /** The default port that was in use, if other ports had to be chosen. */
  readonly taken: number | null;
}

export const BASE_PORT = 2379;
const STEP = 10_000;

/** The nodes' default ports: 2379, 22379, 32379, ... for clients, and the port after each for peers. */
export function defaultPorts(count: number): NodePorts[] {
  return Array.from({ length: count }, (_, i) => {
    const client = BASE_PORT + (i === 0 ? 0 : (i + 1) * STEP);
    return { client, peer: client + 1 };
  });
}

/** Returns consecutive ports, starting at `base`. */
export function portsFrom(base: number, count: number): NodePorts[] {
  return Array.from({ length: count }, (_, i) => ({
    client: base + 2 * i,
    peer: base + 2 * i + 1,
  }));
}

export async function demoPorts(count: number, base: number | undefined): Promise<DemoPorts> {
  const nodes = base === undefined ? defaultPorts(count) : portsFrom(base, count);
  const taken = await takenPort(nodes.flatMap(({ client, peer }) => [client, peer]));
  if (taken === null) return { nodes, taken };
  if (base !== undefined) throw portTaken(taken, base + 2 * count - 1);
  const free = await freePorts(2 * count);
  const others = Array.from({ length: count }, (_, i) => ({
    client: free[2 * i]!,
    peer: free[2 * i + 1]!,
  }));
  return { nodes: others, taken };
}

function portTaken(port: number, last: number): CliError {
  return new CliError({
    headline: `Port ${port} is in use by another process.`,
    details: [
      ['next', [`--base-port N     uses the ports from N upward (instead of ${port}-${last})`]],
    ],
    exitCode: ExitCode.FAILED,
  });
}
