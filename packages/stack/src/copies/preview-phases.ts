// Deploys a plan onto a copy that stays, and opens routes to it once its data is prepared.

import {
  type ApiObject,
  formatTime,
  holdsData,
  type Ingress,
  type Namespace,
  namedVolumes,
  resources,
  type Secret,
} from '@berth/api';
import type { HealthReport } from '@berth/api/health';
import { ingressStatusOf, isLocalHost } from '@berth/api/ingress';
import { type PreviewSpec, type PreviewStatus, previewRouteLabel } from '@berth/api/stack';
import { found } from '@berth/client';
import { copyRunOf, destinationFault } from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import {
  applyObject,
  manifestOf,
  objectsOf,
  removeObject,
  type StackObject,
  targetOfObject,
} from '../cluster/stack-objects.ts';
import { hasSameTemplate, type LiveService, liveServices } from '../cluster/stack-view.ts';
import { isWorkload } from '../records/release-content.ts';
import { secretPath } from '../records/release-records.ts';
import { errorText, type HostAnswer, hostRoutes, isError, patienceMs } from '../releases/host-verdicts.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { copyData } from './copy-data.ts';
import { copyObstacle, createClaims, fillCopy, missingRoom, until } from './copy-filling.ts';
import { copyInputs } from './copy-releases.ts';
import { writeObjects, writeRelease } from './copy-rollout.ts';
import type { CopyRun, PreviewCertificates } from './copy-run.ts';
import {
  type CopySession,
  type CopySteps,
  failed,
  prepareData,
  requestPages,
  type StepResult,
  sessionOf,
  start,
  unusedLines,
} from './copy-session.ts';
import { untilListening } from './copy-starts.ts';
import {
  hostsIn,
  isCovered,
  type PreviewRoutes,
  previewRoutes,
  previewSettingsName,
  previewUsersName,
  previewVariables,
} from './preview-routes.ts';
import { inconclusive } from './verdicts.ts';

interface Preview extends CopySession {
  readonly request: ReleaseRequest;
  readonly settings: PreviewSpec;
  readonly routes: PreviewRoutes;
  readonly certificates: PreviewCertificates;
}

export const previewSteps: CopySteps<Preview> = {
  Preparing: prepare,
  Clearing: clear,
  Copying: async ({ data, run, settings }) => {
    const lines = await fillCopy(run, data);
    return { phase: 'PreparingData', preview: { ...stateOf(run), dataId: settings.dataId }, lines };
  },
  PreparingData: (preview) => prepareData(preview, 'Releasing'),
  Releasing: runRelease,
  OpeningRoutes: openRoutes,
};

const pollMs = 250;
/** The preview has no result if its routes have no certificate after this time. */
const certificateMs = 180_000;

const stateOf = ({ status }: CopyRun) => status.preview as PreviewStatus;

export async function openPreview(run: CopyRun, request: ReleaseRequest): Promise<Preview> {
  const { ports, source, target } = run;
  const settings = ports.copy.spec.preview as PreviewSpec;
  const { host } = settings;
  const [inputs, certificates] = await Promise.all([copyInputs(source, request), ports.certificatesFor(host)]);
  const options = previewVariables(inputs.planned.objects, host);
  const data = copyData(inputs, ports.copy);
  const live = (await stateOfNamespace(run)) === 'active' ? await liveServices(target) : new Map<string, LiveService>();
  const copied = sessionOf(run, inputs, data, options).servicesOf(inputs.planned);
  // The plan compares with production, whose migrations may have run after the preview took its data.
  const workloads = inputs.planned.workloads.map((each, index) => {
    const [wanted, present] = [copied[index]?.workload, live.get(each.workload.metadata.name ?? '')?.workload];
    const isDue =
      present?.kind === 'Job' &&
      wanted?.kind === 'Job' &&
      (present.spec.parallelism !== 0 || !hasSameTemplate(wanted, present));
    return each.role === 'skipped' && isDue && stateOf(run).dataId === settings.dataId
      ? { ...each, role: 'completes' as const }
      : each;
  });
  const planned = { ...inputs.planned, workloads };
  const routes = previewRoutes(planned.objects, {
    host,
    namespace: target.namespace,
    isOrdered: certificates.kind === 'ordered',
  });
  return { ...sessionOf(run, { ...inputs, planned }, data, options), request, settings, routes, certificates };
}

async function stateOfNamespace({ ports, target }: CopyRun): Promise<'absent' | 'active' | 'ending'> {
  const namespace = await found<Namespace>(ports.routeClient, `/api/v1/namespaces/${target.namespace}`);
  return namespace === undefined ? 'absent' : namespace.metadata.deletionTimestamp ? 'ending' : 'active';
}

