import { parentPort, workerData } from 'node:worker_threads';
import { messageOf, realWorld, scheduleCompileCacheFlush } from '@berth/world';
import { ConsensusDriver } from './consensus/consensus-driver.ts';
import type { CoreOptions, FromCore, StateFound, ToCore } from './link/core-messages.ts';
import { widenFlowWindows } from './transport/flow-windows.ts';
import { OpenSockets } from './transport/open-sockets.ts';

// The consensus thread. It never parses API objects and never waits for the main thread.
if (parentPort === null) throw new Error('the consensus core runs in a worker thread');
const port = parentPort;
const post = (message: FromCore, transfer: readonly ArrayBuffer[] = []): void =>
  port.postMessage(message, [...transfer]);

scheduleCompileCacheFlush();
const sockets = new OpenSockets();
widenFlowWindows();
let driver: ConsensusDriver | undefined;
let stateOpened: (found: StateFound) => void = () => undefined;

port.on('message', (message: ToCore) => {
  if (message.kind === 'state-opened') stateOpened(message.found);
  else if (message.kind === 'stop') void stop();
  else driver?.receive(message);
});

function openState(stateFolder: string): Promise<StateFound> {
  const { promise, resolve } = Promise.withResolvers<StateFound>();
  stateOpened = resolve;
  post({ kind: 'open-state', stateFolder });
  return promise;
}

async function stop(): Promise<void> {
  await driver?.stop();
  post({ kind: 'stopped' });
  await end();
}

/** Library timers would keep the thread alive for a while. Once its sockets are closed, it can exit immediately. */
async function end(): Promise<void> {
  await sockets.close();
  setImmediate(() => process.exit());
}

try {
  driver = await ConsensusDriver.start(realWorld, workerData as CoreOptions, post, openState);
} catch (error) {
  post({ kind: 'refused', message: messageOf(error) });
  await end();
}
