import { attempt, run } from './command.ts';

/** A container as `docker inspect` shows it, the part that tests read. */
export interface ContainerView {
  readonly Id: string;
  readonly Name: string;
  readonly State: {
    readonly Status: string;
    readonly Running: boolean;
    readonly StartedAt: string;
    readonly Pid: number;
  };
  readonly Config: {
    readonly Image: string;
    readonly Hostname: string;
    readonly Labels: Readonly<Record<string, string>>;
  };
  readonly HostConfig: { readonly Memory: number; readonly NanoCpus: number; readonly CpuShares: number };
}

export interface PodOfContainer {
  readonly namespace: string;
  /** Absent: all pods of the namespace. */
  readonly pod?: string;
  /** Absent: everything but sandboxes. */
  readonly container?: string;
}

/** One Docker Engine, accessed through the `docker` command. */
export class Docker {
  readonly #host: readonly string[];

  constructor(socketPath?: string) {
    this.#host = socketPath === undefined ? [] : ['--host', `unix://${socketPath}`];
  }

  run(...args: readonly string[]): Promise<string> {
    return run('docker', [...this.#host, ...args]);
  }

  /** Every container that Berth created for these pods, running or not, except sandboxes. */
  async containersOf({ namespace, pod, container }: PodOfContainer): Promise<readonly ContainerView[]> {
    const all = await this.withLabels({
      'berth.dev/namespace': namespace,
      ...(pod === undefined ? {} : { 'berth.dev/pod': pod }),
      ...(container === undefined ? {} : { 'berth.dev/container': container }),
    });
    return all.filter((view) => view.Config.Labels['berth.dev/role'] !== 'sandbox');
  }

  /** Running containers of these pods; sandboxes left out. */
  async runningOf(pods: PodOfContainer): Promise<readonly ContainerView[]> {
    return (await this.containersOf(pods)).filter((view) => view.State.Running);
  }

  /** A sandbox that was started in advance is listed as a pod's sandbox once a pod has it, and not at all before. */
  async withLabels(labels: Readonly<Record<string, string>>): Promise<readonly ContainerView[]> {
    const isSpare = ({ Config }: ContainerView): boolean => Config.Labels['berth.dev/role'] === 'spare';
    const [own, spare] = await Promise.all([this.#list(labels), this.#list({ 'berth.dev/role': 'spare' })]);
    const matches = ({ Config }: ContainerView): boolean =>
      Object.entries(labels).every(([key, value]) => Config.Labels[key] === value);
    return [...own.filter((view) => !isSpare(view)), ...spare.flatMap(withPodLabels).filter(matches)];
  }

  async #list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerView[]> {
    const filters = Object.entries(labels).flatMap(([key, value]) => ['--filter', `label=${key}=${value}`]);
    const listed = await this.run('ps', '--all', '--quiet', '--no-trunc', ...filters);
    const ids = listed.split('\n').filter((id) => id !== '');
    if (ids.length === 0) return [];
    return this.inspect(ids);
  }

  /** Inspects the containers that still exist. Some may have been removed since they were listed. */
  async inspect(ids: readonly string[]): Promise<readonly ContainerView[]> {
    const { stdout } = await attempt('docker', [...this.#host, 'inspect', '--type', 'container', ...ids]);
    return JSON.parse(stdout) as ContainerView[];
  }
}

/** Takes the pod's labels from the name of a sandbox. Empty if no pod has it. */
function withPodLabels(view: ContainerView): readonly ContainerView[] {
  const [, role, pod = '', namespace = '', uid = '', attempt = ''] = view.Name.split('_');
  if (role !== 'sandbox') return [];
  const labels = Object.entries({ role, pod, namespace, uid, attempt }).map(([key, value]) => [
    `berth.dev/${key}`,
    value,
  ]);
  return [{ ...view, Config: { ...view.Config, Labels: { ...view.Config.Labels, ...Object.fromEntries(labels) } } }];
}

/** Container IDs and start times. They stay equal as long as no container is restarted or replaced. */
export function containerRuns(views: readonly ContainerView[]): readonly string[] {
  return views.map(({ Id, State }) => `${Id.slice(0, 12)} started ${State.StartedAt}`).sort();
}