/** Why the plan may not be served as a preview. */
export function previewObstacle({ plan }: Pick<ReleaseRequest, 'plan'>, hosts: readonly string[]): string | undefined {
  if (plan.live.size === 0) return 'the stack is not deployed, so it has no data for a preview. Deploy it first';
  const production = hostsIn([...plan.members, ...plan.shared]);
  const taken = hosts.find((host) => isCovered(host, production));
  if (taken !== undefined) return `${taken} is a host of the stack itself. Choose another name, or another --domain`;
  const planned = plan.services.flatMap(({ workload }) =>
    copyRunOf(workload) === 'prepare' ? workload.metadata.name : [],
  );
  const expected = [
    ...plan.members.flatMap((each) => (isWorkload(each) && copyRunOf(each) === 'prepare' ? each.metadata.name : [])),
    ...Object.entries(plan.copyRuns ?? {}).flatMap(([name, mode]) => (mode === 'prepare' ? name : [])),
  ];
  const missing = expected.find((name) => !planned.includes(name));
  if (missing !== undefined)
    return `the preparing service ${missing} is not part of this release, so the preview would show the real data`;
  for (const [name, destinations] of Object.entries(plan.allowedDestinations ?? {}))
    for (const each of destinations) {
      const fault = isCovered(each.replace(/:.*/, ''), production)
        ? 'no host of the stack itself'
        : destinationFault(each);
      if (fault !== undefined) return `x-berth-copy.allow of ${name}: expected ${fault}, got ${each}`;
    }
  return undefined;
}

function dataObstacle({ data, request, settings }: Preview): string | undefined {
  const isPrepared = request.plan.services.some(({ workload }) => copyRunOf(workload) === 'prepare');
  if (isPrepared || settings.realData || !namedVolumes(data.sources).some(holdsData)) return undefined;
  return 'it would show the real data to everyone who has its password, because no service has "x-berth-copy: {run: prepare}". Add one that anonymizes the data, or pass --real-data';
}

function certificateObstacle({ certificates, routes, run, settings }: Preview): string | undefined {
  const wildcard = settings.host.replace(/^[^.]+/, '*');
  const isNew = routes.hosts.some((host) => !stateOf(run).urls?.includes(`https://${host}/`));
  if (isLocalHost(settings.host) || !isNew) return undefined;
  if (certificates.kind === 'none')
    return `a preview needs HTTPS, and the cluster has no certificate for ${wildcard}. An administrator turns automatic certificates on with "berth network acme letsencrypt --email ADDRESS --accept-terms"`;
  if (certificates.kind !== 'ordered' || certificates.nextOrderMs <= run.source.world.clock.wallMs()) return undefined;
  return `previews have had all their certificates of this week, and the rest of the authority's limit is kept for production. Try again after ${formatTime(certificates.nextOrderMs)}, or give the cluster a certificate for ${wildcard}`;
}

async function prepare(preview: Preview): Promise<StepResult> {
  const { data, planned, request, routes, run, servicesOf, settings } = preview;
  const obstacle =
    previewObstacle(request, routes.hosts) ??
    certificateObstacle(preview) ??
    dataObstacle(preview) ??
    (await copyObstacle(run, servicesOf(planned), data));
  if (obstacle !== undefined) return inconclusive(obstacle);
  const { dataId, isPrepared } = stateOf(run);
  if (dataId !== settings.dataId || (await stateOfNamespace(run)) !== 'active') return { phase: 'Clearing' };
  const { target } = run;
  // The same template would keep the failure of the earlier push.
  for (const { pods, workload } of (await liveServices(target)).values())
    if (serviceState(workload, pods).phase === 'failed' || copyRunOf(workload) === 'prepare')
      await removeObject(target, targetOfObject(manifestOf(workload), target.namespace));
  await createClaims(
    run,
    data.claims.map(({ spec: { dataSourceRef: _source, ...spec } = {}, ...claim }) => ({ ...claim, spec })),
  );
  const lines = [
    { subject: 'copy', result: 'note', text: 'the preview keeps its data. --fresh takes the present data' } as const,
  ];
  return { phase: isPrepared ? 'Releasing' : 'PreparingData', lines };
}

/** The namespace stays with its certificates. Its seal closes before it gets the real data. */
async function clear({ data, run }: Preview): Promise<StepResult> {
  const { target } = run;
  const { plan, startedAt } = stateOf(run);
  await run.save({ preview: { plan, startedAt } });
  await until(run, 'the earlier preview was not removed', async () => (await stateOfNamespace(run)) !== 'ending');
  if ((await stateOfNamespace(run)) === 'active') {
    await writeRoutes(run, []);
    await writeRelease(run, [], []);
    for (const claim of await claimsOf(target))
      await removeObject(target, targetOfObject(manifestOf(claim), target.namespace));
  }
  const obstacle = await missingRoom(run, data);
  return obstacle === undefined ? { phase: 'Copying' } : inconclusive(obstacle);
}

