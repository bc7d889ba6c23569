import {
  type ApiObject,
  type ConfigMap,
  type ImageHealthcheck,
  lastApplied,
  type PersistentVolumeClaim,
  type PodTemplateSpec,
  type Secret,
  type Volume,
} from '@berth/api';
import type { RunningDatabase } from '@berth/api/databases';
import type { HttpsOffer } from '@berth/api/ingress';
import type { FileVersions } from '@berth/api/stack';
import { type ComposeService, type Conversion, imageName, objectName, present } from './object-parts.ts';
import { templateOf } from './workload-template.ts';
import type { Workload } from './workloads.ts';

/** The settings of an image that a Compose file does not show. */
export interface ImageFacts {
  /** Paths of its `VOLUME` instructions. */
  readonly volumes: readonly string[];
  readonly healthcheck?: ImageHealthcheck;
  /** The TCP ports of its `EXPOSE` instructions. */
  readonly ports?: readonly number[];
  /** Where its own variables, such as `PGDATA`, put the data of a database. */
  readonly dataDirectory?: string;
}

/** Without the further fields of an inspection. */
export function onlyImageFacts({ dataDirectory, healthcheck, ports, volumes }: ImageFacts): ImageFacts {
  return { volumes, ...present({ healthcheck, ports, dataDirectory }) };
}

/** A workload of the stack as it is in the cluster. */
export interface DeployedWorkload {
  readonly workload: Workload;
  /** Its pods that have a node and are not being deleted. */
  readonly pods: readonly { readonly name: string; readonly node: string }[];
  /** The template of the revision that serves, which is another one during and after a failed update. */
  readonly serving?: PodTemplateSpec | undefined;
  /** Its replicas are ready, and have not completed. */
  readonly isRunning?: boolean;
  /** The servers that the nodes have found in its pods. */
  readonly databases?: readonly RunningDatabase[];
}

/** The state of the cluster that a conversion depends on, so that a deploy keeps the data that is there. */
export interface ClusterFacts {
  /** By workload name. */
  readonly workloads: ReadonlyMap<string, DeployedWorkload>;
  /** All claims of the namespace, by name. */
  readonly claims: ReadonlyMap<string, PersistentVolumeClaim>;
  /** All ConfigMaps of the namespace, by name. */
  readonly configMaps?: ReadonlyMap<string, ConfigMap>;
  /** All Secrets of the namespace, by name. */
  readonly secrets?: ReadonlyMap<string, Secret>;
  /** The answers of the nodes to the `fileQuestions` of an earlier conversion. A text says why there is none. */
  readonly nodeFiles?: ReadonlyMap<string, readonly FileVersions[] | string>;
  /** An agent cannot deliver project files. */
  readonly lacksFileDelivery?: boolean;
  /** By the name of the image in the file. An image that could not be inspected is absent. */
  readonly images: ReadonlyMap<string, ImageFacts>;
  /** For images that the stack builds: the name that pods use in place of the one in the file. */
  readonly references?: ReadonlyMap<string, string>;
  /** The host directories that this deploy may copy into claims, with their sizes in bytes. */
  readonly convertiblePaths?: ReadonlyMap<string, number> | undefined;
  /** Nodes whose agent cannot hand the data of a pod over to its successor. */
  readonly outdatedNodes: ReadonlySet<string>;
  /** A server or agent cannot back up single files and paths through links. */
  readonly lacksHostFiles?: boolean;
  /** An agent would give a pod with `network_mode: none` a network. */
  readonly lacksNoNetwork?: boolean;
  /** A server or agent does not know the Secrets with the values of variables. */
  readonly lacksPrivateValues?: boolean;
  /** For the Ingresses of all routers, so that one controller sees the restricted and the public paths. */
  readonly ingressClass?: string;
  /** For the hosts with a password. One that already has its certificate counts as `always`. */
  readonly httpsOffers?: ReadonlyMap<string, HttpsOffer>;
  /** Why the stack's Ingresses cannot have middlewares, with a remedy. */
  readonly middlewareObstacle?: string;
  /** The static addresses that the cluster refuses, each with the server's reason. */
  readonly rejectedAddresses?: ReadonlyMap<string, string>;
  /** The Secret with registry credentials, and the images that it has credentials for. */
  readonly pullSecret?: { readonly name: string; readonly images: ReadonlySet<string> };
}

/** On a workload: the `ImageFacts` of its images as JSON. A later deploy uses them when no node can inspect an image. */
export const imageFactsAnnotation = 'berth.dev/image-facts';

/** What the last deploy knew of the images of a workload, by their names in the file. */
export function recordedImageFacts({ metadata }: Workload): ReadonlyMap<string, ImageFacts> {
  try {
    const all = Object.entries<ImageFacts>(JSON.parse(metadata.annotations?.[imageFactsAnnotation] ?? '{}'));
    return new Map(all.filter(([, facts]) => Array.isArray(facts?.volumes)));
  } catch {
    return new Map();
  }
}

/** The workload with a record in which `facts` replace those of the same images. */
export function withImageFacts(workload: Workload, facts: ReadonlyMap<string, ImageFacts>): Workload {
  const recorded = recordedImageFacts(workload);
  if (!recorded.keys().some((name) => facts.has(name))) return workload;
  const text = JSON.stringify(Object.fromEntries([...recorded].map(([name, own]) => [name, facts.get(name) ?? own])));
  const { metadata } = workload;
  return {
    ...workload,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [imageFactsAnnotation]: text } },
  };
}

/**
 * The facts of a service's image. If it could not be inspected, those of the deployed image take their place, so that
 * missing information never removes a mount, a health check or a port.
 */
export function imageFactsOf(service: ComposeService, conversion: Conversion): ImageFacts | undefined {
  const { images, workloads } = conversion.cluster ?? {};
  const inspected = images?.get(imageName(service, conversion));
  if (inspected !== undefined) return inspected;
  for (const { workload } of workloads?.values() ?? []) {
    const containers = templateOf(workload).spec?.containers ?? [];
    const own = containers.find(({ name }) => name === objectName(service.name));
    // A built image has another name in the record, which lists the images in the order of the containers.
    const position = [...new Set(containers.map(({ image }) => image))].indexOf(own?.image);
    if (own !== undefined) return [...recordedImageFacts(workload).values()][position];
  }
  return undefined;
}

/** The volume that a container of a deployed workload mounts at a path. */
export function mountedVolume({ workload }: DeployedWorkload, container: string, path: string): Volume | undefined {
  const { containers = [], volumes = [] } = templateOf(workload).spec ?? {};
  const mounts = containers.find(({ name }) => name === container)?.volumeMounts ?? [];
  const mount = mounts.find(({ mountPath }) => mountPath.replace(/(?<=.)\/+$/, '') === path);
  return volumes.find(({ name }) => name === mount?.name);
}

/** The volumes of all deployed workloads of the stack. */
export function deployedVolumes(cluster: ClusterFacts | undefined): readonly Volume[] {
  return [...(cluster?.workloads.values() ?? [])].flatMap(({ workload }) => templateOf(workload).spec?.volumes ?? []);
}

export function isBound(claim: PersistentVolumeClaim | undefined): boolean {
  return claim?.spec?.volumeName !== undefined;
}

/** The pod template as the last deploy wrote it, without defaults and later changes. */
export function appliedTemplate(workload: ApiObject): PodTemplateSpec | undefined {
  const { spec } = (lastApplied(workload) ?? {}) as Partial<Workload>;
  return spec && templateOf({ spec });
}
