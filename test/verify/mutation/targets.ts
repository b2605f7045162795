// The code that is mutated, each part with the tests of CI that are nearest to it.

export interface Part {
  readonly sources: readonly RegExp[];
  readonly tests: readonly RegExp[];
}

export interface Target {
  readonly parts: Readonly<Record<string, Part>>;
  readonly sampleSize: number;
  /** For a sample, about three standard deviations below the share of a new one, so that chance rarely fails a run. */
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
        sources: [/^src\/core\/engine\/raft\//],
        tests: [/^test\/core\/(paper|raft|transcripts)\/[^/]+$/, /^src\/core\/engine\/raft\//],
      },
    },
  },
  storage: {
    sampleSize: 400,
    shareMin: 0.87,
    passesMs: [30, 300, 3000],
    parts: {
      // Without the two implementations of `Disk`: one is the tests' own tool, and a mutant of the other could harm real files.
      storage: {
        sources: [/^src\/core\/engine\/storage\/(?!memory|system)/],
        tests: [
          /^src\/core\/engine\/storage\/(?!memory|system)/,
          /core\/conformance\/log-store\./,
          /^test\/core\/storage\//,
          /compat\/samples\/newer\./,
          /core\/scenarios\/(salvage|auto-repair)\./,
        ],
      },
    },
  },
  driver: {
    sampleSize: 1000,
    shareMin: 0.85,
    passesMs: [30, 300, 3000],
    parts: {
      driver: {
        sources: [/^src\/core\/engine\/driver\//],
        tests: [
          /^src\/core\/engine\/driver\//,
          /^test\/core\/driver\//,
          /^test\/core\/scenarios\/[^.]+\.test/,
          /^test\/library\/thread\/scenarios\./,
        ],
      },
    },
  },
  library: {
    sampleSize: 300,
    shareMin: 0.81,
    passesMs: [Infinity],
    parts: {
      transactions: {
        sources: [
          /^src\/library\/node\/transactions\//,
          /^src.*\/(write-lock|transaction-table|request-scope)\.ts/,
        ],
        tests: [/\/transactions\//, /tables\/write-lock\./],
      },
      connection: {
        sources: [/^src.*session\/(callers|shared-connection|session|session-transaction)\.ts/],
        tests: [/callers\/(session|shared-client)\./, /orms\/outer-writes/],
      },
      agreement: {
        sources: [/^src\/library\/instances\/agreement\//],
        tests: [/instances\/agreement\//],
      },
      backups: {
        sources: [/^src.*\/(backup-order|backup-policy|choose-backup|log\/chain)\.ts/],
        tests: [/^src.*\/(choose-backup|backup-order|log\/chain)\./],
      },
    },
  },
  run: {
    sampleSize: 150,
    shareMin: 0.7,
    passesMs: [300, 3000],
    parts: {
      // Without the code that ends processes, removes files or opens sockets, whose mutants could do harm.
      run: {
        sources: [
          /^src\/library\/run\/(decisions|launcher|state)\//,
          /^src\/library\/run\/(wal\/wal-(reader|index)|proxy\/message-reader)\.ts/,
        ],
        tests: [
          /^src\/library\/run\/(decisions|launcher|state|wal|proxy)\//,
          /^src\/library\/run\/folder\/(earlier-node|outside-links)\./,
          /^test\/library\/run\/(rules|run-state|ends|reports|transfer|status|seeds|gate-exits|page-writer)\./,
        ],
      },
    },
  },
  kv: {
    sampleSize: 150,
    shareMin: 0.8,
    passesMs: [30, 300, 3000],
    parts: {
      // Without LMDB, where a mutant could write outside of its buffers and files.
      kv: {
        sources: [/^src\/etcd\/kv\/(?!lmdb)/],
        tests: [
          /^src\/etcd\/kv\/(?!lmdb)/,
          /^test\/etcd\/(kv\/|leases\.|slices\.|conformance\/backend\.)/,
          /^test\/core\/tables\//,
        ],
      },
    },
  },
  access: {
    sampleSize: 150,
    shareMin: 0.85,
    passesMs: [30, 3000],
    parts: {
      // Without the worker thread, which does not load the mutated files.
      access: {
        sources: [/^src\/etcd\/server\/access\/(?!password-worker)/],
        tests: [
          /^src\/etcd\/server\/(access|audit)\//,
          /^test\/etcd\/access\/[^.]+\.test/,
          /^test\/core\/tables\//,
        ],
      },
    },
  },
  coordination: {
    sampleSize: 150,
    shareMin: 0.75,
    passesMs: [30, 300, 3000],
    parts: {
      coordination: {
        sources: [/^src\/shared\/coordination\//],
        tests: [
          /^(src|test)\/shared\/coordination\//,
          /^src\/library\/node\/calls\/(election|lock|schedule|shared-map|stored|job)/,
          /^src\/library\/node\/observed\/jobs-and-locks\./,
          /^test\/compat\/samples\/(coordination|json-shapes)\./,
          /^test\/core\/tables\//,
        ],
      },
    },
  },
};
