import { performance } from 'node:perf_hooks';
import { parentPort, workerData } from 'node:worker_threads';
import { scheduleCompileCacheFlush } from '@berth/world';
import type { StepRequest, StepResult } from './placement-engine.ts';
import type { SchedulerThreadData } from './scheduler-message.ts';
import { sessionFor, takeStep } from './session-step.ts';

/**
 * The scheduler's thread: one session, and one reply for each step. An error terminates the thread, and its owner
 * starts a new one.
 */
function serve(port: NonNullable<typeof parentPort>): void {
  const { schedulers } = workerData as SchedulerThreadData;
  const session = sessionFor(schedulers);
  port.on('message', (request: StepRequest) => {
    const answer: StepResult = takeStep(session, request, () => performance.now());
    port.postMessage(answer);
  });
}

if (parentPort === null) throw new Error('this file runs as a worker thread only');
scheduleCompileCacheFlush();
serve(parentPort);
