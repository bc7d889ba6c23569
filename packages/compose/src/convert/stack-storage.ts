import type { ConfigMap, PersistentVolumeClaim, Secret, VolumeSeed, VolumeSource } from '@berth/api';
import type { FileQuestion } from '@berth/api/stack';
import { type DeclaredMount, declaredMounts } from './declared-mounts.ts';
import { type ComposeService, type Conversion, isExternal } from './object-parts.ts';
import { PathPlaces } from './path-places.ts';
import type { PodGroup } from './pods.ts';
import { type VolumeClaim, volumeClaims } from './volume-claims.ts';

/** What a declared mount becomes in a pod. */
export interface ResolvedMount {
  /** The prefix of the volume's name. */
  readonly hint: string;
  readonly source: VolumeSource;
  /** Distinguishes volumes with equal sources, such as two `emptyDir`s. */
  readonly identity?: string;
  readonly subPath?: string | undefined;
  /** The source cannot be written, whatever the file says. */
  readonly readOnly?: boolean;
  /** Populates the volume instead of the container's image. */
  readonly seed?: VolumeSeed | undefined;
  readonly nfsOptions?: readonly string[];
}

/** A local file or directory that must be sent to the nodes as an image before pods start. */
export interface DirectoryCopy {
  /** Absolute. */
  readonly path: string;
  readonly image: string;
  /** `compose.yaml:12:5: services.web.volumes[0]` */
  readonly origin: string;
  /** The copy gets the same owners and modes from every checkout. */
  readonly isReadOnly?: boolean;
  /** Only these files of the directory are sent. */
  readonly names?: readonly string[];
}

/** Data in a running container that its node has to save as an image when the pod stops, so that the next pod gets it in a claim. */
export interface Handover {
  readonly pod: string;
  readonly container: string;
  readonly path: string;
  readonly image: string;
}

/** A host directory whose data must be copied into a claim while its services are stopped. */
export interface DirectoryConversion {
  readonly claimName: string;
  /** On the node. */
  readonly path: string;
}

/** The mounts of all services, and the objects and transfers that the mounts resolved so far require. */
export class StackStorage {
  readonly conversion: Conversion;
  /** The claims that the stack owns, by name. */
  readonly claims: Map<string, PersistentVolumeClaim> = new Map();
  /** By claim name: the node that has its data, although the claim is not bound yet. */
  readonly claimNodes: Map<string, string> = new Map();
  readonly contents: Map<string, ConfigMap | Secret> = new Map();
  /** By image name. */
  readonly copies: Map<string, DirectoryCopy> = new Map();
  /** By image name. */
  readonly handovers: Map<string, Handover> = new Map();
  /** The Secrets with the lists of project files, by name. */
  readonly fileLists: Map<string, Secret> = new Map();
  readonly fileQuestions: Map<string, FileQuestion> = new Map();
  readonly conversions: DirectoryConversion[] = [];
  /** Services whose old pod has to stop before the new one starts, because it hands data over. */
  readonly stoppedFirst: Set<string> = new Set();
  /** By key, for the named volumes that are mounted or external. */
  readonly volumeClaims: ReadonlyMap<string, VolumeClaim>;
  readonly places: PathPlaces;
  readonly #mounts = new Map<string, readonly DeclaredMount[]>();
  readonly #mains = new Map<string, ComposeService>();

  constructor(groups: readonly PodGroup[], conversion: Conversion) {
    this.conversion = conversion;
    for (const { main, members } of groups) {
      for (const service of [main, ...members]) {
        this.#mounts.set(service.name, declaredMounts(service, conversion));
        this.#mains.set(service.name, main);
      }
    }
    const binds = [...this.#mounts].flatMap(([service, mounts]) =>
      mounts.flatMap((mount) => (mount.type === 'bind' ? [{ ...mount, service }] : [])),
    );
    this.places = new PathPlaces(binds, conversion);
    const declared = conversion.project.top.fields('volumes');
    const keys = (declared?.names ?? []).filter((key) => {
      const volume = declared?.fields(key);
      return this.mountedKeys.has(key) || (volume !== undefined && isExternal(volume));
    });
    this.volumeClaims = volumeClaims(keys, conversion);
  }

  /** The keys of the named volumes that services mount. */
  get mountedKeys(): ReadonlySet<string> {
    return new Set(this.allMounts.flatMap((mount) => (mount.type === 'volume' ? [mount.source] : [])));
  }

  get allMounts(): readonly DeclaredMount[] {
    return [...this.#mounts.values()].flat();
  }

  mountsOf(service: string): readonly DeclaredMount[] {
    return this.#mounts.get(service) ?? [];
  }

  /** The service whose pod this one runs in. */
  mainOf(service: string): ComposeService | undefined {
    return this.#mains.get(service);
  }

  /** How many workloads have a mount that passes the test. */
  workloadsWith(test: (mount: DeclaredMount) => boolean): number {
    const users = [...this.#mounts].filter(([, mounts]) => mounts.some(test));
    return new Set(users.map(([service]) => this.#mains.get(service))).size;
  }
}