async function runRelease(preview: Preview): Promise<StepResult> {
  const { planned, request, run, servicesOf } = preview;
  const { allowed: _earlier, ...state } = stateOf(run);
  const allowed = request.plan.allowedDestinations;
  await run.save({ preview: { ...state, isPrepared: true, ...(allowed && { allowed }) } });
  const routes = hostRoutes([...planned.objects.filter(({ kind }) => kind === 'Service'), ...preview.routes.objects]);
  const {
    failures,
    found = [],
    lines,
  } = await start(preview, planned, async () => {
    await untilListening(run, servicesOf(planned));
    return await requestPages(run, { routes, wanted: routes }, (each) => (isError(each) ? patienceMs(each, 0) : 0));
  });
  const hint = ({ status }: HostAnswer): string =>
    status === 400
      ? '. If the application checks its host name, add ${BERTH_PREVIEW_HOST} to the names that it accepts'
      : '';
  const broken = found
    .filter((each) => isError(each))
    .map((each) => ({ service: each.workload, text: errorText(each) + hint(each) }));
  const all = [...failures, ...broken];
  return { ...(all.length > 0 ? failed(all) : { phase: 'OpeningRoutes' }), lines: [...lines, ...unusedLines(preview)] };
}

async function writeRoutes({ ports, target }: CopyRun, objects: readonly ApiObject[]): Promise<void> {
  const server = { ...target, client: ports.routeClient };
  for (const each of objects) await applyObject(server, manifestOf(each), { dryRun: false });
  for (const kind of [resources.ingresses, resources.routeMiddlewares])
    for (const each of await objectsOf(server, kind, previewRouteLabel))
      if (!objects.some((wanted) => contentKey(wanted) === contentKey(each)))
        await removeObject(server, targetOfObject(each, target.namespace));
}

async function openRoutes({ certificates, routes, run, settings }: Preview): Promise<StepResult> {
  const { source, target } = run;
  if (routes.hosts.length === 0) {
    await writeRoutes(run, []);
    const lines = [
      { subject: 'hosts', result: 'warning', text: 'the stack has no host name, so the preview has no URL' } as const,
    ];
    return { phase: 'Passed', services: undefined, preview: { ...stateOf(run), urls: [] }, lines };
  }
  const { data } = await source.client.json<Secret>({ path: secretPath(source, previewSettingsName(source.stack)) });
  const metadata = { name: previewUsersName, namespace: target.namespace };
  const users: Secret = { apiVersion: 'v1', kind: 'Secret', metadata, data: { auth: data?.['auth'] ?? '' } };
  await writeObjects(run, [users]);
  await writeRoutes(run, routes.objects);
  const isLocal = isLocalHost(settings.host);
  const urls = routes.hosts.map((host) => `${isLocal ? 'http' : 'https'}://${host}/`);
  await run.save({ preview: { ...stateOf(run), urls } });
  const { clock, timers } = target.world;
  const awaited = certificates.kind === 'ordered' && !isLocal ? routes.hosts : [];
  for (const endMs = clock.wallMs() + certificateMs; ; await timers.sleep(pollMs)) {
    const state = await routeState(target, awaited);
    if (state === undefined) return { phase: 'Passed', services: undefined };
    if (state.isFinal || clock.wallMs() >= endMs) return inconclusive(`the preview runs, but ${state.text}`);
    await run.save({ message: state.text });
  }
}

/** Undefined when the routes are served, and `hosts` have their certificates. */
async function routeState(
  target: DeployContext,
  hosts: readonly string[],
): Promise<{ readonly text: string; readonly isFinal: boolean } | undefined> {
  const [ingresses, secrets, reports] = await Promise.all([
    objectsOf<StackObject & Ingress>(target, resources.ingresses, previewRouteLabel),
    objectsOf(target, resources.secrets),
    objectsOf<StackObject & HealthReport>(target, resources.healthReports),
  ]);
  const missing = hosts.find((host) => !secrets.some(({ metadata }) => metadata.name === `${host}-tls`));
  const [report] = reports;
  if (missing !== undefined && report !== undefined) {
    const record = missing.replace(/^[^.]+/, '*');
    const remedy = `Check that the DNS record ${record} points to your servers. If earlier previews have had this name, choose another`;
    return { text: `it has no certificate yet: ${report.spec.message} ${remedy}`, isFinal: true };
  }
  for (const ingress of ingresses) {
    const { problems, state } = ingressStatusOf(ingress);
    const text = ['its routes are not served', ...problems].join(': ');
    if (!state.startsWith('Served')) return { text, isFinal: false };
  }
  return missing === undefined ? undefined : { text: `${missing} has no certificate yet`, isFinal: false };
}
