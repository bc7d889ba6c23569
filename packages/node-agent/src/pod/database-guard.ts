import { serverKindOf } from '@berth/api/databases';
import type { DatabaseView, PodPorts } from '../pod-model/pod-ports.ts';
import { areTwins, canWrite, type Instance, mountsOf, placeOf, shareFiles } from '../pod-plan/second-instance.ts';
import { DataDirectories, type Intruder } from './data-directories.ts';
import { type PodLookup, type Running, runningInstances } from './running-instances.ts';

type Servers = Awaited<ReturnType<DatabaseView['serversOf']>>;

type Ports = Pick<PodPorts, 'containers' | 'databases' | 'engine' | 'scope' | 'world'>;

/**
 * A container that has the program of a server, but no database in its mount, may be about to create one. Another
 * instance waits until it has run for this long, so that the replicas of a program that never does so can start.
 * If the server appears later, `DataDirectories` has the other instance killed.
 */
const firstStartMs = 120_000;

/** Keeps a second instance of a database from starting on its files. All starts of a node pass through it. */
export class DatabaseGuard {
  readonly directories: DataDirectories;
  readonly #ports: Ports;
  readonly #podOf: PodLookup;
  readonly #onIntruder: (intruder: Intruder) => void;
  readonly #starting = new Map<Instance, Promise<unknown>>();

  constructor(ports: Ports, podOf: PodLookup, onIntruder: (intruder: Intruder) => void) {
    this.#ports = ports;
    this.#podOf = podOf;
    this.#onIntruder = onIntruder;
    this.directories = new DataDirectories(ports, podOf);
  }

  /** Calls `start`, or returns why the container has to wait. Those with shared files take turns, and see each other. */
  async admit(own: Instance, image: string, start: () => Promise<void>): Promise<string | undefined> {
    if (mountsOf(own).length === 0) return void (await start());
    const earlier = [...this.#starting].flatMap(([other, end]) => (shareFiles(own, other) ? [end] : []));
    const result = Promise.allSettled(earlier).then(async () => {
      const obstacle = (await this.#obstacle(own)) ?? (await this.wait(own, image));
      if (obstacle !== undefined) return obstacle;
      for (const intruder of await this.directories.intrudersBefore(own, image)) {
        this.#onIntruder(intruder);
        await this.#ports.engine.signal(intruder.member.id, 'SIGKILL');
      }
      return void (await start());
    });
    this.#starting.set(own, result);
    return await result.finally(() => this.#starting.delete(own));
  }

  /** Why a container of this image has to wait for the server of another. */
  async wait(own: Instance, image: string): Promise<string | undefined> {
    const owner = await this.directories.awaitedOwner(own, image);
    return (
      owner &&
      `container ${owner.identity.container} may be starting a database server on the same files. This one starts when that server runs. If that container only needs to read them, mount them read-only in it`
    );
  }

  /** Has the containers killed that could run a second server beside those of this container. */
  async protect(containerId: string): Promise<void> {
    for (const intruder of await this.directories.intrudersOf(containerId)) this.#onIntruder(intruder);
  }

  async #obstacle(own: Instance): Promise<string | undefined> {
    const running = runningInstances(this.#ports.containers, this.#podOf);
    const kind = serverKindOf(own.spec);
    for (const other of running) {
      const { instance, member } = other;
      const isTwin = instance ? areTwins(own, instance) : member.identity.container === own.spec.name;
      // A script or an image of any name may have started a server of the same kind.
      if (!isTwin && !(kind && instance && shareFiles(own, instance))) continue;
      const isVisible = instance?.pod.metadata.namespace === own.pod.metadata.namespace;
      const title = `container ${member.identity.container}${isVisible ? ` in ${instance?.pod.metadata.name}` : ''}`;
      const servers = await this.#serversOf(other);
      const ofKind = servers.filter((each) => each.kind.name === kind?.name);
      const server = serverOnFiles(own, other, isTwin ? servers : ofKind);
      if (server !== undefined)
        return `${title} runs ${server} on the same files, which a second server would destroy. Run one replica, and stop it before its successor starts. Give any other service a volume of its own`;
      // A container that has reached its server on other files only shares something else, such as an archive.
      if (isTwin && ofKind.length === 0 && (await this.#mayStartServer(own, other, running)))
        return `${title} can write the same files, and may start a database server on them. This one starts when that container has stopped`;
    }
    return undefined;
  }

  async #serversOf({ member }: Running): Promise<Servers> {
    return (await this.#ports.databases?.serversOf(member.id)) ?? [];
  }

  /** An entry point may not have reached its server yet. If a third container runs the server, the twins only read. */
  async #mayStartServer(own: Instance, { instance, member }: Running, running: readonly Running[]): Promise<boolean> {
    const { databases, world } = this.#ports;
    const shared = mountsOf(instance ?? own).filter(({ place }) => canWrite(own, place));
    const isNew = world.clock.wallMs() - member.state.startedAtMs < firstStartMs;
    const traces = await Promise.all(shared.map(({ mountPath }) => databases?.tracesOf(member.state.pid, mountPath)));
    if (!traces.some((each) => each?.hasFiles || (each?.hasProgram && isNew))) return false;
    const others = running.filter((each) => each.member !== member && each.instance && !areTwins(own, each.instance));
    for (const other of others.filter((each) => each.instance && mountsOf(each.instance).length > 0))
      if (serverOnFiles(own, other, await this.#serversOf(other)) !== undefined) return false;
    return true;
  }
}

/** The kind of one of the other container's `servers` that runs on a directory that `own` can write. */
function serverOnFiles(own: Instance, { instance }: Running, servers: Servers): string | undefined {
  return servers.find(({ directory }) => {
    const place = placeOf(instance ?? own, directory);
    return place !== undefined && canWrite(own, place);
  })?.kind.title;
}
