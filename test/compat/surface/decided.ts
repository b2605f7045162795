// What a released commit had and later ones lack, each with its reason; docs/operate/upgrade.md tells the users.

const NO_FOUNDING_BY_ACCIDENT =
  'a cluster is founded once, so links ask who is at an address, and belong to one replica';
const FROM_THE_SIMULATOR = 'drawPlan() makes whole plans, and simulate() takes a part of one';
const NO_ASYNC_APPLY =
  'an async apply() stops the node since 0.2; test/library/types.test.ts shows that generic callers still compile';
const NOT_KNOWN_TO_OLDER = 'it has a default, for programs that do not know it';

/** By the sentence in which the comparison says it. */
export const DECIDED: Readonly<Record<string, string>> = {
  'Transport.ask is required': NO_FOUNDING_BY_ACCIDENT,
  'Transport.guard is required': NO_FOUNDING_BY_ACCIDENT,
  'Transport.isUp is required': NO_FOUNDING_BY_ACCIDENT,
  'LogStore.keepHeir is required':
    'members of a cluster that was recovered do not go on as the old one',
  'Driver.start is gone': 'createNode() has started it, and a second start was an error',
  "new Watch(ended) can't be (watch: Watch) => void":
    'Watch is exported as a type only: client.watch() makes it',
  "NodeOptions.machine can't be a type parameter": NO_ASYNC_APPLY,
  "InstanceNodeOptions.machine can't be a type parameter": NO_ASYNC_APPLY,
  "OfType can't be Command & { type: Type; }":
    'it takes the same values, because its other member, Command, includes that one',
  'Plan.bytesPerMs is required': FROM_THE_SIMULATOR,
  'Plan.commitsTravelAlong is required': FROM_THE_SIMULATOR,
  'SimulateOptions.onTrace() needs sentMs': 'only the simulator calls it',
  'AppendAccepted.lacksState may be missing': NOT_KNOWN_TO_OLDER,
  'AppendAccepted.patienceMs may be missing': NOT_KNOWN_TO_OLDER,
};
