import {
  compactRules,
  labelSelectorTerms,
  matchesLabels,
  missingRules,
  type PolicyRule,
  resources,
  serviceAccountGroups,
  serviceAccountUser,
} from '@berth/api';
import { grantsOf } from '@berth/control-plane';
import { type ClusterState, idOf, type Workload } from './cluster-state.ts';
import { type Comparison, listed } from './comparison.ts';

interface Warning {
  readonly id: string;
  readonly subject: string;
  readonly message: string;
}

/** Warns of what pods need later: permissions, budgets that allow a drain, and autoscalers that work. */
export function compareSafeguards(comparison: Comparison): void {
  const { after, before, changes } = comparison;
  const known = new Set([...blockedDrains(before), ...idleAutoscalers(before, before)].map(({ id }) => id));
  const found = [...blockedDrains(after), ...idleAutoscalers(after, before)].filter(
    ({ id, subject }) => !known.has(id) && changes.concerns(subject.split('/')[1] ?? ''),
  );
  for (const warning of [...found, ...lostPermissions(comparison)])
    comparison.add('podsReplaceable', { ...warning, severity: 'warning' });
}

function blockedDrains(state: ClusterState): readonly Warning[] {
  const budgets = state.of(resources.podDisruptionBudgets);
  return budgets.list().flatMap(({ kind, metadata, spec, status }) => {
    const { desiredHealthy = 0, expectedPods = 0 } = status ?? {};
    const subject = idOf(kind, metadata);
    const blocked = (why: string): Warning => ({
      id: `drain:${subject}`,
      subject,
      message: `${subject} blocks every drain of its pods: ${why}`,
    });
    if (expectedPods === 0) return [];
    if (desiredHealthy >= expectedPods) return blocked(`it requires ${desiredHealthy} of ${expectedPods}`);
    const selects = (
      selector: NonNullable<typeof spec>['selector'],
      labels: Readonly<Record<string, string>> = {},
    ): boolean => selector !== undefined && matchesLabels(labelSelectorTerms(selector), labels);
    const earlier = budgets.list(metadata.namespace).filter((other) => other.metadata.name < metadata.name);
    const own = earlier.length === 0 ? [] : state.of(resources.pods).list(metadata.namespace);
    const labels = own.find((pod) => selects(spec?.selector, pod.metadata.labels))?.metadata.labels;
    const second = labels && earlier.find((other) => selects(other.spec?.selector, labels));
    return second === undefined ? [] : blocked(`the budget ${second.metadata.name} selects them too`);
  });
}

/** An autoscaler that is left behind by a deleted workload harms nothing. */
function idleAutoscalers(state: ClusterState, before: ClusterState): readonly Warning[] {
  return state
    .of(resources.horizontalPodAutoscalers)
    .list()
    .flatMap(({ kind, metadata, spec }) => {
      const { kind: targetKind, name } = spec.scaleTargetRef;
      const [subject, target] = [idOf(kind, metadata), idOf(targetKind, { ...metadata, name })];
      const idle = (why: string): Warning => ({
        id: `autoscaler:${subject}`,
        subject,
        message: `${subject} cannot scale ${target}: ${why}`,
      });
      const workload = state.workloads.get(target);
      const isListed =
        ['Deployment', 'StatefulSet'].includes(targetKind) &&
        !state.withheld.has(`${targetKind.toLowerCase()}s.apps`, metadata.namespace);
      if (workload === undefined) return isListed && !before.workloads.has(target) ? idle('it does not exist') : [];
      const [pod] = workload.pods;
      const lacking = spec.metrics?.find(
        ({ resource }) =>
          resource?.target.type === 'Utilization' &&
          pod?.spec.resources?.requests?.[resource.name] === undefined &&
          pod?.spec.containers.some((container) => container.resources?.requests?.[resource.name] === undefined),
      );
      return lacking === undefined ? [] : idle(`a container requests no ${lacking.resource?.name}`);
    });
}

function lostPermissions({ after, before, changes, notJudged }: Comparison): readonly Warning[] {
  const usesToken = ({ isIdle, namespace, template: { spec } }: Workload): boolean => {
    const account = after.of(resources.serviceAccounts).get(`${namespace}/${spec.serviceAccountName ?? 'default'}`);
    return !isIdle && (spec.automountServiceAccountToken ?? account?.automountServiceAccountToken ?? true);
  };
  const accountOf = ({ template }: Workload): string => template.spec.serviceAccountName ?? 'default';
  const bindings = [before, after].flatMap((state) => state.of(resources.roleBindings).list());
  const changed = [...new Set(bindings.map(({ metadata }) => metadata.namespace ?? ''))].filter((name) =>
    changes.concerns(name),
  );
  const boundIn = Map.groupBy(
    bindings.flatMap(({ metadata, subjects = [] }) =>
      subjects.map((each) => ({ own: each.namespace, namespace: metadata.namespace ?? '' })),
    ),
    ({ own }) => own,
  );
  if (
    [...changes.deleted].some((id) => /^(?:cluster)?role/.test(id)) &&
    after.withheld.has(resources.clusterRoles.resource)
  )
    notJudged.add('the permissions that pods lose with roles that you may not list');
  const users = [...after.workloads.values()].filter(
    (workload) => before.workloads.has(workload.id) && usesToken(workload),
  );
  const groups = Map.groupBy(
    users,
    (workload) =>
      `${workload.namespace}/${accountOf(before.workloads.get(workload.id) ?? workload)}/${accountOf(workload)}`,
  );
  return [...groups].flatMap(([key, workloads]) => {
    const [own = '', was = '', is = ''] = key.split('/');
    const others =
      boundIn
        .get(own)
        ?.map(({ namespace }) => namespace)
        .filter((name) => changed.includes(name)) ?? [];
    const lost = [...new Set([...(changes.concerns(own) ? [own] : []), ...others])].flatMap((namespace) => {
      const rulesOf = (state: ClusterState, account: string): readonly PolicyRule[] => {
        const requester = {
          user: serviceAccountUser(own, account),
          groups: [...serviceAccountGroups(own), 'system:authenticated'],
        };
        return [...grantsOf(state, requester, namespace)].flatMap(({ rules = [] }) => rules);
      };
      const held = rulesOf(after, is);
      return compactRules(
        missingRules(
          held,
          rulesOf(before, was).filter((rule) => !held.includes(rule)),
        ),
      );
    });
    if (lost.length === 0) return [];
    const subject = `serviceaccount/${own}/${is}`;
    const texts = lost.map(
      ({ nonResourceURLs, resources: names, verbs }) => `${verbs.join('/')} ${(names ?? nonResourceURLs)?.join('/')}`,
    );
    const message = `the pods of ${listed(workloads.map(({ id }) => id))} run as ${subject}, and may no longer ${listed(texts)}`;
    return { id: `permissions:${subject}`, subject, message };
  });
}
