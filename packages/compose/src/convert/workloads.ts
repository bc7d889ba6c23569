import {
  type Container,
  type CronJob,
  type DaemonSet,
  type Deployment,
  type DeploymentStrategy,
  type Job,
  type PodTemplateSpec,
  restartAnnotationKey,
  restartOnFailure,
} from '@berth/api';
import { autoRollbackAnnotation } from '@berth/api/rollout';
import { optionalSurgeAnnotation, startPeriodAnnotation, startupWindowMs } from '@berth/api/stack';
import type { Fields } from '../document/fields.ts';
import { canaryAnnotations, canaryKey } from './canary.ts';
import type { ImageFacts } from './cluster-facts.ts';
import { type StoredDatabase, secondInstanceText, storedDatabase, withDatabaseAffinity } from './database-services.ts';
import { hasEnabledCheck, startPeriodOf } from './health.ts';
import {
  annotationsOf,
  type ComposeService,
  type Conversion,
  labelsOf,
  metadataOf,
  objectName,
} from './object-parts.ts';
import type { PodGroup } from './pods.ts';
import { templateOf } from './workload-template.ts';

/** A union discriminated by `kind`. */
export type Workload =
  | (Deployment & { readonly kind: 'Deployment' })
  | (DaemonSet & { readonly kind: 'DaemonSet' })
  | (Job & { readonly kind: 'Job' })
  | (CronJob & { readonly kind: 'CronJob' });

type Form = Exclude<Workload['kind'], 'CronJob'>;

export const autoscaleKey = 'x-berth-autoscale';
export const scheduleKey = 'x-berth-schedule';

/** A run that is retried for ever would never be reported, and would block the next ones. */
const scheduledRetries = 3;
/** The `backoffLimit` of a Job that is retried until it succeeds. */
const unlimitedRetries = 1_000_000;
/** The Kubernetes default. It is raised only for a long start or a long `minReadySeconds`. */
const defaultDeadlineSeconds = 600;
/** For stopping the old replica and creating the new one. */
const deadlineReserveSeconds = 120;

interface WorkloadOptions {
  /** Another service waits for it to complete. */
  readonly isAwaited: boolean;
  /** The services that have a host name, a Traefik route or a canary. */
  readonly routed: ReadonlySet<string>;
  /** The old pod has to stop before the new one starts, whatever the file says. */
  readonly stopsFirst: boolean;
  readonly annotations: Readonly<Record<string, string>>;
}

/** The Deployment, DaemonSet or Job of a service. */
export function workloadOf(
  { main: service, members }: PodGroup,
  converted: PodTemplateSpec,
  conversion: Conversion,
  options: WorkloadOptions,
): Workload {
  const database = checkDatabase(service, converted, conversion);
  const template = withDatabaseAffinity(converted, database, labelsOf(conversion, service.name));
  const deploy = service.fields.fields('deploy');
  const isRouted = [service, ...members].some(({ name }) => options.routed.has(name));
  const form = workloadKindOf(service.fields, { isAwaited: options.isAwaited, isRouted });
  // The agent checks a service with a port as soon as that is open, which says nothing about a crash just after the start.
  const hasPort = isRouted || template.spec?.containers.some(({ ports = [] }) => ports.length > 0);
  const given = updateOf(service.fields, hasEnabledCheck(service.fields) && !hasPort ? 0 : defaultMonitorSeconds);
  const update = options.stopsFirst || database !== undefined ? { ...given, startsFirst: false } : given;
  const startSeconds = Math.max(...[service, ...members].map(({ fields }) => startPeriodOf(fields)));
  const annotations = {
    ...annotationsOf(deploy?.pairs('labels') ?? [], conversion.problems),
    ...rollbackAnnotation(service.fields, form, update),
    ...canaryAnnotations(service.fields, { kind: form, stopsFirst: options.stopsFirst }),
    ...(form !== 'Job' && startSeconds > 0 && { [startPeriodAnnotation]: `${startSeconds}` }),
    ...options.annotations,
  };
  const metadata = metadataOf(conversion, objectName(service.name), { service: service.name, annotations });
  const selector = { matchLabels: labelsOf(conversion, service.name) };
  const minReady = update.readySeconds === 0 ? {} : { minReadySeconds: update.readySeconds };
  const replicas = replicasOf(service.fields);
  const lasting = withCompletionAnnotations(template, [service, ...members], options.routed);
  switch (form) {
    case 'DaemonSet': {
      const rollingUpdate = update.startsFirst
        ? { maxSurge: update.atOnce, maxUnavailable: 0 }
        : { maxUnavailable: update.atOnce };
      const updateStrategy = { type: 'RollingUpdate', rollingUpdate };
      return {
        apiVersion: 'apps/v1',
        kind: 'DaemonSet',
        metadata,
        spec: { selector, updateStrategy, ...minReady, template: lasting },
      };
    }
    case 'Job': {
      const spec = {
        containers: [],
        ...template.spec,
        restartPolicy: isRetried(service.fields) ? 'OnFailure' : 'Never',
      };
      return {
        apiVersion: 'batch/v1',
        kind: 'Job',
        metadata,
        spec: {
          completions: replicas,
          parallelism: replicas,
          backoffLimit: backoffLimitOf(service.fields),
          template: { ...template, spec },
        },
      };
    }
    case 'Deployment': {
      const windowsSeconds = (template.spec?.containers ?? []).map((each) => startupWindowMs(each) / 1_000);
      const longestStart = Math.max(startSeconds, ...windowsSeconds) + update.readySeconds + deadlineReserveSeconds;
      const progressDeadlineSeconds = Math.max(defaultDeadlineSeconds, update.readySeconds * 2, longestStart);
      return {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata,
        spec: {
          replicas,
          selector,
          strategy: strategyOf(update, replicas),
          ...minReady,
          progressDeadlineSeconds,
          template: lasting,
        },
      };
    }
  }
}

