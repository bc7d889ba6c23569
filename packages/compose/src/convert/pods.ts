import {
  type Container,
  checkDnsSubdomain,
  hostnameLengthMax,
  type PodDNSConfig,
  type PodSpec,
  type PodTemplateSpec,
} from '@berth/api';
import { dockerBehaviorAnnotation, ownNamesAnnotation } from '@berth/api/stack';
import { valueMark } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { Problems } from '../document/problems.ts';
import { markedVariables } from '../document/yaml-values.ts';
import { readEnvFile } from '../project/env-reading.ts';
import { hostPath } from '../syntax/file-path.ts';
import { type BuildPlan, pullOf } from './build-plan.ts';
import { imageFactsOf } from './cluster-facts.ts';
import { checkContainerPath, entryOf, environmentOf, lifecycleOf } from './commands.ts';
import { contentMounts } from './contents.ts';
import { containersAnnotation } from './docker-containers.ts';
import { engineAnnotations } from './engine-settings.ts';
import { calledNames, probesOf, restartsUnhealthy } from './health.ts';
import { mountsOf } from './mounts.ts';
import { hostsFileOf, namesOf } from './names.ts';
import { networkAnnotations, networkLabels, sharedService } from './networks.ts';
import {
  annotationsOf,
  type ComposeService,
  type Conversion,
  imageName,
  labelsOf,
  objectName,
  present,
} from './object-parts.ts';
import { placementOf } from './placement.ts';
import { containerPorts } from './ports.ts';
import { resourcesOf, withGpuCapabilities } from './resources.ts';
import { accountNames, podSecurityOf, securityOf } from './security.ts';
import type { StackStorage } from './stack-storage.ts';
import { VolumeSet } from './volume-set.ts';

/** A service and those that share its network. Together they form one pod. */
export interface PodGroup {
  readonly main: ComposeService;
  readonly members: readonly ComposeService[];
}

/** What the conversion of a pod needs to know of the other services. */
export interface PodContext {
  readonly storage: StackStorage;
  /** Services that others wait for with `service_healthy`. */
  readonly awaitedHealthy: ReadonlySet<string>;
  readonly builds: readonly BuildPlan[];
}

/** Docker's default. */
const defaultGraceSeconds = 10;
const nameserversMax = 3;

