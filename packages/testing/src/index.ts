export { type Dice, dice } from './dice.ts';
export { FakeWorld } from './fake-world.ts';
export { freePort, freePorts } from './free-port.ts';
export { eventually, poll, until, untilResult } from './polling.ts';
export { randomCases } from './random-cases.ts';
export { recentLog } from './recent-log.ts';
export { resourceUsage, serverStarts, startingServer } from './resource-usage.ts';
export { type TemporaryDirectory, temporaryDirectory } from './temporary-directory.ts';