/** The database that the service runs on shared files. It must then have one instance at a time. */
function checkDatabase(
  { fields, name }: ComposeService,
  template: PodTemplateSpec,
  { cluster, problems }: Conversion,
): StoredDatabase | undefined {
  const database = storedDatabase(template, cluster?.workloads.get(objectName(name))?.databases);
  if (database === undefined) return undefined;
  const why = secondInstanceText(database);
  const key = [autoscaleKey, 'scale', 'deploy'].find((each) => fields.has(each)) ?? 'deploy';
  if (replicasOf(fields) > 1)
    problems.error(fields.at(key), `expected at most 1 replica, got ${replicasOf(fields)}: ${why}`);
  if (fields.has(canaryKey)) problems.error(fields.at(canaryKey), `a canary needs two replicas of ${name}, but ${why}`);
  const update = fields.fields('deploy')?.fields('update_config');
  if (update?.text('order') === 'start-first')
    update.warn('order', `ignored: the old replica stops first, because ${why}`);
  return database;
}

interface Update {
  readonly startsFirst: boolean;
  /** A number or percentage of replicas. */
  readonly atOnce: number | string;
  readonly readySeconds: number;
}

/** Docker's default: a container that runs this long counts as healthy. */
const defaultMonitorSeconds = 5;

function updateOf(fields: Fields, monitorSeconds: number): Update {
  const update = fields.fields('deploy')?.fields('update_config');
  const parallelism = update?.whole('parallelism') ?? 1;
  const monitor = update?.seconds('monitor') ?? monitorSeconds;
  const seconds = Math.max(update?.seconds('delay') ?? 0, monitor);
  return {
    startsFirst: update?.oneOf('order', ['start-first', 'stop-first']) === 'start-first' || fields.has(canaryKey),
    atOnce: parallelism <= 0 ? '100%' : parallelism,
    readySeconds: Math.ceil(seconds),
  };
}

export function choosesUpdateOrder(fields: Fields): boolean {
  return fields.has(canaryKey) || fields.fields('deploy')?.fields('update_config')?.has('order') === true;
}

/** The old replica stays until the new one has been ready for a while, unless the new one needs its capacity. */
export function startingFirst(workload: Extract<Workload, { kind: 'Deployment' }>, fields: Fields): Workload {
  const { metadata, spec } = workload;
  const update = updateOf(fields, defaultMonitorSeconds);
  return {
    ...workload,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [optionalSurgeAnnotation]: 'true' } },
    spec: {
      ...spec,
      strategy: strategyOf({ ...update, startsFirst: true }, 1),
      ...(update.readySeconds > 0 && { minReadySeconds: update.readySeconds }),
    },
  };
}

