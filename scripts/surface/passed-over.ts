// Types that declarations name, and that no program makes or looks into. Of these the surface has the names alone, or
// every change within the package would be one of its surface.

export const PASSED_OVER: ReadonlySet<string> = new Set([
  // Of constructors that createNode(), devCluster() and EtcdClient call.
  ...[
    'NodeParts',
    'DriverOptions',
    'ClusterProcess',
    'DevChecksParts',
    'TypedDriver',
    'MembersHost',
  ],
  ...['Caller', 'LeasesParts', 'LeaseHost', 'MapHost', 'Renewals', 'Sessions', 'StreamConnector'],
  'WatchHost',
  // What replicas say of themselves to others: a transport passes it on.
  'Introduction',
  // The state machine of bytes below the one that programs have.
  ...['Machine', 'MachineCell'],
  // What a run of the simulator gives to its workload.
  ...[
    'AppliedTable',
    'ClientParts',
    'ClientPool',
    'Judge',
    'Launch',
    'NodeShadow',
    'OperatorAccess',
  ],
  ...['Process', 'Shadow', 'SimDisk', 'SpecChecker', 'Surroundings'],
  // The core within `Raft`.
  'Core',
]);
