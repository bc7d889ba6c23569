import { type DatabaseKind, databaseKinds, mountOf, overlap } from '@berth/api/databases';
import { label } from '../pod-model/container-identity.ts';
import type { ObservedContainer, RunningMember } from '../pod-model/observed-container.ts';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import { specifiedContainers } from '../pod-model/pod-situation.ts';
import {
  areTwins,
  canWrite,
  expectedServer,
  type Instance,
  isGuest,
  mountsOf,
  type OpenServer,
  openServer,
  shareFiles,
} from '../pod-plan/second-instance.ts';
import { ImagePrograms } from './image-programs.ts';
import { type PodLookup, runningInstances } from './running-instances.ts';

interface Known {
  readonly member: RunningMember;
  readonly instance: Instance;
}

export interface Intruder {
  readonly member: RunningMember;
  /** Completes "Berth stopped the container, because". */
  readonly because: string;
}

export function readOnlyPlacesOf({ labels }: ObservedContainer): readonly string[] {
  return JSON.parse(labels[label.readOnlyPlaces] ?? '[]');
}

/**
 * A command does not show what its scripts start. So while a server runs, no other container that has its program may
 * write its data directory.
 */
export class DataDirectories {
  readonly #ports: Pick<PodPorts, 'containers' | 'databases' | 'engine' | 'scope'>;
  readonly #podOf: PodLookup;
  readonly #images: ImagePrograms;

  constructor(ports: Pick<PodPorts, 'containers' | 'databases' | 'engine' | 'scope'>, podOf: PodLookup) {
    this.#ports = ports;
    this.#podOf = podOf;
    this.#images = new ImagePrograms(ports);
  }

