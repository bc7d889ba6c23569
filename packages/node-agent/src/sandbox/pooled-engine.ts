import type { ContainerRecord } from '../engine/container-record.ts';
import type { ContainerSpec } from '../engine/container-spec.ts';
import { connectDocker } from '../engine/docker-connection.ts';
import { DockerEngine, type DockerEngineOptions } from '../engine/docker-engine.ts';
import type { EngineWatcher } from '../engine/engine.ts';
import { EngineError } from '../engine/engine-error.ts';
import { label, spareRole } from '../pod-model/container-identity.ts';
import { HostnameLauncher, type HostnameLauncherOptions } from './hostname-launcher.ts';
import type { SandboxClaims } from './sandbox-claims.ts';
import { SandboxPool, type SandboxPoolOptions } from './sandbox-pool.ts';

export type PooledEngineOptions = DockerEngineOptions & Omit<SandboxPoolOptions & HostnameLauncherOptions, 'engine'>;

/**
 * Docker with a pool of sandboxes that were started in advance. To its callers, such a sandbox looks like one that they
 * have created and that is already running, and its containers look as if they had no launcher.
 */
export class PooledEngine extends DockerEngine {
  readonly pool: SandboxPool;
  readonly #launcher: HostnameLauncher;
  readonly #claims: SandboxClaims;

  constructor(options: PooledEngineOptions) {
    const shared = { ...options, connection: connectDocker(options.socketPath) };
    super(shared);
    const engine = new DockerEngine(shared);
    this.pool = new SandboxPool({ ...options, engine });
    this.#launcher = new HostnameLauncher({ ...options, engine });
    this.#claims = options.claims;
  }

  override create(spec: ContainerSpec): Promise<string> {
    return this.pool.during(async () => {
      if (spec.labels[label.role] === 'sandbox') return (await this.pool.take(spec)) ?? super.create(spec);
      const claim = spec.network.kind === 'container' ? this.#claims.get(spec.network.containerId) : undefined;
      return claim === undefined ? super.create(spec) : this.#launcher.create(spec, claim.hostname);
    });
  }

  override start(containerId: string): Promise<void> {
    return this.pool.during(async () => {
      await super.start(containerId);
      if (!this.#launcher.has(containerId)) return;
      const { error, record } = await this.#launcher.resolve(await super.inspect(containerId));
      const message = error ?? (record.state.kind === 'exited' ? record.state.startError : '');
      if (message !== '') throw new EngineError('start-failed', message);
    });
  }

  /** `list` calls this for each container. */
  override async inspect(containerId: string): Promise<ContainerRecord> {
    const { record } = await this.#launcher.resolve(await super.inspect(containerId));
    return this.pool.identify(record);
  }

  override async remove(containerId: string): Promise<void> {
    await super.remove(containerId);
    this.#launcher.forget(containerId);
  }

  override watch(labels: Readonly<Record<string, string>>, watcher: EngineWatcher, signal: AbortSignal): Promise<void> {
    const both: EngineWatcher = {
      opened: () => {
        this.pool.changed();
        watcher.opened();
      },
      event: (event) => {
        if (event.kind === 'removed') this.#launcher.forget(event.containerId);
        if (event.kind !== 'started' && event.labels[label.role] === spareRole) this.pool.changed(event.containerId);
        watcher.event(event);
      },
    };
    return super.watch(labels, both, signal);
  }
}
