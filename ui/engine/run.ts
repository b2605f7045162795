// A run is what decides it: settings with a seed, and what was done to the cluster after which step.
// Everything else (stepping back, branching, links) follows from running it again.

import type { ConfigChange, NodeId } from '../../src/core/engine/raft/types.ts';

export interface Settings {
  readonly seed: number;
  readonly servers: number;
  /** The first so many servers vote from the beginning; the others wait to be added. */
  readonly voters: number;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly noop: boolean;
  readonly leaseReads: boolean;
  /** False: no election timer runs out by itself, as in the paper's figures. */
  readonly timers: boolean;
  /** Messages take this long, and up to half as much again. */
  readonly delayMs: number;
  /** The share of messages that the network loses at random. */
  readonly lossPercent: number;
  /** The shortest election timeout. The longest is almost twice as long. */
  readonly electionMs: number;
  readonly diskMs: number;
  /** What the logs hold at the beginning, server by server: cells of term and command, `3 x=1`. */
  readonly logs: readonly (readonly string[])[];
  /** Instead of S1, S2, ... */
  readonly names: readonly string[];
  /** The term in which all servers begin. */
  readonly term: number;
  /** The planted bug whose core runs; null for the production core. */
  readonly broken: string | null;
}

export const USUAL: Settings = {
  seed: 1,
  servers: 3,
  voters: 9,
  preVote: false,
  checkQuorum: false,
  noop: true,
  leaseReads: false,
  timers: true,
  delayMs: 12,
  lossPercent: 0,
  electionMs: 150,
  diskMs: 2,
  logs: [],
  names: [],
  term: 0,
  broken: null,
};

/** Names the message that was sent last. */
export const NEWEST = 0;

/** What a person can do to the cluster. */
export type Act =
  | { readonly do: 'timeout' | 'crash' | 'restart' | 'wipe' | 'snapshot'; readonly at: NodeId }
  | { readonly do: 'cut' | 'join'; readonly from: NodeId; readonly to: NodeId }
  /** A server in another group, or in none, is not reached. */
  | { readonly do: 'split'; readonly groups: readonly (readonly NodeId[])[] }
  | { readonly do: 'heal' }
  | { readonly do: 'drop' | 'delay' | 'repeat'; readonly message: number }
  | { readonly do: 'register'; readonly at: NodeId; readonly client: string }
  | {
      readonly do: 'put';
      readonly at: NodeId;
      readonly client: string;
      /** `x=1` puts, `x+=1` appends. */
      readonly command: string;
      /** The command's number in the client's session; 0 without one. */
      readonly sequence?: number;
    }
  /** `local`: the server answers at once from its own state machine, right or wrong. */
  | {
      readonly do: 'get';
      readonly at: NodeId;
      readonly client: string;
      readonly key: string;
      readonly local?: boolean;
    }
  | { readonly do: 'members'; readonly at: NodeId; readonly changes: readonly ConfigChange[] }
  | { readonly do: 'transfer'; readonly at: NodeId; readonly to: NodeId };

export interface TimedAct {
  /** It happens right after the step of this number. */
  readonly after: number;
  readonly act: Act;
}

export interface Run {
  readonly settings: Settings;
  readonly acts: readonly TimedAct[];
}

/** A learner stands in brackets, here and in the log. */
export function changeText(changes: readonly ConfigChange[]): string {
  const signs = { addVoter: '+S', addLearner: '+(S', remove: '−S' };
  return changes
    .map(({ kind, node }) => `${signs[kind]}${node}${kind === 'addLearner' ? ')' : ''}`)
    .join(' ');
}
