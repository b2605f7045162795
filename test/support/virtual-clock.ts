// The time of this project's own tests is that of everybody's.

export { seededRandom, VirtualClock } from '../../src/verify/testing/virtual-clock.ts';
