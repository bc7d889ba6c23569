import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { archiveRequest, heartbeatMs, type TaskEvent, type VolumeTask } from '@berth/restic';
import { messageOf, type Timers } from '@berth/world';
import type { VolumeTasks } from './volume-tasks.ts';

/** Serves a server's `volumeTaskRequest` or `archiveRequest`. The task stops when the server disconnects. Never rejects. */
export async function serveVolumeTask(
  tasks: Pick<VolumeTasks, 'archives' | 'run'>,
  timers: Timers,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.url?.startsWith(`${archiveRequest.path}?`)) return await tasks.archives.serve(request, response);
  const left = new AbortController();
  response.once('close', () => left.abort(new Error('the server has cancelled the task')));
  const lineOf = (event: TaskEvent): string => `${JSON.stringify(event)}\n`;
  let text = 'waiting';
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  using _heartbeat = timers.every(heartbeatMs, () => void response.write(lineOf({ kind: 'progress', text })));
  try {
    const task = (await json(request)) as VolumeTask;
    const progress = (next: string): void => {
      text = next;
    };
    response.end(lineOf({ kind: 'done', result: await tasks.run(task, { signal: left.signal, progress }) }));
  } catch (error) {
    response.end(lineOf({ kind: 'failed', message: messageOf(error) }));
  }
}
