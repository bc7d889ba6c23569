import {
  awaitsAttachAnnotation,
  type Container,
  clientSeenAnnotation,
  engineSettingsKey,
  isAccountName,
  isFinalPhase,
  isOneOff,
  oneOffLabel,
  type Pod,
  resources,
  restartAnnotationKey,
} from '@berth/api';
import { normalHostPath } from '@berth/api/backup';
import { isServerCommand } from '@berth/api/databases';
import { dockerContainersAnnotation, dockerContainersOf, ownNamesAnnotation } from '@berth/api/stack';
import { pathOf } from '@berth/client/basics';
import { literalText, present, secondInstanceText, serviceObjectName, shellWords } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { databaseOf, type ResolvedService } from './service-lookup.ts';

/** How a one-off container differs from those of its service. */
export interface OneOffOptions {
  /** Empty for the service's own. */
  readonly command: readonly string[];
  /** A command line. The empty one removes the entry point. */
  readonly entrypoint?: string | undefined;
  readonly variables?: ReadonlyMap<string, string>;
  readonly workdir?: string | undefined;
  /** `USER[:GROUP]` */
  readonly user?: string | undefined;
  /** If present, the container starts only after a client has attached. */
  readonly attached?: { readonly tty: boolean } | undefined;
}

const namePrefixMax = 50;

/**
 * Creates a pod that runs one command as the revision that serves would. The service's own Service controls it, so no
 * workload adopts it, no restore repeats it, and it is deleted with the service.
 */
export async function createOneOff(
  { client, namespace, world }: DeployContext,
  service: ResolvedService,
  options: OneOffOptions,
): Promise<Pod> {
  const {
    container: { name },
    live: { workload },
    template,
  } = service;
  if (name !== workload.metadata.name)
    throw new Error(
      `${name} shares the network of ${workload.metadata.name}, which a new container cannot join; use \`berth stack exec\``,
    );
  const { metadata: owner } = await client.json<StackObject>({
    path: pathOf(resourceOf(resources.services), namespace, serviceObjectName(name)),
  });
  const { 'pod-template-hash': _hash, ...labels } = template.metadata?.labels ?? {};
  const ownLabels = Object.entries(labels).filter(([key]) => !/(?:^|\/)(?:controller-uid|job-name)$/.test(key));
  const { topologySpreadConstraints: _spread, ...spec } = template.spec ?? {};
  const values = [...(options.variables?.values() ?? [])];
  const secretName = `${name}.run-${values.length > 0 ? world.random.uuid() : ''}`;
  const body: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: `${name.slice(0, namePrefixMax)}-run-`,
      labels: { ...Object.fromEntries(ownLabels), [oneOffLabel]: 'true' },
      annotations: annotationsOf(service, options),
      ownerReferences: [
        {
          apiVersion: 'v1',
          kind: 'Service',
          name: owner.name,
          uid: owner.uid,
          controller: true,
          blockOwnerDeletion: true,
        },
      ],
    },
    spec: {
      ...spec,
      restartPolicy: 'Never',
      containers: [withVariables(besideDatabase(service, options), options, secretName)],
    },
  };
  const create = () => client.json<Pod>({ method: 'POST', path: pathOf(resourceOf(resources.pods), namespace), body });
  if (values.length === 0) return await create();
  // The Secret must exist before the pod starts, and then passes to the pod, with which it is deleted.
  const secrets = pathOf(resourceOf(resources.secrets), namespace);
  const metadata = { name: secretName, ownerReferences: body.metadata.ownerReferences };
  await client.json({ method: 'POST', path: secrets, body: { metadata, stringData: { ...values } } });
  const pod = await create();
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: pod.metadata.name, uid: pod.metadata.uid }];
  const patch = { contentType: 'application/merge-patch+json', body: { metadata: { ownerReferences } } };
  await client.json({ method: 'PATCH', path: `${secrets}/${secretName}`, ...patch });
  return pod;
}

/** The values come from the shell, so they are in a Secret, each at its position. */
function withVariables(container: Container, { variables }: OneOffOptions, secret: string): Container {
  const added = [...(variables?.keys() ?? [])].map((name, key) => ({
    name,
    valueFrom: { secretKeyRef: { name: secret, key: String(key) } },
  }));
  return { ...container, env: [...(container.env ?? []).filter(({ name }) => !variables?.has(name)), ...added] };
}

