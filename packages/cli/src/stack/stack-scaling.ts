import { resources } from '@berth/api';
import { anonymousVolumeAnnotation } from '@berth/api/stack';
import { secondInstanceText, templateOf, type Workload } from '@berth/compose';
import { databaseOf, isStoppedService, type LiveService, objectsOf, patchWorkload, resolveService } from '@berth/stack';
import { deployedServices } from './deployed-services.ts';
import { awaitServices, followed } from './followed-services.ts';
import type { WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

export interface ScaleOptions extends WaitOptions {
  /** Multiplies the replicas of all services. */
  readonly factor?: number;
}

/** `berth stack scale`: `SERVICE=REPLICAS`, or all services by a factor. Nothing is changed unless every named service can be scaled. */
export async function scaleStack(given: StackContext, args: readonly string[], options: ScaleOptions): Promise<number> {
  const { factor } = options;
  if ((args.length === 0) === (factor === undefined))
    throw new Error('specify either SERVICE=REPLICAS, such as web=3, or --factor for all services');
  const context = { ...given, client: given.client.withRetries(given.world) };
  const live = await deployedServices(context);
  const claims = await objectsOf(context, resources.persistentVolumeClaims);
  const anonymous = new Map(
    claims.map(({ metadata }) => [metadata.name, metadata.annotations?.[anonymousVolumeAnnotation]]),
  );
  const targets =
    factor === undefined
      ? args.map((word) => parseTarget(word, live, context))
      : [...live.values()].map((service) => ({ service, replicas: multiplied(replicasOf(service.workload), factor) }));
  const scaled = targets.filter(({ replicas, service }) => {
    const { workload } = service;
    const database = replicas > 1 ? databaseOf(service) : undefined;
    const obstacle = database ? secondInstanceText(database) : obstacleOf(workload, replicas, anonymous);
    if (obstacle !== undefined && factor === undefined)
      throw new Error(`${workload.metadata.name} cannot be scaled: ${obstacle}`);
    if (obstacle !== undefined) context.terminal.line(`${workload.metadata.name} is not scaled: ${obstacle}`);
    return obstacle === undefined;
  });
  for (const { replicas, service } of scaled) {
    const { workload } = service;
    await patchWorkload(context, workload, '/scale', { spec: { replicas } });
    context.terminal.line(`${workload.metadata.name} scaled from ${replicasOf(workload)} to ${replicas}`);
    if (service.autoscaler !== undefined && (replicas > 0 || service.autoscaler.spec.minReplicas === 0))
      context.terminal.error(
        `Warning: the autoscaler of ${workload.metadata.name} will change this number; set x-berth-autoscale in the file instead`,
      );
    if (replicas > 1 && replicasOf(workload) <= 1 && claimsOf(workload).length > 0)
      context.terminal.error(
        `Warning: the replicas of ${workload.metadata.name} share its volumes and run on one node`,
      );
  }
  return await awaitServices(
    given,
    scaled.map(({ service }) => followed(service)),
    options,
  );
}

function parseTarget(word: string, live: ReadonlyMap<string, LiveService>, context: StackContext) {
  const [, name, count] = /^([^=]+)=(\d{1,9})$/.exec(word) ?? [];
  if (name === undefined) throw new Error(`expected SERVICE=REPLICAS, such as web=3, got ${JSON.stringify(word)}`);
  return { service: resolveService(context, live, name).live, replicas: Number(count) };
}

/** Only the factor 0 stops a service. */
function multiplied(replicas: number, factor: number): number {
  return replicas * factor === 0 ? 0 : Math.max(1, Math.round(replicas * factor));
}

function replicasOf(workload: Workload): number {
  return workload.kind === 'Deployment' ? (workload.spec.replicas ?? 1) : 1;
}

function claimsOf({ spec }: Workload): readonly string[] {
  return (templateOf({ spec }).spec?.volumes ?? []).flatMap(
    ({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [],
  );
}

/** `anonymous`: by claim name, the `SERVICE:PATH` of an anonymous volume. */
function obstacleOf(
  workload: Workload,
  replicas: number,
  anonymous: ReadonlyMap<string, string | undefined>,
): string | undefined {
  if (workload.kind === 'CronJob') return 'it runs on a schedule';
  if (isStoppedService(workload)) return 'it is stopped; run `berth stack start` first';
  if (workload.kind === 'Job') return 'it is a Job';
  if (workload.kind === 'DaemonSet') return 'it runs once on every node';
  const [own] = claimsOf(workload).flatMap((claim) => anonymous.get(claim) ?? []);
  if (own === undefined || replicas <= 1 || replicasOf(workload) > 1) return undefined;
  return `its replicas would share the anonymous volume ${own.slice(own.indexOf(':') + 1)}; set deploy.replicas in the file instead`;
}
