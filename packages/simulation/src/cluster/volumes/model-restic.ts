import { ApiError, type Pod, podClaims, type ResticTask } from '@berth/api';
import { backupPauseSecondsOf } from '@berth/api/backup';
import { agentParts } from '@berth/node-agent';
import { KeyedMutex } from '@berth/world';
import { writeDirectory } from './model-space.ts';
import { checkTask } from './server-tasks.ts';
import type { VolumeAgent, VolumeAgentPorts } from './volume-agent.ts';
import { copyDelay } from './volume-world.ts';

type Task<Kind> = Extract<ResticTask, { readonly kind: Kind }>;

const retryMs = 2_000;
const attemptsMax = 30;
/** One in so many transfers to or from the target fails. */
const failureEvery = 20;

/** Stands for the request with which an agent fetches the credentials of a task. */
export async function confirmTask(
  { disk, process }: VolumeAgentPorts,
  { id, signal }: agentParts.TaskContext,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await disk.world.callServer(process, (core) => checkTask(core, disk.node, id));
      return signal.throwIfAborted();
    } catch (error) {
      if (attempt === attemptsMax || (error instanceof ApiError && error.code === 409)) throw error;
      await process.world.timers.sleep(retryMs, signal);
    }
  }
}

/** Follows the rules of the agent's `VolumeTasks`. */
export class ModelRestic {
  readonly #agent: VolumeAgent;
  readonly #mutex = new KeyedMutex();

  constructor(agent: VolumeAgent) {
    this.#agent = agent;
  }

  run(task: ResticTask, signal: AbortSignal): Promise<unknown> {
    const { disk } = this.#agent.ports;
    if (task.kind === 'verify') return this.#transfer(signal);
    if (task.kind === 'backup') return this.#mutex.run(task.namespace, () => this.#backup(task, signal));
    return this.#mutex.run(task.directory, async () => {
      if (task.kind === 'stage' || task.kind === 'stage-local') await this.#stage(task, signal);
      else if (task.kind === 'commit') await this.#commit(task);
      else disk.staged.delete(task.directory);
    });
  }

  async #backup({ volumes }: Task<'backup'>, signal: AbortSignal): Promise<readonly object[]> {
    const { snapshots } = this.#agent.ports.disk.world;
    const directories = volumes.map(({ directory }) => directory);
    const pauseSeconds = backupPauseSecondsOf(volumes.flatMap(({ claim }) => this.#usersOf(claim)));
    const capture = await this.#agent.take({ directories, pauseSeconds, hooks: true, signal });
    const copies: object[] = [];
    for (const directory of directories) {
      await this.#transfer(signal);
      const snapshot = snapshots.size.toString(16).padStart(64, '0');
      snapshots.set(snapshot, capture.contents.get(directory));
      copies.push({ ...agentParts.describeCapture(capture), snapshot, files: 1, bytes: 1 });
    }
    return copies;
  }

  async #stage(task: Task<'stage' | 'stage-local'>, signal: AbortSignal): Promise<void> {
    const { directory, id, isNew } = task;
    const snapshot = task.kind === 'stage' ? task.snapshot : id.slice(id.indexOf(' ') + 1);
    const { directories, staged, world } = this.#agent.ports.disk;
    if (staged.get(directory)?.id === id || (isNew && directories.has(directory))) return;
    staged.delete(directory);
    const request = { title: 'the restore', turn: { namespace: undefined, kind: 'restore' }, signal } as const;
    await writeDirectory(this.#agent, directory, request, (granted) => this.#transfer(granted));
    staged.set(directory, { id, content: world.snapshots.get(snapshot) });
  }

  async #commit({ claim, directory, id, isNew }: Task<'commit'>): Promise<void> {
    const { disk, process } = this.#agent.ports;
    if (isNew && disk.directories.has(directory)) return void disk.staged.delete(directory);
    const staged = disk.staged.get(directory);
    if (staged?.id !== id) throw new Error('the restored files are not complete');
    if (this.#usersOf(claim).length > 0) throw new Error('a pod still uses the volume');
    const existing = disk.directories.get(directory);
    if (existing && !isNew) disk.directories.set(`${directory}-displaced-${process.world.random.uuid()}`, existing);
    disk.directories.set(directory, { content: staged.content, record: agentParts.unrecorded });
    await copyDelay(process);
    disk.staged.delete(directory);
  }

  async #transfer(signal: AbortSignal): Promise<void> {
    const { process } = this.#agent.ports;
    await copyDelay(process, signal);
    if (process.world.random.integer(failureEvery) === 0) throw new Error('the target did not respond');
  }

  #usersOf(claim: string): readonly Pod[] {
    const { containers, pods } = this.#agent.ports;
    const isRunning = ({ metadata: { uid = '' } }: Pod): boolean =>
      containers.ofPod(uid).filter(agentParts.isMember).some(agentParts.isRunningMember);
    return pods()
      .pods()
      .filter((pod) => podClaims(pod).some(({ name }) => name === claim) && isRunning(pod));
  }
}
