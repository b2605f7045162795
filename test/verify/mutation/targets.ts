// The code that is mutated, each part with the tests of CI that are nearest to it.

export interface Part {
  /** Patterns of files. */
  readonly sources: readonly string[];
  readonly tests: readonly string[];
}

export interface Target {
  readonly parts: Readonly<Record<string, Part>>;
  readonly sampleSize: number;
  readonly shareMin: number;
  /** For each pass, the time of its slowest test. Quick tests run first, and leave few mutants to the slow ones. */
  readonly passesMs: readonly number[];
}

export const TARGETS: Readonly<Record<string, Target>> = {
  core: {
    sampleSize: Infinity,
    shareMin: 0.98,
    passesMs: [5, 500],
    parts: {
      raft: {
        sources: ['src/core/raft/*.ts'],
        tests: ['{src/core/raft,test/core/{paper,raft,transcripts}}/*.test.ts'],
      },
    },
  },
};
