import { setImmediate } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { KeyedMutex, lowerPriority, messageOf, realWorld } from '@berth/world';
import { answerQuestion } from './request-answers.ts';
import type { ThreadCall, ThreadReply } from './request-log-thread.ts';
import { type RecorderOptions, RequestRecorder } from './request-recorder.ts';

const parent = parentPort;
if (parent === null) throw new Error('request-log-worker.ts must run in a worker thread');

// A thread inherits the agent's raised priority. On Linux, 0 means the calling thread.
lowerPriority(0);

const options = { ...(workerData as Omit<RecorderOptions, 'clock'>), clock: realWorld.clock };
let recorder: RequestRecorder | undefined;
/** The questions for whose answers somebody waits. */
const wanted = new Set<number>();
/** The summaries of a namespace take turns, which bounds the memory that one team can use. */
const turns = new KeyedMutex();

async function handle(call: Exclude<ThreadCall, { kind: 'cancel' }>): Promise<unknown> {
  const current = recorder ?? new RequestRecorder(options);
  // A recorder that fails halfway is replaced by one that continues from the checkpoint.
  recorder = call.kind === 'record' ? undefined : current;
  if (call.kind === 'record') {
    const state = current.record(call.input);
    recorder = current;
    return state;
  }
  const { id, question } = call;
  const pause = async (): Promise<void> => {
    await setImmediate();
    if (!wanted.has(id)) throw new Error('the question was cancelled');
  };
  wanted.add(id);
  const answer = () => answerQuestion(current, question, pause);
  const key = `${question.namespaceUid} ${question.view}`;
  return await (question.view === 'records' ? answer() : turns.run(key, answer)).finally(() => wanted.delete(id));
}

parent.on('message', (call: ThreadCall) => {
  const reply = (outcome: Omit<ThreadReply, 'id'>): void => parent.postMessage({ id: call.id, ...outcome });
  if (call.kind === 'cancel') wanted.delete(call.id);
  else
    handle(call).then(
      (result) => reply({ result }),
      (error: unknown) => reply({ error: messageOf(error) }),
    );
});