/** The limits of `berth.dev/auto-rollback`. */
const rollbackSeconds = { min: 5, max: 3_600 };

function rollbackAnnotation(fields: Fields, form: Form, { readySeconds }: Update): Readonly<Record<string, string>> {
  const update = fields.fields('deploy')?.fields('update_config');
  const action = update?.oneOf('failure_action', ['continue', 'pause', 'rollback']);
  if (action !== 'rollback' && !fields.has(canaryKey)) return {};
  if (form === 'Job') {
    update?.warn('failure_action', 'ignored: the service is a Job, which has no earlier revision to roll back to');
    return {};
  }
  return { [autoRollbackAnnotation]: `${Math.min(Math.max(readySeconds, rollbackSeconds.min), rollbackSeconds.max)}s` };
}

/** With one replica, the old pod must stop before the new one starts; otherwise both would write to one volume. */
function strategyOf({ atOnce, startsFirst }: Update, replicas: number): DeploymentStrategy {
  if (startsFirst) return { type: 'RollingUpdate', rollingUpdate: { maxSurge: atOnce, maxUnavailable: 0 } };
  if (replicas <= 1) return { type: 'Recreate' };
  return { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: atOnce } };
}

function workloadKindOf(
  fields: Fields,
  { isAwaited, isRouted }: { readonly isAwaited: boolean; readonly isRouted: boolean },
): Form {
  const deploy = fields.fields('deploy');
  const mode = deploy?.oneOf('mode', ['replicated', 'global', 'replicated-job', 'global-job']);
  if (mode === 'global-job') deploy?.error('mode', 'not supported: global-job');
  if (fields.has(scheduleKey)) return 'Job';
  if (mode === 'global') return 'DaemonSet';
  return mode === 'replicated-job' || isAwaited || lifetimeOf(fields, { isRouted }) === 'ends' ? 'Job' : 'Deployment';
}

/**
 * Whether the process of a service keeps running, where the file does not say so. A service that gets requests from
 * outside always does. Without `restart`, a server cannot be distinguished from a script until it exits.
 */
function lifetimeOf(fields: Fields, { isRouted }: { readonly isRouted: boolean }): 'lasts' | 'ends' | 'unknown' {
  const restart = restartOf(fields);
  if (isRouted || restart === 'always') return 'lasts';
  if (restart === 'no') return 'ends';
  const serves =
    replicasOf(fields) !== 1 ||
    fields.fields('deploy')?.has('update_config') === true ||
    ['ports', 'expose', 'healthcheck', autoscaleKey].some((key) => fields.has(key));
  return serves ? 'lasts' : restart === 'on-failure' ? 'ends' : 'unknown';
}

/** Whether the service is meant to answer requests, so that it should run again after its process has exited. */
export function isServer(fields: Fields): boolean {
  const isJob = fields.fields('deploy')?.text('mode') === 'replicated-job';
  return !isJob && ['ports', 'expose', 'healthcheck'].some((key) => fields.has(key));
}

/** With `restart: on-failure`, a service may as well be a worker. */
export function runsOnce(fields: Fields, image: ImageFacts | undefined): boolean {
  const isJob = fields.fields('deploy')?.text('mode') === 'replicated-job';
  const runsServer = (image?.ports ?? []).length > 0 && !fields.has('command') && !fields.has('entrypoint');
  return isJob || (restartOf(fields) === 'no' && !runsServer);
}

/** If the file always restarts other services, but not this one, it is probably meant to end. */
export function mayBeScript(fields: Fields, services: readonly ComposeService[]): boolean {
  return restartOf(fields) !== 'always' && services.some((each) => restartOf(each.fields) === 'always');
}

/** Scripts often use the image of a server, so its ports decide no workload's kind. */
export function mayBeServer(fields: Fields, image: ImageFacts | undefined): boolean {
  const isJob = fields.fields('deploy')?.text('mode') === 'replicated-job' || restartOf(fields) === 'no';
  return !isJob && (image?.ports ?? []).length > 0;
}

