import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { list, quantityMap, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { nodeMetrics } from './node-metrics.ts';

type Usage = Readonly<Record<string, string>>;

export interface ContainerMetrics {
  readonly name: string;
  readonly usage: Usage;
}

const containerMetrics: Message<ContainerMetrics> = message({
  name: 'metrics.v1beta1.ContainerMetrics',
  description: 'The resource usage of a container.',
  fields: {
    name: required(text(1, 'The name of the container.')),
    usage: required(quantityMap(2, 'The CPU usage and the memory working set.')),
  },
});

export interface PodMetrics extends ApiObject {
  readonly timestamp: string;
  readonly window: string;
  readonly containers: readonly ContainerMetrics[];
}

const podMetricsMessage: Message<PodMetrics> = message({
  name: 'metrics.v1beta1.PodMetrics',
  description: 'The resource usage of the containers of a pod.',
  fields: {
    ...apiObjectFields,
    timestamp: required(time(2, 'The time of the measurement.')),
    window: required(text(3, 'The interval over which CPU usage was measured, e.g. 10.02s.')),
    containers: required(list(4, 'The usage of each running container.', containerMetrics)),
  },
});

/** Not stored: built for each request from the agents' measurements. */
export const podMetrics: Kind<PodMetrics> = kind({
  group: 'metrics.k8s.io',
  version: 'v1beta1',
  kind: 'PodMetrics',
  plural: 'pods',
  singular: '',
  namespaced: true,
  message: podMetricsMessage,
  verbs: ['get', 'list'],
  subresources: [],
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('CPU', 'CPU usage per container.', ({ containers }) => usageText(containers, 'cpu')),
    textColumn('Memory', 'Memory usage per container.', ({ containers }) => usageText(containers, 'memory')),
    textColumn('Window', 'The CPU measurement interval.', ({ window }) => window),
  ],
});

/** Both kinds in both versions, which have the same fields. */
export const metricsKinds: readonly Kind[] = ([nodeMetrics, podMetrics] as readonly Kind[]).flatMap((beta) => {
  const { form: _form, ...rules } = beta;
  return [beta, kind({ ...rules, version: 'v1', message: { ...beta.message, name: `metrics.v1.${beta.kind}` } })];
});

function usageText(containers: readonly ContainerMetrics[], resource: string): string {
  return containers.map(({ usage }) => usage[resource] ?? '').join(',');
}