/** Leaves out what is meant for a replica: its start order, restarts, names, backup hooks, metrics and other containers. */
function annotationsOf(
  { container: { name }, template: { metadata, spec } }: ResolvedService,
  { attached, user, variables }: OneOffOptions,
): Readonly<Record<string, string>> {
  const omitted = (spec?.containers ?? []).flatMap((each) => [
    restartAnnotationKey(each.name),
    engineSettingsKey(each.name),
  ]);
  const kept = Object.entries(metadata?.annotations ?? {}).filter(
    ([key]) =>
      ![...omitted, ownNamesAnnotation].includes(key) &&
      !/^(?:berth\.dev\/depends-on|(?:pre|post)-backup\.berth\.dev\/|prometheus\.io\/)/.test(key),
  );
  const engine = {
    ...JSON.parse(metadata?.annotations?.[engineSettingsKey(name)] ?? '{}'),
    ...(user !== undefined && accountOf(user).names),
  };
  const docker = dockerContainersOf(metadata)[name];
  const unset = docker?.unset?.filter((each) => !variables?.has(each));
  return {
    ...Object.fromEntries(kept),
    [engineSettingsKey(name)]: JSON.stringify(engine),
    ...(docker && { [dockerContainersAnnotation]: JSON.stringify({ [name]: { ...docker, unset } }) }),
    ...(attached && { [awaitsAttachAnnotation]: 'true', [clientSeenAnnotation]: '0' }),
  };
}

/** While the service's database runs, another container of the service may only read its files. */
function besideDatabase({ container, live }: ResolvedService, options: OneOffOptions): Container {
  const own = containerOf(container, options);
  const database = databaseOf(live);
  const isUp = live.allPods.some((pod) => !isOneOff(pod) && !isFinalPhase(pod.status?.phase));
  if (database?.container !== container.name || !isUp) return own;
  const isOwnCommand = options.command.length === 0 && options.entrypoint === undefined;
  if (isOwnCommand || isServerCommand(own))
    throw new Error(
      `${container.name} cannot run its server again: ${secondInstanceText(database)}. Pass another command, or first stop it with \`berth stack stop\``,
    );
  const volumeMounts = (own.volumeMounts ?? []).map((mount) =>
    database.mounts.some(({ mountPath }) => mountPath === normalHostPath(mount.mountPath))
      ? { ...mount, readOnly: true }
      : mount,
  );
  return { ...own, volumeMounts };
}

function containerOf(container: Container, options: OneOffOptions): Container {
  const { attached, user, workdir } = options;
  const {
    livenessProbe: _liveness,
    ports: _ports,
    readinessProbe: _readiness,
    startupProbe: _startup,
    ...kept
  } = container;
  return present({
    ...kept,
    ...entryOf(container, options),
    workingDir: workdir ?? container.workingDir,
    ...(user !== undefined && { securityContext: present({ ...container.securityContext, ...accountOf(user).ids }) }),
    ...(attached && { stdin: true, stdinOnce: true, tty: attached.tty }),
  });
}

/** As in Compose, another entry point also discards the service's command. */
function entryOf(container: Container, { command, entrypoint }: OneOffOptions) {
  const args = command.length === 0 ? undefined : command.map(literalText);
  if (entrypoint === undefined) return { command: container.command, args: args ?? container.args };
  const words = shellWords(entrypoint);
  if (words === undefined) throw new Error(`--entrypoint: expected a closing quote in ${JSON.stringify(entrypoint)}`);
  if (words.length > 0) return { command: words.map(literalText), args };
  if (args === undefined) throw new Error('an empty --entrypoint needs a command');
  return { command: args, args: undefined };
}

/** Numbers belong in the security context, and names in the engine's settings. Undefined removes the service's value. */
function accountOf(text: string) {
  const parts = text.split(':').map((part) => (part === 'root' ? '0' : part));
  if (parts.length > 2 || !parts.every(isAccountName))
    throw new Error(`--user: expected USER or USER:GROUP, as names or numbers, got ${JSON.stringify(text)}`);
  const [runAsUser, runAsGroup] = parts.map((part) => (/^\d+$/.test(part) ? Number(part) : undefined));
  const [user, group] = parts.map((part) => (/^\d+$/.test(part) ? undefined : part));
  return { ids: { runAsUser, runAsGroup }, names: { user, group } };
}
