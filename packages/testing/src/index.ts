export { type Dice, dice } from './dice.ts';
export { FakeWorld } from './fake-world.ts';
export { freePort, freePorts } from './free-port.ts';
export { eventually, until } from './polling.ts';
export { type TemporaryDirectory, temporaryDirectory } from './temporary-directory.ts';
