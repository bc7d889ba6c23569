// Every intended difference from Docker Compose. The warnings and the manual's list are made from this table, and the
// comparison in test/long/compose fails on any other difference.

import { type Container, restartAnnotationKey, type Volume } from '@berth/api';
import type { Origin } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { imageFactsOf } from './cluster-facts.ts';
import type { DeclaredMount } from './declared-mounts.ts';
import type { ComposeService, Conversion } from './object-parts.ts';
import { publishedPorts } from './ports.ts';
import type { StackStorage } from './stack-storage.ts';
import { hasRouters, isTraefik } from './traefik-stack.ts';
import { templateOf } from './workload-template.ts';
import { hasSeveralReplicas, restartsAlways, type Workload } from './workloads.ts';

/** A service's container, as it is deployed or as it would be. */
export interface ServiceContainer {
  readonly workload: Workload;
  readonly container: Container;
}

/** A service of the file, and what it has been converted to. */
export interface ConvertedService extends ComposeService, ServiceContainer {
  /** The service whose pod it runs in. */
  readonly main: ComposeService;
  readonly mounts: readonly (DeclaredMount & { readonly volume: Volume | undefined })[];
  readonly conversion: Conversion;
  readonly storage: StackStorage;
}

export interface Difference {
  readonly compose: string;
  /** With the remedy, if there is one. */
  readonly berth: string;
  /** A difference without one of these two reasons is a bug. */
  readonly reason: { readonly kind: 'better for the user' | 'a cluster cannot do otherwise'; readonly text: string };
  /** The places in a service that depend on the difference. */
  places(service: ConvertedService): readonly Origin[];
  /**
   * Only for differences that most files have: whether a container shows it. A deploy warns of such a difference only
   * for a new service, and for one that did not show it before.
   */
  shows?(service: ServiceContainer): boolean;
  /** Only for the same differences: their subject in the one line that stands for all of them. */
  readonly topic?: string;
  /** Whether it breaks a site of this service, or loses its data. */
  isDanger?(service: ConvertedService): boolean;
}

const better = (text: string): Difference['reason'] => ({ kind: 'better for the user', text });
const cluster = (text: string): Difference['reason'] => ({ kind: 'a cluster cannot do otherwise', text });

export type DifferenceId =
  | 'health-checks'
  | 'restart-policy'
  | 'one-off-services'
  | 'versioned-files'
  | 'anonymous-volume'
  | 'replica-volumes'
  | 'tmpfs-volume'
  | 'local-directory'
  | 'copied-files'
  | 'pod-addresses'
  | 'shared-pod'
  | 'engine-containers'
  | 'values-as-written';