export function hasSeveralReplicas(fields: Fields): boolean {
  return replicasOf(fields) > 1 || fields.fields('deploy')?.text('mode') === 'global';
}

/** The workload with another pod template. */
export function withTemplate<T extends Workload>(
  workload: T,
  change: (template: PodTemplateSpec) => PodTemplateSpec,
): T {
  const template = change(templateOf(workload));
  if (workload.kind !== 'CronJob') return { ...workload, spec: { ...workload.spec, template } };
  const { jobTemplate } = workload.spec;
  const changed = { ...jobTemplate, spec: { ...jobTemplate.spec, template } };
  return { ...workload, spec: { ...workload.spec, jobTemplate: changed } };
}

/** The workload with other containers. */
export function withContainers<T extends Workload>(workload: T, change: (container: Container) => Container): T {
  return withTemplate(workload, ({ spec, ...rest }) => ({
    ...rest,
    spec: { ...spec, containers: (spec?.containers ?? []).map(change) },
  }));
}

/** The workload with more annotations in its pod template. */
export function withPodAnnotations<T extends Workload>(workload: T, added: Readonly<Record<string, string>>): T {
  if (Object.keys(added).length === 0) return workload;
  return withTemplate(workload, ({ metadata, ...rest }) => ({
    ...rest,
    metadata: { ...metadata, annotations: { ...metadata?.annotations, ...added } },
  }));
}

/** For an autoscaled service, the most replicas. */
export function replicasOf(fields: Fields): number {
  if (fields.has(autoscaleKey)) return fields.fields(autoscaleKey)?.whole('max') ?? 1;
  return fields.whole('scale') ?? fields.fields('deploy')?.whole('replicas') ?? 1;
}

/** Exit code 0 counts as the completion of a service whose lifetime is unknown. */
function withCompletionAnnotations(
  template: PodTemplateSpec,
  services: readonly ComposeService[],
  routed: ReadonlySet<string>,
): PodTemplateSpec {
  const scripts = services.filter(
    ({ fields, name }) => lifetimeOf(fields, { isRouted: routed.has(name) }) === 'unknown',
  );
  if (scripts.length === 0) return template;
  const own = scripts.map(({ name }) => [restartAnnotationKey(objectName(name)), restartOnFailure]);
  const annotations = { ...template.metadata?.annotations, ...Object.fromEntries(own) };
  return { ...template, metadata: { ...template.metadata, annotations } };
}

type Restart = 'always' | 'no' | 'on-failure' | undefined;

/** Besides Swarm's conditions, Compose accepts the values of `restart`. */
const restartByCondition = {
  none: 'no',
  'on-failure': 'on-failure',
  any: 'always',
  no: 'no',
  always: 'always',
  'unless-stopped': 'always',
} as const;

function restartOf(fields: Fields): Restart {
  const condition = fields
    .fields('deploy')
    ?.fields('restart_policy')
    ?.oneOf('condition', ['none', 'on-failure', 'any', 'no', 'always', 'unless-stopped']);
  if (condition !== undefined) return restartByCondition[condition];
  const restart = fields.text('restart') ?? '';
  if (restart === '') return undefined;
  if (restart === 'always' || restart === 'unless-stopped') return 'always';
  if (restart === 'no' || restart === 'false') return 'no';
  if (/^on-failure(?::\d+)?$/.test(restart)) return 'on-failure';
  return fields.error(
    'restart',
    `expected no, always, on-failure[:RETRIES] or unless-stopped, got ${JSON.stringify(restart)}`,
  );
}

export function restartsAlways(fields: Fields): boolean {
  return restartOf(fields) === 'always';
}

function isRetried(fields: Fields): boolean {
  return restartOf(fields) === 'on-failure' || restartOf(fields) === 'always';
}

function backoffLimitOf(fields: Fields): number {
  if (!isRetried(fields)) return 0;
  const attempts = fields.fields('deploy')?.fields('restart_policy')?.whole('max_attempts');
  const written = /^on-failure:(\d+)$/.exec(fields.text('restart') ?? '')?.[1];
  // In Docker, 0 means no limit.
  return (attempts ?? Number(written ?? 0)) || (fields.has(scheduleKey) ? scheduledRetries : unlimitedRetries);
}
