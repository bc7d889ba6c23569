// Which releases can change the data of their stack, and therefore save it first.
import { type ApiObject, deepEqual, type NetworkPolicy, type PodTemplateSpec } from '@berth/api';
import { isIdle, nodePaths, policyName, type StackService, templateOf } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { previous } from '../planning/stack-transition.ts';
import type { ReleaseRequest } from './release-request.ts';
import { imagesOf, isStartedBy } from './safe-reverts.ts';
import { dataMounts } from './stack-data.ts';

/** Whether the release runs a one-off service, or starts other code in a service that can write or reach data. */
export function canChangeData(request: ReleaseRequest): boolean {
  const { plan } = request;
  if (plan.skipsSnapshots || plan.returnsData) return false;
  const holders = dataMounts(plan, [], () => true).map(({ workload }) => workload);
  const reachesData = ({ workload }: StackService): boolean => {
    const { name = '' } = workload.metadata;
    // No policy applies to the network of a pod's own node.
    const isOnNode = templateOf(workload).spec?.hostNetwork === true;
    return holders.some((holder) => isOnNode || holder === name || admits(plan, holder, name));
  };
  const runsOnce = (service: StackService): boolean => {
    const live = plan.live.get(service.workload.metadata.name ?? '');
    const ends = service.workload.kind === 'Job' || (live && serviceState(live.workload, live.pods).isCompleted);
    return ends === true && isStartedBy(request, service);
  };
  return plan.services
    .filter(({ workload }) => !isIdle(workload) && !isAtZero(workload.spec))
    .some((each) => (holders.length > 0 && runsOnce(each)) || (reachesData(each) && startsOtherCode(request, each)));
}

/** A rollback writes its one-off services without runs. */
function isAtZero(spec: object): boolean {
  return ('completions' in spec && spec.completions === 0) || ('replicas' in spec && spec.replicas === 0);
}

/** The files in a path of the node may have changed whenever its service starts. */
function startsOtherCode(request: ReleaseRequest, service: StackService): boolean {
  const { workload } = service;
  const earlier = previous(workload, request.plan);
  if (earlier === undefined || !deepEqual(codeOf(templateOf(earlier)), codeOf(templateOf(workload)))) return true;
  return isStartedBy(request, service) && nodePaths(workload).length > 0;
}

/** Configs, secrets and the files of the project are volumes, or are named by these annotations. */
function codeOf(template: PodTemplateSpec): unknown {
  const { annotations = {} } = template.metadata ?? {};
  const { containers = [], volumes = [] } = template.spec ?? {};
  const files = Object.entries(annotations).filter(([key]) =>
    /^(?:engine\.berth\.dev\/|berth\.dev\/contents$)/.test(key),
  );
  const commands = containers.map(({ args, command }) => [command, args]);
  return JSON.parse(JSON.stringify([imagesOf(template), commands, volumes, Object.fromEntries(files)]));
}

/** Whether the networks of the file let `client` connect to `server`. A service without a policy admits all. */
function admits({ members, shared }: StackPlan, server: string, client: string): boolean {
  const isOwn = ({ kind, metadata }: ApiObject): boolean =>
    kind === 'NetworkPolicy' && metadata.name === policyName(server);
  const policy = (shared.find(isOwn) ?? members.find(isOwn)) as NetworkPolicy | undefined;
  const [networks, published] = policy?.spec?.ingress ?? [];
  const listed = networks?.from?.[0]?.podSelector?.matchExpressions?.[0]?.values;
  return published !== undefined || (listed?.includes(client) ?? true);
}
