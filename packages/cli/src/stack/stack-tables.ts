import { formatAge, podSummary, resources, type Service } from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { overdueSchedule, type ProblemCode, releaseProblem, stackRemedyOf, trafficProblem } from '@berth/api/health';
import { copyDataExpiryMs, copyNamespace, currentRelease, isReleaseFinished } from '@berth/api/stack';
import { pathOf } from '@berth/client/basics';
import { serviceLabel, stackLabel, templateOf, type Workload } from '@berth/compose';
import {
  activityOf,
  isWorking,
  type LiveService,
  liveServices,
  objectsOf,
  releaseObjects,
  replicaState,
  resourceOf,
  type ScheduleState,
  type StackObject,
  scheduleState,
  selectorOf,
  serviceStatus,
  stackCopies,
  stackParts,
} from '@berth/stack';
import { isForbidden } from '../image/node-images.ts';
import { type ListFlags, type OutputFlags, printJson } from '../terminal/list-output.ts';
import { cellText, plainText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { archiveLines } from './archive-report.ts';
import { missingBackupLines } from './backup-warning.ts';
import { deployedServices } from './deployed-services.ts';
import { restoreNotes, visibleRestores } from './restore-notes.ts';
import { portRanges } from './rollout-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { shownCopyName } from './stack-copies.ts';
import { optional, optionalSurvival, protectionHint, survivalLines } from './survival-report.ts';

type ListContext = Pick<StackContext, 'client' | 'terminal' | 'world'>;

interface FoundStacks {
  /** By namespace and name. */
  readonly places: ReadonlyMap<string, { readonly stack: string; readonly namespace: string }>;
  readonly copies: Awaited<ReturnType<typeof stackCopies>>;
}

/** The stacks of one namespace or of the cluster. A user who may not list all namespaces gets that of the current context. */
export async function findStacks(client: StackContext['client']): Promise<FoundStacks> {
  return await withoutCopies(client, await placesOfWorkloads(client, {}));
}

async function placesOfWorkloads(client: StackContext['client'], flags: ListFlags): Promise<FoundStacks['places']> {
  const workloadsIn = async (namespace: string | undefined): Promise<readonly StackObject[]> => {
    const lists = [resources.deployments, resources.daemonSets, resources.jobs, resources.cronJobs].map((kind) =>
      client.json<{ readonly items: readonly StackObject[] }>({
        path: pathOf(resourceOf(kind), namespace),
        query: { labelSelector: stackLabel },
      }),
    );
    return (await Promise.all(lists)).flatMap(({ items }) => items);
  };
  const workloads = await workloadsIn(flags.namespace).catch((error: unknown) => {
    if (flags.namespace !== undefined || flags.allNamespaces === true || !isForbidden(error)) throw error;
    const own = client.access.stacks?.map((stack) => workloadsIn(stack).catch(noneIfForbidden));
    return own === undefined ? workloadsIn(client.namespace) : Promise.all(own).then((lists) => lists.flat());
  });
  const places = new Map<string, { readonly stack: string; readonly namespace: string }>();
  for (const { metadata } of workloads) {
    const [stack = '', namespace = ''] = [metadata.labels?.[stackLabel], metadata.namespace];
    places.set(`${namespace}/${stack}`, { stack, namespace });
  }
  return places;
}

async function withoutCopies(client: StackContext['client'], all: FoundStacks['places']): Promise<FoundStacks> {
  const places = new Map(all);
  const copies = (await Promise.all([...places.values()].map((place) => stackCopies({ client, ...place })))).flat();
  for (const copy of copies) places.delete(`${copyNamespace(copy)}/${copy.spec.stack}`);
  return { places, copies };
}

/** `berth stack ls`. */
export async function listStacks({ client, terminal, world }: ListContext, flags: ListFlags = {}): Promise<number> {
  const all = await placesOfWorkloads(client, flags);
  // Those of a copy are read too, which saves a round trip. Their errors do not count.
  const live = new Map([...all].map(([key, place]) => [key, liveServices({ client, ...place })]));
  void Promise.allSettled(live.values());
  const { copies, places } = await withoutCopies(client, all);
  const stacks = [...places]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(async ([key, { namespace, stack }]) => {
      const states = [...((await live.get(key))?.values() ?? [])].map(replicaState);
      const readyServices = states.filter(({ phase }) => phase === 'ready').length;
      return { name: stack, namespace, services: states.length, readyServices };
    });
  const items = await Promise.all(stacks);
  const rows = items.map(({ name, namespace, readyServices, services }) => [
    name,
    namespace,
    `${readyServices}/${services}`,
  ]);
  if (flags.output === 'json') printJson(terminal, { items });
  else if (items.length === 0) terminal.error('No stacks found');
  else for (const line of formatTable([['NAME', 'NAMESPACE', 'SERVICES READY'], ...rows])) terminal.line(line);
  for (const copy of copies.filter((each) => copyDataExpiryMs(each) > world.clock.wallMs())) {
    const { spec, status } = copy;
    const title = `${spec.preview ? 'preview' : 'copy'} ${shownCopyName(copy)}`;
    terminal.error(`${spec.stack} has the ${title} (${status?.phase ?? 'Waiting'}), which --copy selects`);
  }
  return 0;
}

/** `berth stack ps`: lists the services of a stack with their replicas and ports. Exit code 1 if one is not ready. */
export async function showStack(context: StackContext, { output }: OutputFlags = {}): Promise<number> {
  const { stack, terminal, world } = context;
  const reads = Promise.all([
    deployedServices(context),
    releaseObjects(context),
    objectsOf<StackObject & Service>(context, resources.services, selectorOf(stack)),
    visibleRestores(context),
  ]);
  // The data of a copy is disposable, so it needs neither standby copies nor backups.
  // These two come last, because a slow response delays those behind it.
  const unprotected = output === 'json' || context.isCopy ? [] : missingBackupLines(context);
  const asked = context.isCopy ? undefined : optionalSurvival(context);
  const archived = context.isCopy ? undefined : optional(stackParts(context));
  const [services, releases = [], published, restores] = await reads;
  const items = [...services].map(([name, live]) => serviceItem(name, live, published, world.clock.wallMs()));
  if (output === 'json') printJson(terminal, { items, survival: await asked?.(), earlierData: await archived?.() });
  else for (const line of serviceTables(items, world.clock.wallMs())) terminal.line(line);
  const release = currentRelease(releases);
  const isActive = release !== undefined && !isReleaseFinished(release);
  if (isActive && output !== 'json')
    terminal.error(`${activityOf(release)}; "${stackCommandLine('watch', context)}" follows it`);
  for (const problem of [releaseProblem(release), trafficProblem(releases)])
    if (problem !== undefined) terminal.error(`Warning: ${problem.message}. ${problem.action}`);
  const notes = restoreNotes(context, restores, [...services.values()], { isActive });
  if (notes.length > 0)
    await showingPresentVolumes(context, context.namespace, async (shown) => {
      for (const note of notes) shown.error(`Warning: ${note}`);
    });
  for (const [name, live] of services) {
    const { workload } = live;
    for (const { action, code, message } of serviceStatus(live, world.clock.wallMs()).problems) {
      const remedy = stackRemedyOf(code as ProblemCode, { stack, service: name }, context.namespace) ?? action;
      terminal.error(plainText(`Warning: ${name}: ${message}. ${remedy}`));
    }
    const overdue = workload.kind === 'CronJob' ? overdueSchedule(workload, world.clock.wallMs()) : undefined;
    if (overdue) terminal.error(`Warning: ${name} is overdue: ${overdue.message}. ${overdue.action}`);
  }
  for (const line of await unprotected) terminal.error(line);
  const survival = output === 'json' ? undefined : await asked?.();
  for (const line of survival ? ['', ...survivalLines(survival), ...protectionHint(survival)] : [])
    terminal.error(line);
  const earlier = output === 'json' ? [] : archiveLines(context, (await archived?.()) ?? []);
  if (earlier.length > 0)
    await showingPresentVolumes(context, context.namespace, async (shown) => {
      for (const line of ['', ...earlier]) shown.error(line);
    });
  return isWorking(items, release) ? 0 : 1;
}

function serviceItem(name: string, live: LiveService, published: readonly (StackObject & Service)[], nowMs: number) {
  const { note, state } = serviceStatus(live, nowMs);
  const images = templateOf(live.workload).spec?.containers.map(({ image }) => image) ?? [];
  const pods = live.allPods.map((pod) => {
    const { ready, restarts, status, total } = podSummary(pod);
    const { creationTimestamp = '', name: podName = '' } = pod.metadata;
    const node = pod.spec.nodeName;
    return { name: podName, status, readyContainers: ready, containers: total, restarts, node, creationTimestamp };
  });
  const schedule = live.workload.kind === 'CronJob' ? scheduleState(live.workload, live.runs ?? [], nowMs) : undefined;
  return { name, state, replicas: note, ports: portsOf(live.workload, published), images, pods, schedule };
}

function serviceTables(items: readonly ReturnType<typeof serviceItem>[], nowMs: number): readonly string[] {
  const rows = items.map(({ images, name, ports, replicas, state }) =>
    [name, state, replicas, ports.join(', '), images.join(', ')].map(cellText),
  );
  const podRows = items.flatMap(({ name: service, pods }) =>
    pods.map(({ containers, creationTimestamp, name, node = '<none>', readyContainers, restarts, status }) => {
      const age = formatAge(creationTimestamp, nowMs);
      return [service, name, status, `${readyContainers}/${containers}`, String(restarts), node, age].map(cellText);
    }),
  );
  const schedules = items.flatMap(({ name, schedule }) =>
    schedule ? [[name, ...scheduleCells(schedule)].map(cellText)] : [],
  );
  return [
    ...formatTable([['SERVICE', 'STATE', 'COPIES', 'PORTS', 'IMAGE'], ...rows]),
    '',
    ...(schedules.length === 0
      ? []
      : [...formatTable([['SERVICE', 'SCHEDULE', 'TIME ZONE', 'LAST RUN', 'RESULT', 'NEXT RUN'], ...schedules]), '']),
    ...formatTable([['SERVICE', 'POD', 'STATUS', 'READY', 'RESTARTS', 'NODE', 'AGE'], ...podRows]),
  ];
}

function scheduleCells({ cron, lastRun, nextRunTime, timeZone }: ScheduleState): readonly string[] {
  // This locale writes 2026-01-31 03:00.
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'short' });
  const local = (time: string | undefined): string => (time === undefined ? '<none>' : format.format(new Date(time)));
  return [cron, timeZone, local(lastRun?.startTime), lastRun?.result ?? '<none>', local(nextRunTime)];
}

/** More published ports are shown as ranges, without their targets. */
const mappingsMax = 100;

function portsOf(workload: Workload, published: readonly (StackObject & Service)[]): readonly string[] {
  const everywhere = published
    .filter(({ spec }) => spec.selector?.[serviceLabel] === workload.metadata.name)
    .filter(({ spec }) => ['LoadBalancer', 'NodePort'].includes(spec.type ?? ''))
    .flatMap(({ spec }) =>
      (spec.ports ?? []).map(({ nodePort = 0, port, targetPort }) => ({
        port: spec.type === 'NodePort' ? nodePort : port,
        targetPort,
      })),
    );
  const shown =
    everywhere.length > mappingsMax
      ? portRanges([...new Set(everywhere.map(({ port }) => port))].sort((a, b) => a - b)).map(String)
      : everywhere.map(({ port, targetPort }) => `${port}→${targetPort}`);
  const onOwnNode = (templateOf(workload).spec?.containers ?? [])
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ containerPort, hostIP, hostPort }) =>
      hostPort === undefined ? [] : [`${hostIP === undefined ? '' : `${hostIP}:`}${hostPort}→${containerPort}`],
    );
  return [...shown, ...onOwnNode];
}