export const differences: Readonly<Record<DifferenceId, Difference>> = {
  'health-checks': {
    topic: 'health checks',
    compose: 'Compose runs all health checks and only reports their results.',
    berth:
      "Berth restarts a container that turns unhealthy, unless it is a database, its node is overloaded or the file has `x-berth-restart-unhealthy: false`. A deploy fails if one never becomes healthy. Berth runs an image's own check only for `service_healthy` or a `healthcheck` key.",
    reason: better('a service that hangs recovers, and a broken release is noticed'),
    places: (service) => (isChecked(service) || hasUnusedCheck(service) ? [atKey(service.fields, 'healthcheck')] : []),
    shows: isChecked,
  },
  'restart-policy': {
    topic: 'restarts',
    compose: 'Compose leaves a service without `restart: always` stopped until the next `up`.',
    berth:
      'Berth restarts it after every failure, and fails a deploy if it keeps failing. After exit code 0, a deploy starts it again only if it has changed, exposes a port or has a bind mount.',
    reason: better('a server whose file lacks `restart` survives a crash and a reboot'),
    places: ({ fields, workload }) =>
      ['Job', 'CronJob'].includes(workload.kind) || restartsAlways(fields) ? [] : [atKey(fields, 'restart')],
    shows: ({ container, workload }) =>
      templateOf(workload).metadata?.annotations?.[restartAnnotationKey(container.name)] !== undefined,
  },
  'one-off-services': {
    topic: 'one-off services',
    compose: 'Compose runs a finished service again at every `up`, and first stops the dependents that it updates.',
    berth:
      'Berth runs this one as a Job, while old dependents still serve. After a success, it runs again only if it has changed, has a bind mount, `ports`, `expose` or a `healthcheck`, or its image exposes a port. Give a server `restart: always`.',
    reason: better('a failed migration causes no outage'),
    places: (service) => (isJob(service) ? [service.fields.value.at] : []),
    shows: isJob,
  },
  'versioned-files': {
    topic: 'edited secrets',
    compose: 'Compose shows an edited secret or config after a restart, and lets a container change an inline one.',
    berth:
      'Berth mounts read-only copies. An edit takes effect with `deploy`, which replaces the pods, as it does after a change of a mounted project file.',
    reason: better('all replicas have the same files, and a rollback restores them'),
    places: ({ fields }) =>
      ['secrets', 'configs'].flatMap((key) => (fields.list(key).length > 0 ? fields.at(key) : [])),
    shows: (service) =>
      volumesOf(service).some(({ configMap, projected, secret }) => (configMap ?? projected ?? secret) !== undefined),
  },
  'anonymous-volume': {
    topic: 'anonymous volumes',
    compose: 'Compose starts with a new anonymous volume or image `VOLUME` after `down`, and gives each replica one.',
    berth: 'Berth keeps its data until `rm --volumes`, and `scale` adds no replica that would share it.',
    reason: better('a database without a named volume keeps its data'),
    places: (service) => mountPlaces(service, ({ type, volume }) => type === 'anonymous' && isClaim(volume)),
    shows: (service) => volumesOf(service).some((volume) => isClaim(volume) && volume.name.startsWith('anonymous-')),
  },
  'replica-volumes': {
    compose: 'Compose passes the anonymous volume or image `VOLUME` of each replica on to its successor.',
    berth: 'With several replicas, Berth loses that data whenever a pod is replaced. Mount a named volume to keep it.',
    reason: cluster('the successor of a replica may run on another node'),
    isDanger: () => true,
    places: (service) =>
      mountPlaces(
        service,
        ({ type, volume }) => type === 'anonymous' && !isClaim(volume) && hasSeveralReplicas(service.main.fields),
      ),
  },
  'tmpfs-volume': {
    compose: 'Compose shares a named volume of the type `tmpfs` among services.',
    berth: 'Berth gives every pod its own. Remove `driver_opts` to share the files on disk.',
    reason: cluster('services on different nodes share no memory'),
    places: (service) =>
      mountPlaces(
        service,
        (mount) => mount.type === 'volume' && mount.volume?.emptyDir !== undefined && isShared(mount.source, service),
      ),
  },
  'local-directory': {
    topic: 'bind mounts',
    compose: 'Compose lets a service write to a directory beside the Compose file.',
    berth:
      'Unless it runs on the node, `deploy` copies the directory into a claim. Later deploys deliver the changes of its project files, but not those of its data.',
    reason: cluster('the nodes cannot reach the files of your machine'),
    places: (service) => mountPlaces(service, ({ type, volume }) => type === 'bind' && isClaim(volume)),
    shows: (service) => volumesOf(service).some((volume) => volume.name.startsWith('dir-') && isClaim(volume)),
  },
  'copied-files': {
    topic: 'bind mounts',
    compose: 'Compose mounts the files beside the Compose file themselves.',
    berth: 'With nodes on other machines or stored settings, Berth mounts read-only copies, which `deploy` updates.',
    reason: cluster('the nodes cannot reach the files of your machine'),
    places: (service) => mountPlaces(service, ({ type, volume }) => type === 'bind' && isCopy(volume)),
    shows: (service) => volumesOf(service).some((volume) => volume.name.startsWith('files-') && isCopy(volume)),
  },
  'pod-addresses': {
    compose: 'Compose gives a container its `ipv4_address`, or an address of the subnet in `ipam`.',
    berth:
      'In Berth, only the stack reaches a service at its static address. Pods have other addresses, so they cannot bind to it, and a rule that trusts it or the subnet matches no connection.',
    reason: cluster("a pod's address must be in the range of its node"),
    places: addressPlaces,
  },
  'shared-pod': {
    compose: 'Compose updates a service with `network_mode: service:NAME` without touching NAME.',
    berth: 'Berth runs both in one pod, so an update of either replaces both.',
    reason: cluster('containers share a network only within a pod'),
    places: ({ fields, main, name }) => (main.name === name ? [] : [fields.at('network_mode')]),
  },
  'engine-containers': {
    compose:
      "Through Docker's socket, a service finds the containers of Compose by their names, labels and host names.",
    berth:
      "In Berth, it sees only those of its own node, under other names and without the file's labels. Configure it without them.",
    reason: cluster('the containers are spread over the engines of all nodes'),
    // Such a service is a proxy that looks for its backends in Docker.
    isDanger: (service) =>
      publishedPorts(service, service.conversion).some(({ published }) => published === 80 || published === 443),
    places: (service) =>
      isTraefik(service) && (service.conversion.replacesTraefik || hasRouterLabels(service.conversion))
        ? []
        : mountPlaces(service, (mount) => mount.type === 'bind' && [mount.path, mount.target].some(isEngineSocket)),
  },
  'values-as-written': {
    compose:
      'Compose rewrites an unquoted number in `environment`, so that `022` becomes `18`, and `1.10` becomes `1.1`.',
    berth: 'Berth passes it as written. Quote it to get the same value from both.',
    reason: better('masks, versions and postal codes stay intact'),
    places: ({ fields }) =>
      [...(fields.fields('environment')?.value.entries.values() ?? [])].flatMap((value) =>
        value.kind === 'text' && value.isUnquoted && isRewrittenNumber(value.text) ? value.at : [],
      ),
  },
};

