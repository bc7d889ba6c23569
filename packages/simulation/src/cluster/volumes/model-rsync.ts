import { type CopyTask, localVolumeLocation, type RemovalTask, resources, volumeTasks } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { ModelCapture } from './model-captures.ts';
import type { VolumeAgent, VolumeAgentPorts } from './volume-agent.ts';
import { type Content, copyDelay } from './volume-world.ts';

const unmountPollMs = 200;
const unmountTimeoutMs = 120_000;

/** Follows the rules of the agent's `CopyReceiver`. The directory is unusable from the start of the copy to its end. */
export async function receiveCopy(
  { disk, process }: VolumeAgentPorts,
  task: CopyTask,
  { id: taskId, signal }: agentParts.TaskContext,
): Promise<agentParts.CopyResult> {
  const { directories, world } = disk;
  const previous = directories.get(task.directory);
  if (previous?.record.state === 'complete' && previous.record.taskId === taskId && previous.result !== undefined)
    return previous.result;
  const { server, source } = await world.callServer(process, async ({ cache, newest }, server) => {
    await newest();
    const volume = cache.of(resources.persistentVolumes).get(task.volume);
    const source = volume && volumeTasks(volume).some(({ id }) => id === taskId) && localVolumeLocation(volume);
    if (!source) throw new Error(`${disk.node} has no current task to copy this volume`);
    return await world.callAgent(server, source.nodeName, async () => ({ server, source }));
  });
  signal.throwIfAborted();
  if (!agentParts.mayOverwrite(directories.get(task.directory)?.record, task.knownMs))
    throw new Error(`${task.directory} is not overwritten, because pods have used it`);
  directories.set(task.directory, { content: undefined, record: { state: 'incomplete' } });
  const { content, result } = await world.call(process, server, () =>
    world.callAgent(server, source.nodeName, (agent) =>
      agent.gate.use(() => send(agent, source.directory, task, signal)),
    ),
  );
  await copyDelay(process, signal);
  directories.set(task.directory, { content, record: { state: 'complete', taskId }, result });
  return result;
}

/** Follows the rules of the agent's `CopySender`. */
async function send(
  { ports: { disk, offline, process }, refreshes }: VolumeAgent,
  directory: string,
  { mode, pauseSeconds, refresh }: CopyTask,
  signal: AbortSignal,
): Promise<{ readonly content: Content | undefined; readonly result: agentParts.CopyResult }> {
  await offline?.saved.beforeCopy(directory);
  if (pauseSeconds !== undefined && refresh !== undefined) {
    const request = { refreshId: refresh.id, directories: [...refresh.directories], pauseSeconds, isLast: true };
    using reader = refreshes.read(request, directory);
    const capture = (await reader.capture) as ModelCapture;
    await copyDelay(process);
    return {
      content: capture.contents.get(directory),
      result: { ...agentParts.describeCapture(capture), captureId: reader.captureId },
    };
  }
  for (let waitedMs = 0; mode === 'final' && disk.podsMounting(directory).length > 0; waitedMs += unmountPollMs) {
    if (waitedMs >= unmountTimeoutMs) throw new Error('the volume is still mounted');
    await process.world.timers.sleep(unmountPollMs, signal);
  }
  const content = disk.read(directory);
  const sent = disk.directories.get(directory);
  if (sent && mode === 'final') sent.record = agentParts.movedRecord(sent.record) ?? sent.record;
  await copyDelay(process);
  const isUnchanged = content === disk.read(directory);
  if (mode === 'final' && !isUnchanged) throw new Error('files still differ');
  return { content, result: { isConsistent: mode !== 'first' && isUnchanged } };
}

export async function removeCopy(
  { disk, process }: VolumeAgentPorts,
  { directory, knownMs, wasValid }: RemovalTask,
  { signal }: agentParts.TaskContext,
): Promise<void> {
  while (wasValid && disk.podsMounting(directory).length > 0) await process.world.timers.sleep(unmountPollMs, signal);
  disk.remove(directory, wasValid ? 'moved' : 'discarded', knownMs);
}