  /**
   * The places that a container of this image may only read. Those of its `earlier` run stay while another container
   * of the node can write them, because that may be about to start its server again.
   */
  async readOnlyPlaces(own: Instance, image: string, earlier: readonly string[] = []): Promise<readonly string[]> {
    const others = this.#sharing(own);
    const places = new Set(earlier.filter((place) => this.#hasOtherWriter(own, place)));
    for (const other of others)
      for (const server of await this.#serversOf(other))
        if (isGuest(own, server) && (await this.#images.has(image, server.kind))) places.add(server.place);
    return [...places].toSorted();
  }

  /** The container for whose server this one waits, because only that server shows which directory to protect. */
  async awaitedOwner(own: Instance, image: string): Promise<RunningMember | undefined> {
    const others = this.#sharing(own).filter((each) => !areTwins(own, each.instance) && isUnprotected(each));
    for (const other of others) {
      const server = await this.#images.expectedServer(other.instance, other.member.imageId);
      const kind = server ? isGuest(own, server) && server.kind : await this.#suspectedKind(own, image, other);
      if (kind && !(await this.#runsServer(other, kind)) && (await this.#images.has(image, kind))) return other.member;
    }
    return undefined;
  }

  /** The containers that could start a server beside the one that `own` is about to start. */
  async intrudersBefore(own: Instance, image: string): Promise<readonly Intruder[]> {
    const others = this.#sharing(own);
    const server = others.length === 0 ? undefined : await this.#images.expectedServer(own, image);
    if (server === undefined) return [];
    const found: Intruder[] = [];
    for (const other of others)
      if (isGuest(other.instance, server) && (await this.#mayFollow(other, server)))
        found.push(intruder(other, server));
    return found;
  }

  /** The containers that can write the same files as this one, if it and they have the program of a server. */
  async rivalsOf(containerId: string): Promise<readonly string[]> {
    const [own, ...others] = this.#withSharing(containerId);
    const hasProgram = async (each: Known): Promise<boolean> =>
      isUnprotected(each) && (await this.#ports.databases?.tracesOf(each.member.state.pid))?.hasProgram === true;
    if (own === undefined || others.length === 0 || !(await hasProgram(own))) return [];
    const found = await Promise.all(others.map(async (each) => ((await hasProgram(each)) ? each.member.id : [])));
    return found.flat();
  }

  /** The containers that have started before the server of this container, and could start or have started another. */
  async intrudersOf(containerId: string): Promise<readonly Intruder[]> {
    const [owner, ...others] = this.#withSharing(containerId);
    if (owner === undefined || others.length === 0) return [];
    const servers = await this.#serversOf(owner);
    const found: Intruder[] = [];
    for (const other of others)
      for (const server of servers) {
        const isRelated = areTwins(other.instance, owner.instance) || isGuest(other.instance, server);
        if ((await this.#serversOf(other)).some(({ kind, place }) => kind === server.kind && place === server.place))
          found.push(intruder(secondOf(owner, other), server));
        else if (isRelated && (await this.#mayFollow(other, server))) found.push(intruder(other, server));
      }
    return found;
  }

  /**
   * The server that either container may start with a script, because both mount a volume in which one has run, or which
   * is at its usual directory. An announced server does not wait for a script, and neither do two guests of a third.
   */
  async #suspectedKind(own: Instance, image: string, other: Known): Promise<DatabaseKind | undefined> {
    const mounts = mountsOf(other.instance).filter(({ place }) => mountsOf(own).some((each) => each.place === place));
    for (const kind of databaseKinds) {
      const { directories, runMarker } = kind;
      if (runMarker === undefined) continue;
      for (const mount of mounts) {
        const traces = await this.#ports.databases?.tracesOf(other.member.state.pid, mount.mountPath, [runMarker]);
        const isUsual = directories.some((each) => mountOf([mount], `${each}/data`));
        if (!(traces?.hasFiles || (traces?.hasProgram && isUsual))) continue;
        const servers = await Promise.all(this.#sharing(own).map((each) => this.#serversOf(each)));
        if (servers.flat().some(({ place }) => overlap(place, mount.place))) continue;
        return (await this.#images.expectedServer(own, image)) ? undefined : kind;
      }
    }
    return undefined;
  }

  #hasOtherWriter(own: Instance, place: string): boolean {
    const pods = this.#ports.containers.uids().flatMap((uid) => this.#podOf(uid) ?? []);
    const all = pods.flatMap((pod) => specifiedContainers(pod).map(({ spec }) => ({ pod, spec })));
    return all.some((each) => !areTwins(each, own) && canWrite(each, place));
  }

  /** A container that runs a server on other files is a database itself, and stays. */
  async #mayFollow(other: Known, { kind, mountPlace, place }: OpenServer): Promise<boolean> {
    // An expected server may have its directory elsewhere in its volume.
    const isProtected = readOnlyPlacesOf(other.member).some((each) => overlap(each, mountPlace));
    if (!canWrite(other.instance, place) || isProtected) return false;
    return !(await this.#runsServer(other, kind)) && (await this.#images.has(other.member.imageId, kind));
  }

  async #runsServer({ member }: Known, kind: DatabaseKind): Promise<boolean> {
    return (await this.#ports.databases?.serversOf(member.id))?.some((each) => each.kind === kind) === true;
  }

  /** Where containers have no real processes, no server is ever found. */
  #running(): readonly Known[] {
    if (this.#ports.databases === undefined) return [];
    const running = runningInstances(this.#ports.containers, this.#podOf);
    return running.flatMap(({ instance, member }) => (instance === undefined ? [] : { instance, member }));
  }

  #sharing(own: Instance): readonly Known[] {
    return mountsOf(own).length === 0 ? [] : this.#running().filter(({ instance }) => shareFiles(own, instance));
  }

  /** The running container, followed by the others that can write its files. Empty if it does not run. */
  #withSharing(containerId: string): readonly Known[] {
    const running = this.#running();
    const own = running.find(({ member }) => member.id === containerId);
    if (own === undefined) return [];
    return [own, ...running.filter((each) => each !== own && shareFiles(own.instance, each.instance))];
  }

  async #serversOf(known: Known): Promise<readonly OpenServer[]> {
    const servers = (await this.#ports.databases?.serversOf(known.member.id)) ?? [];
    const open = servers.flatMap(({ directory, kind }) => openServer(known.instance, kind, directory) ?? []);
    // A server that has been started on read-only files is about to fail.
    return open.filter(({ place }) => !readOnlyPlacesOf(known.member).includes(place));
  }
}

function isUnprotected({ member }: Known): boolean {
  return readOnlyPlacesOf(member).length === 0;
}

/** Of two servers on the same files, the one that no command has announced, or else the later one. */
function secondOf(one: Known, other: Known): Known {
  const rank = ({ instance }: Known): number => Number(expectedServer(instance) === undefined);
  const order = rank(one) - rank(other) || one.member.state.startedAtMs - other.member.state.startedAtMs;
  return order > 0 ? one : other;
}

function intruder({ member }: Known, { kind }: OpenServer): Intruder {
  return {
    member,
    because: `another container runs ${kind.title} on files that it can write, and a second server would destroy them`,
  };
}