/** The pod of a service and of those that share its network. */
export function podTemplate({ main, members }: PodGroup, context: PodContext): PodTemplateSpec {
  const { awaitedHealthy, builds, storage } = context;
  const { conversion } = storage;
  const { pullSecret, references } = conversion.cluster ?? {};
  const services = [main, ...members];
  const volumes = new VolumeSet();
  const annotations: Record<string, string> = {};
  const containers = services.map((service): Container => {
    const { fields } = service;
    const ownMounts = mountsOf(service, storage, volumes);
    const mounts = [...ownMounts.mounts, ...contentMounts(service, conversion, volumes)];
    const env = withGpuCapabilities(fields, environmentOf(service, conversion));
    const ports = containerPorts(service, conversion);
    const name = objectName(service.name);
    const image = imageName(service, conversion);
    if (image === '') conversion.problems.error(fields.value.at, 'expected image or build');
    const settings = engineAnnotations(name, fields, ownMounts, accountNames(fields, { isMain: service === main }));
    Object.assign(annotations, ownAnnotations(service, conversion), ownMounts.annotations, settings);
    const policy = pullPolicyOf(fields);
    const isBuilt = references?.has(image) === true || builds.some((build) => build.image === image);
    return present({
      name,
      image: references?.get(image) ?? image,
      // A built image is named by its content, and may be in no registry.
      imagePullPolicy: policy === 'Always' && isBuilt ? 'IfNotPresent' : policy,
      ...entryOf(fields),
      workingDir: checkContainerPath(fields, 'working_dir'),
      env: env.length === 0 ? undefined : env,
      ports: ports.length === 0 ? undefined : ports,
      resources: resourcesOf(fields),
      volumeMounts: mounts.length === 0 ? undefined : mounts,
      ...probesOf(fields, {
        image: imageFactsOf(service, conversion),
        isAwaited: awaitedHealthy.has(service.name),
        restarts: restartsUnhealthy(fields, conversion.project.top),
      }),
      lifecycle: lifecycleOf(fields),
      securityContext: securityOf(fields, conversion),
      stdin: fields.flag('stdin_open') === true ? true : undefined,
      tty: fields.flag('tty') === true ? true : undefined,
    });
  });
  const hosts = hostsFileOf(main.fields);
  const spec: PodSpec = present({
    containers,
    volumes: volumes.volumes.length === 0 ? undefined : volumes.volumes,
    // Compose applications do not use the API, and service link variables could conflict with their own.
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: Math.ceil(
      Math.max(...services.map(({ fields }) => fields.seconds('stop_grace_period') ?? defaultGraceSeconds)),
    ),
    imagePullSecrets: services.some((service) => pullSecret?.images.has(imageName(service, conversion)))
      ? [{ name: pullSecret?.name ?? '' }]
      : undefined,
    ...hostnameOf(main.fields),
    hostAliases: hosts.hostAliases,
    ...namespacesOf(main.fields, services),
    ...processesOf(services),
    ...dnsOf(main.fields),
    securityContext: podSecurityOf(main.fields),
    ...placementOf(main, conversion),
    // `stopSignal` requires `os.name`.
    os: containers.some(({ lifecycle }) => lifecycle?.stopSignal !== undefined) ? { name: 'linux' } : undefined,
  });
  Object.assign(annotations, hosts.annotations, networkAnnotations(main, conversion));
  Object.assign(annotations, containersAnnotation(services, sharingIpc(services), storage));
  const called = calledNames(containers, services.flatMap(namesOf));
  if (called.length > 0) annotations[ownNamesAnnotation] = called.join(',');
  const metadata = {
    labels: { ...labelsOf(conversion, main.name), ...networkLabels(main, conversion) },
    annotations: { ...annotations, [dockerBehaviorAnnotation]: 'true' },
  };
  return { metadata, spec };
}

function ownAnnotations(service: ComposeService, conversion: Conversion): Readonly<Record<string, string>> {
  return annotationsOf(
    [...containerLabels(service, conversion), ...service.fields.pairs('annotations')],
    conversion.problems,
  );
}

/** Those of `label_file`, and then those of `labels`. */
export function containerLabels({ fields }: ComposeService, conversion: Conversion): ReturnType<Fields['pairs']> {
  const { files, problems, project } = conversion;
  const ofFiles = fields.texts('label_file').flatMap(({ at, text }) => {
    const context = { files, problems, variables: project.variables };
    const path = hostPath(at, text, project.variables);
    const labels = readEnvFile({ path, at }, context);
    const marked = readEnvFile(
      { path, at },
      { files, problems: new Problems(), variables: markedVariables(project.variables) },
    );
    const isWritten = (name: string): boolean => marked.get(name) === labels.get(name) && !files.isPrivate?.(path);
    return [...labels].map(
      ([name, value]) => [name, value, isWritten(name) ? at : { ...at, written: valueMark() }] as const,
    );
  });
  return [...ofFiles, ...fields.pairs('labels')];
}

/** As in Compose, an image that is already present is not pulled again, whatever its tag. */
function pullPolicyOf(fields: Fields): string {
  const policy = fields.text('pull_policy') ?? '';
  if (policy === 'always' || policy === 'never') return policy === 'always' ? 'Always' : 'Never';
  if (!['', 'missing', 'if_not_present', 'build'].includes(policy) && pullOf(fields) !== 'always') {
    fields.error(
      'pull_policy',
      `expected always, missing, never, build, daily, weekly or every_DURATION, got ${JSON.stringify(policy)}`,
    );
  }
  return 'IfNotPresent';
}

