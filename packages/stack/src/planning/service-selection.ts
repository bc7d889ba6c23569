// `berth stack deploy NAME SERVICE...`

import { type ApiObject, type NetworkPolicy, type NetworkPolicyPeer, restartAnnotationKey } from '@berth/api';
import { loadedImagesOf } from '@berth/api/images';
import { referencesOf } from '@berth/client';
import { isBuildOf, isIdle, objectName, type Stack, type StackService, templateOf } from '@berth/compose';
import { contentKey, isContent } from '../cluster/content-versions.ts';
import type { DeployContext, ReadStack } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { isPolicy, stackMembers } from '../cluster/stack-kinds.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { asApplied, isAwaited } from '../records/release-content.ts';
import { notPrepared } from './plan-checks.ts';
import { serviceOf } from './stack-transition.ts';

/**
 * The part of a stack that belongs to the named services, and to those of their dependencies that are missing or run to
 * completion. Without names, the whole stack.
 */
export async function selectServices(
  context: DeployContext,
  read: ReadStack,
  names: readonly string[],
): Promise<ReadStack> {
  if (names.length === 0) return read;
  const named = names.map((name) => serviceNamed(name, read));
  const idle = named.find(({ workload }) => isIdle(workload));
  if (idle !== undefined) throw notPrepared([profileProblem(idle.name)]);
  const live = await liveServices(context, read.services);
  const needed = new Set(named);
  for (const { waitsFor } of needed) for (const { service } of waitsFor) needed.add(serviceNamed(service, read));
  const added = [...needed].filter(
    (each) => !named.includes(each) && isDeployedAlong(each, read, live.get(objectName(each.name))),
  );
  if (added.length > 0) context.terminal.line(`including the dependencies ${added.map(({ name }) => name).join(', ')}`);
  const selected = new Set([...named, ...added].flatMap(({ images }) => images.map(({ container }) => container)));
  const deployed = asApplied(await stackMembers(context));
  const partOf = (stack: Stack): Stack => narrowed(stack, { ...context, selected, deployed, live });
  return {
    ...partOf(read),
    hasStoredSettings: read.hasStoredSettings === true,
    without: undefined,
    convertFor(cluster) {
      const stack = read.convertFor(cluster);
      return stack && partOf(stack);
    },
  };
}

/** A service that shares the network of another one is deployed with that one's pod. */
function serviceNamed(name: string, { inactive, services }: Stack): StackService {
  const found = services.find(({ images }) => images.some(({ container }) => container === objectName(name)));
  if (found !== undefined) return found;
  throw notPrepared([
    inactive.has(objectName(name))
      ? profileProblem(name)
      : `the Compose file has no service ${name}; it has ${services.map((each) => each.name).join(', ')}`,
  ]);
}

function profileProblem(name: string): string {
  return `the service ${name} belongs to a profile that is not enabled; select it with --profile`;
}

function isDeployedAlong(
  { name, workload }: StackService,
  { services }: Stack,
  live: LiveService | undefined,
): boolean {
  const workloads = services.map((each) => each.workload);
  if (live === undefined || isAwaited(workload, workloads)) return true;
  const { isCompleted, phase } = serviceState(live.workload, live.pods);
  const isScript =
    templateOf(live.workload).metadata?.annotations?.[restartAnnotationKey(objectName(name))] !== undefined;
  if (isCompleted || ((isScript || workload.kind === 'Job') && (phase === 'failed' || live.allPods.length === 0)))
    return true;
  if (live.workload.kind === workload.kind) return false;
  // Pods name the kind of the workload that they wait for.
  throw notPrepared([
    `the dependency ${name} runs as a ${live.workload.kind}, but is a ${workload.kind} in the file; add ${name} to the services to deploy`,
  ]);
}

interface Selection {
  readonly namespace: string;
  /** Values of the service label. */
  readonly selected: ReadonlySet<string>;
  readonly deployed: readonly ApiObject[];
  readonly live: ReadonlyMap<string, LiveService>;
}

function narrowed(stack: Stack, { deployed, live, namespace, selected }: Selection): Stack {
  const services = stack.services.filter(({ name }) => selected.has(objectName(name)));
  const used = services.flatMap(({ workload }) => referencesOf(workload)).map(({ kind, name }) => `${kind}/${name}`);
  const shared = stack.shared.flatMap((object) => {
    const owner = serviceOf(object);
    if (selected.has(owner ?? '') || used.includes(contentKey(object))) return object;
    const present = deployed.find((each) => contentKey(each) === contentKey(object));
    if (present !== undefined) return isPolicy(object) ? admitting(selected, present, object) : [];
    // A route may use the middleware that another service defines, and every service the name of the host.
    const isCommon =
      owner === undefined ? object.kind === 'Service' : object.kind === 'RouteMiddleware' || isContent(object);
    return isCommon ? object : [];
  });
  const images = new Set(
    services.flatMap((each) => [
      ...each.images.map(({ name }) => name),
      ...loadedImagesOf(namespace, templateOf(each.workload)),
    ]),
  );
  for (const build of stack.builds) if ([...images].some((name) => isBuildOf(build, name))) images.add(build.image);
  // A build comes after those that it uses as a context.
  for (const { args, image } of stack.builds.toReversed())
    for (const option of images.has(image) ? args : [])
      images.add(/^--build-context=.*=docker-image:\/\/(.*)$/.exec(option)?.[1] ?? image);
  const pods = [...selected].flatMap((name) => live.get(name)?.allPods ?? []).map(({ metadata }) => metadata.name);
  const isUsed = ({ kind, name }: Stack['external'][number]): boolean => used.includes(`${kind}/${name}`);
  return {
    ...stack,
    selected,
    services,
    shared,
    builds: stack.builds.filter(({ image }) => images.has(image)),
    copies: stack.copies.filter(({ image }) => images.has(image)),
    handovers: stack.handovers.filter(({ pod }) => pods.includes(pod)),
    expected: stack.expected.filter(isUsed),
    external: stack.external.filter(isUsed),
  };
}

/** The deployed policy of another service, with the selected services that have joined its networks. Empty if none has. */
function admitting(selected: ReadonlySet<string>, present: NetworkPolicy, wanted: NetworkPolicy): NetworkPolicy[] {
  // The first peer selects the services of the stack, and lists them unless it selects all.
  const [known, listed] = [present, wanted].map(({ spec }) => spec?.ingress?.[0]?.from?.[0]?.podSelector);
  const [term] = known?.matchExpressions ?? [];
  const joined = [...selected].filter(
    (name) => !term?.values?.includes(name) && (listed?.matchExpressions?.[0]?.values?.includes(name) ?? true),
  );
  if (present.spec === undefined || term === undefined || joined.length === 0) return [];
  const podSelector = { ...known, matchExpressions: [{ ...term, values: [...(term.values ?? []), ...joined].sort() }] };
  const widen = (peers: readonly NetworkPolicyPeer[]) => peers.with(0, { podSelector });
  const { egress, ingress = [] } = present.spec;
  const spec = {
    ...present.spec,
    ingress: ingress.map((rule) => (rule.from ? { ...rule, from: widen(rule.from) } : rule)),
    ...(egress && { egress: egress.map((rule) => (rule.to ? { ...rule, to: widen(rule.to) } : rule)) }),
  };
  return [{ ...present, spec }];
}
