import { parentPort, workerData } from 'node:worker_threads';
import { realWorld, scheduleCompileCacheFlush } from '@berth/world';
import { runCore } from './consensus/core-runner.ts';
import type { CoreOptions } from './link/core-messages.ts';
import { widenFlowWindows } from './transport/flow-windows.ts';
import { OpenSockets } from './transport/open-sockets.ts';

// The consensus thread. It never parses API objects and never waits for the main thread.
if (parentPort === null) throw new Error('the consensus core runs in a worker thread');
const port = parentPort;

scheduleCompileCacheFlush();
const sockets = new OpenSockets();
widenFlowWindows();

const receive = runCore(realWorld, workerData as CoreOptions, {
  post: (message, transfer = []) => port.postMessage(message, [...transfer]),
  // Library timers would keep the thread alive for a while. Once its sockets are closed, it can exit immediately.
  end: () => void sockets.close().then(() => setImmediate(() => process.exit())),
});
port.on('message', receive);