function isChecked({ container }: ServiceContainer): boolean {
  return container.readinessProbe?.exec !== undefined;
}

function hasUnusedCheck(service: ConvertedService): boolean {
  const [kind = 'NONE'] = imageFactsOf(service, service.conversion)?.healthcheck?.test ?? [];
  return kind !== 'NONE' && !service.fields.has('healthcheck');
}

function isJob({ workload }: ServiceContainer): boolean {
  return workload.kind === 'Job';
}

/** The service itself, if it lacks the key. */
function atKey(fields: Fields, key: string): Origin {
  return fields.has(key) ? fields.at(key) : fields.value.at;
}

function mountPlaces(
  { mounts }: ConvertedService,
  isAffected: (mount: ConvertedService['mounts'][number]) => boolean,
): readonly Origin[] {
  return mounts.filter(isAffected).map(({ at }) => at);
}

function volumesOf({ container, workload }: ServiceContainer): readonly Volume[] {
  const { volumes = [] } = templateOf(workload).spec ?? {};
  return volumes.filter((volume) => container.volumeMounts?.some(({ name }) => name === volume.name));
}

function isClaim(volume: Volume | undefined): boolean {
  return volume?.persistentVolumeClaim !== undefined;
}

function isCopy(volume: Volume | undefined): boolean {
  return (volume?.configMap ?? volume?.secret ?? volume?.emptyDir) !== undefined;
}

function isShared(key: string, { main, storage }: ConvertedService): boolean {
  const users = storage.workloadsWith((mount) => mount.type === 'volume' && mount.source === key);
  return users > 1 || hasSeveralReplicas(main.fields);
}

/** These labels have their own warning, with another remedy. */
function hasRouterLabels(conversion: Conversion): boolean {
  const services = [...conversion.project.services].map(([name, fields]) => ({ name, fields }));
  return hasRouters(services, conversion);
}

function isEngineSocket(path: string): boolean {
  return path.endsWith('/docker.sock');
}

function addressPlaces({ conversion, fields }: ConvertedService): readonly Origin[] {
  const [own, all] = [fields, conversion.project.top].map((each) => each.fields('networks'));
  return (own?.names ?? ['default']).flatMap((name) => {
    const [attachment, network] = [own?.fields(name), all?.fields(name)];
    return [
      ...(attachment?.text('ipv4_address') ? [attachment.at('ipv4_address')] : []),
      ...(network?.fields('ipam')?.has('config') ? [network.at('ipam')] : []),
    ];
  });
}

/** Whether YAML reads the text as a number that is printed in another form. */
function isRewrittenNumber(text: string): boolean {
  const isNumber = /^[-+]?(?:0x[\da-f_]+|0o[0-7_]+|0b[01_]+|(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)$/i.test(text);
  return isNumber && !/^(?:0|-?[1-9]\d*|-?(?:0|[1-9]\d*)\.\d*[1-9])$/.test(text);
}
