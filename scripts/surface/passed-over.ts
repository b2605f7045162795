// Internal types that public declarations mention, but that no entry point exports and no user implements. The surface
// records only their names, so that their members can change. Former names stay here for the files of the releases.

const names = (list: string): string[] => list.trim().split(/\s+/);

export const PASSED_OVER: ReadonlySet<string> = new Set([
  // Arguments of constructors that only createNode(), devCluster() and EtcdClient call.
  ...names(`NodeParts ConsistencyParts DriverOptions ClusterProcess DevChecksParts TypedDriver MembersHost Self
    MembersChange SessionTarget PendingBytes Caller LeasesParts LeaseHost MapHost MapStore Renewals Sessions
    StreamConnector WatchHost`),
  // Arguments and results of methods marked @internal.
  ...names('HeldLease RenewedGrant Claim Wait'),
  // The type of a property marked @internal.
  'Inspector',
  // The handshake data, which a transport only passes on.
  'Introduction',
  // The byte-level state machine below the user's.
  ...names('Machine MachineCell'),
  // The parts of the simulator that a run passes to its workload.
  ...names(`AppliedTable ClientParts ClientPool Crowd Judge Launch NodeShadow OperatorAccess OperatorHands Process Shadow
    SimDisk SpecChecker SpecWatch Surroundings`),
  // The core inside `Raft`.
  'Core',
]);
