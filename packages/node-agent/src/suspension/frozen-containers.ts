import { onSharedTick, RetryLoop, type World } from '@berth/world';
import { freezerControl } from '../cgroup/cgroup-freezer.ts';
import type { CgroupDirectory } from '../cgroup/cgroups.ts';
import type { ContainerCgroups } from '../cgroup/container-cgroups.ts';
import type { NodeFreezer } from './host-freezer.ts';

export interface WatchedContainer {
  readonly id: string;
  readonly uid: string;
  readonly name: string;
}

export interface FrozenContainersOptions {
  readonly running: () => readonly WatchedContainer[];
  readonly freezer: Pick<NodeFreezer, 'stateOf'>;
  readonly cgroups: Pick<ContainerCgroups, 'of' | 'retainOnly'>;
  /** Whether a capture has paused the container, and its limit has not passed. */
  readonly isWithinLimit: (containerId: string) => boolean;
  /** The prefix through which this process reaches the paths of the host. */
  readonly filePrefix: string;
  /** Called when `messageOf` changes. */
  readonly onChange: (uid: string) => void;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
}

/** A container is reported when two checks in a row have found it frozen outside of the limit of a pause. */
export const frozenCheckMs = 2_000;

/** Finds the containers that stay frozen, whatever has frozen them. It asks only the kernel, because the engine may hang. */
export class FrozenContainers implements Disposable {
  readonly #options: FrozenContainersOptions;
  readonly #loop: RetryLoop;
  readonly #timer: Disposable;
  #frozenIds: ReadonlySet<string> = new Set();
  #messages: ReadonlyMap<string, string> = new Map();

  constructor(options: FrozenContainersOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('pauseChecks', () => this.#check(), options);
    this.#timer = onSharedTick(options.world.timers, frozenCheckMs, () => {
      if (this.#loop.running === undefined) this.#loop.request();
    });
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#loop[Symbol.dispose]();
  }

  /** Names a frozen container of the pod, with the commands that resume it. */
  messageOf(uid: string): string | undefined {
    return this.#messages.get(uid);
  }

  async #check(): Promise<void> {
    const { cgroups, freezer, isWithinLimit, onChange, running } = this.#options;
    const containers = running();
    cgroups.retainOnly(new Set(containers.map(({ id }) => id)));
    const [frozenIds, messages] = [new Set<string>(), new Map<string, string>()];
    for (const container of containers) {
      const { id, uid } = container;
      if (!['frozen', 'freezing'].includes(await freezer.stateOf(id)) || isWithinLimit(id)) continue;
      frozenIds.add(id);
      if (this.#frozenIds.has(id)) messages.set(uid, await this.#describe(container));
    }
    const before = this.#messages;
    [this.#frozenIds, this.#messages] = [frozenIds, messages];
    for (const uid of new Set([...before.keys(), ...messages.keys()]))
      if (before.get(uid) !== messages.get(uid)) onChange(uid);
  }

  async #describe({ id, name }: WatchedContainer): Promise<string> {
    const { cgroups, filePrefix } = this.#options;
    const cgroup = await cgroups.of(id);
    const problem = `container ${name} is frozen and answers nothing`;
    if (cgroup === undefined) return problem;
    const command = resumeCommand(id.slice(0, 12), { ...cgroup, path: cgroup.path.slice(filePrefix.length) });
    return `${problem}; "${command}" resumes it`;
  }
}

/**
 * The first thaw releases a command that was frozen while it started, and `docker top` returns when that no longer
 * blocks the engine. Docker ends its own pause only if the cgroup is frozen. The last thaw ends any other pause.
 */
function resumeCommand(id: string, cgroup: CgroupDirectory): string {
  const { file, frozen, thawed } = freezerControl(cgroup);
  return [
    `f=${file}`,
    `echo ${thawed} >$f`,
    `timeout 60 docker top ${id} >/dev/null`,
    `echo ${frozen} >$f`,
    `timeout 10 docker unpause ${id}`,
    `echo ${thawed} >$f`,
  ].join('; ');
}