function hostnameOf(fields: Fields): Pick<PodSpec, 'hostname' | 'hostnameOverride'> {
  const [given = '', domain = ''] = [fields.text('hostname'), fields.text('domainname')];
  const [first = ''] = given.split('.');
  if (first === '') {
    if (domain !== '') fields.warn('domainname', 'ignored: the service has no hostname');
    return {};
  }
  const hostname = objectName(first);
  const full = (given.includes('.') ? given : `${given}.${domain}`).toLowerCase().replace(/\.$/, '');
  if (!full.includes('.')) return { hostname };
  const isValid = full.length <= hostnameLengthMax && checkDnsSubdomain(full) === undefined;
  if (isValid && fields.text('network_mode') !== 'host') return { hostname, hostnameOverride: full };
  const expected = isValid
    ? 'a network other than that of the host'
    : `a DNS name of at most ${hostnameLengthMax} characters`;
  fields.warn('hostname', `the host name ${full} is shortened to ${hostname}; a full name needs ${expected}`);
  return { hostname };
}

/** The network and IPC namespaces that the pod shares with its node. */
function namespacesOf(fields: Fields, group: readonly ComposeService[]): Partial<PodSpec> {
  const [network, ipc] = ['network_mode', 'ipc'].map((name) => fields.text(name) ?? '');
  if (!['', 'bridge', 'default', 'host', 'none'].includes(network ?? '')) {
    fields.error('network_mode', `not supported: ${network}; use host, bridge, none or service:NAME`);
  }
  if (!['', 'host', 'private', 'shareable', 'none'].includes(ipc ?? '') && !sharedService(ipc ?? '', group))
    fields.error('ipc', `not supported: ${ipc}; use host, or service:NAME of a service that shares this network`);
  return {
    ...(network === 'host' && { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }),
    ...(ipc === 'host' && { hostIPC: true }),
  };
}

/** The services that name another one in `ipc`, and those that are named. */
function sharingIpc(group: readonly ComposeService[]): ReadonlySet<ComposeService> {
  return new Set(
    group.flatMap((service) => {
      const other = sharedService(service.fields.text('ipc') ?? '', group);
      return other === undefined ? [] : [service, other];
    }),
  );
}

/** Either all containers of a pod share a PID namespace, or none does. */
function processesOf(group: readonly ComposeService[]): Pick<PodSpec, 'hostPID' | 'shareProcessNamespace'> {
  const sharing = group.filter(({ fields }) => (fields.text('pid') ?? '') !== '');
  if (sharing.length === 0) return {};
  if (group[0]?.fields.text('pid') === 'host') return { hostPID: true };
  for (const { fields } of sharing) {
    const pid = fields.text('pid') ?? '';
    if (sharedService(pid, group) === undefined)
      fields.error('pid', `not supported: ${pid}; use host, or service:NAME of a service that shares this network`);
  }
  return { shareProcessNamespace: true };
}

function dnsOf(fields: Fields): Pick<PodSpec, 'dnsConfig'> {
  // An empty entry comes from a variable that is not set.
  const texts = (name: string): readonly string[] => fields.texts(name).flatMap(({ text }) => text || []);
  const servers = [...new Set(texts('dns'))];
  const searches = texts('dns_search').flatMap((domain) => (domain === '.' ? [] : domain.toLowerCase()));
  if (servers.length > nameserversMax)
    fields.warn(
      'dns',
      `ignored: ${servers.slice(nameserversMax).join(', ')}; a pod has at most ${nameserversMax} name servers`,
    );
  const nameservers = servers.slice(0, nameserversMax);
  const options = texts('dns_opt').map((option) => {
    const [name = '', value] = option.split(':');
    return value === undefined ? { name } : { name, value };
  });
  const dnsConfig: PodDNSConfig = {
    ...(nameservers.length > 0 && { nameservers }),
    ...(searches.length > 0 && { searches }),
    ...(options.length > 0 && { options }),
  };
  return Object.keys(dnsConfig).length === 0 ? {} : { dnsConfig };
}
