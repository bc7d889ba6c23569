import { hostnameLabel, type NodeAffinity, type PodSpec, type TopologySpreadConstraint } from '@berth/api';
import type { TextValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import type { Problems } from '../document/problems.ts';
import { type ComposeService, type Conversion, labelsOf, present } from './object-parts.ts';

interface Requirement {
  readonly key: string;
  readonly operator: 'In' | 'NotIn';
  readonly values: readonly string[];
}

/**
 * More domains than any cluster has. With fewer domains than `minDomains`, the global minimum is 0, which turns
 * `maxSkew` into a limit.
 */
const domainsMax = 1_000_000;

const architectures: Readonly<Record<string, string>> = {
  x86_64: 'amd64',
  aarch64: 'arm64',
  armhf: 'arm',
  armv7l: 'arm',
};

/** The node affinity and topology spread constraints of a service. */
export function placementOf(
  service: ComposeService,
  conversion: Conversion,
): Pick<PodSpec, 'affinity' | 'topologySpreadConstraints'> {
  const { problems } = conversion;
  const placement = service.fields.fields('deploy')?.fields('placement');
  const constraints = (placement?.texts('constraints') ?? []).flatMap((text) => requirementOf(text, problems));
  const required = [...platformOf(service.fields), ...constraints];
  const spread = spreadOf(placement, { matchLabels: labelsOf(conversion, service.name) }, problems);
  const nodeAffinity: NodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: required }] },
  };
  return present({
    affinity: required.length === 0 ? undefined : { nodeAffinity },
    topologySpreadConstraints: spread.length === 0 ? undefined : spread,
  });
}

function platformOf(fields: Fields): readonly Requirement[] {
  const platform = fields.text('platform') ?? '';
  if (platform === '') return [];
  const [system, architecture] = platform.toLowerCase().split('/');
  if (system !== 'linux') {
    fields.error('platform', `expected linux/ARCH, got ${JSON.stringify(platform)}`);
    return [];
  }
  return architecture === undefined ? [] : [architectureRequirement(architecture, 'In')];
}

function architectureRequirement(name: string, operator: Requirement['operator']): Requirement {
  return { key: 'kubernetes.io/arch', operator, values: [architectures[name] ?? name] };
}

function requirementOf({ at, text }: TextValue, problems: Problems): readonly Requirement[] {
  const [, subject = '', sign, value = ''] = /^\s*([\w./-]+)\s*(==|!=)\s*(.+?)\s*$/.exec(text) ?? [];
  const operator = sign === '!=' ? 'NotIn' : 'In';
  const label = /^node\.labels\.(.+)$/.exec(subject)?.[1];
  if (label !== undefined) return [{ key: label, operator, values: [value] }];
  switch (subject.toLowerCase()) {
    case 'node.hostname':
      return [{ key: hostnameLabel, operator, values: [value] }];
    case 'node.platform.os':
      return [{ key: 'kubernetes.io/os', operator, values: [value.toLowerCase()] }];
    case 'node.platform.arch':
      return [architectureRequirement(value.toLowerCase(), operator)];
    case 'node.role':
      if ((value === 'manager') === (operator === 'In')) {
        problems.warn(at, 'ignored: control plane servers run no containers, so every node is a worker');
      }
      return [];
    default:
      problems.error(
        at,
        `expected node.hostname, node.labels.NAME or node.platform.arch with == or !=, got ${JSON.stringify(text)}`,
      );
      return [];
  }
}

function spreadOf(
  placement: Fields | undefined,
  labelSelector: NonNullable<TopologySpreadConstraint['labelSelector']>,
  problems: Problems,
): readonly TopologySpreadConstraint[] {
  const preferred = (placement?.items('preferences') ?? []).flatMap(
    (preference): readonly TopologySpreadConstraint[] => {
      const spread = preference.text('spread') ?? '';
      const key = /^node\.labels\.(.+)$/.exec(spread)?.[1];
      if (key === undefined) {
        problems.error(preference.at('spread'), `expected node.labels.NAME, got ${JSON.stringify(spread)}`);
        return [];
      }
      return [{ maxSkew: 1, topologyKey: key, whenUnsatisfiable: 'ScheduleAnyway', labelSelector }];
    },
  );
  const most = placement?.whole('max_replicas_per_node') ?? 0;
  if (most <= 0) return preferred;
  return [
    ...preferred,
    {
      maxSkew: most,
      minDomains: domainsMax,
      topologyKey: hostnameLabel,
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector,
    },
  ];
}
