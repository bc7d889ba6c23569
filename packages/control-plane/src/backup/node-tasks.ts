import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { type TaskEvent, type VolumeTask, volumeTaskRequest } from '@berth/restic';
import { messageOf, type Timers } from '@berth/world';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';

/** Runs a task that ends with its request, such as a probe, on a node. Aborting the signal stops the task there. */
export type RunOnNode = (
  nodeName: string,
  task: VolumeTask,
  signal: AbortSignal,
  onProgress?: (text: string) => void,
) => Promise<unknown>;

/** A task fails if its agent sends no heartbeat for this long. */
const silenceMaxMs = 60_000;

export function nodeTasks(openStream: OpenStream, timers: Timers): RunOnNode {
  return async (nodeName, task, signal, onProgress) => {
    const ended = new AbortController();
    const watch = (): Disposable => timers.after(silenceMaxMs, () => ended.abort());
    let silence = watch();
    let last: TaskEvent | undefined;
    try {
      const route = { kind: 'node', nodeName, podUid: '' } as const;
      const connection = await connectToTarget(openStream, { port: 0, route }, AbortSignal.any([signal, ended.signal]));
      const body = Readable.from([JSON.stringify(task)]);
      const { message } = await exchange(connection, 'localhost', { ...volumeTaskRequest, headers: {}, body });
      if (message.statusCode !== 200)
        last = { kind: 'failed', message: `its agent responded with ${message.statusCode}` };
      else
        for await (const line of createInterface({ input: message })) {
          silence[Symbol.dispose]();
          silence = watch();
          last = JSON.parse(line) as TaskEvent;
          if (last.kind !== 'progress') break;
          onProgress?.(last.text);
        }
    } catch (error) {
      if (last === undefined) last = { kind: 'failed', message: `its agent cannot be reached (${messageOf(error)})` };
    } finally {
      silence[Symbol.dispose]();
      ended.abort();
    }
    signal.throwIfAborted();
    if (last?.kind === 'done') return last.result;
    const why = last?.kind === 'failed' ? last.message : 'its agent stopped or lost the connection during the task';
    throw new Error(`node ${nodeName}: ${why}`);
  };
}
