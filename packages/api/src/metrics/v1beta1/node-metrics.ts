import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { quantityMap, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface NodeMetrics extends ApiObject {
  readonly timestamp: string;
  readonly window: string;
  readonly usage: Readonly<Record<string, string>>;
}

const nodeMetricsMessage: Message<NodeMetrics> = message({
  name: 'metrics.v1beta1.NodeMetrics',
  description: 'The resource usage of a node.',
  fields: {
    ...apiObjectFields,
    timestamp: required(time(2, 'The time of the measurement.')),
    window: required(text(3, 'The interval over which CPU usage was measured, e.g. 10.02s.')),
    usage: required(quantityMap(4, 'The CPU usage and the memory working set.')),
  },
});

/** Not stored: built for each request from the agents' measurements. */
export const nodeMetrics: Kind<NodeMetrics> = kind({
  group: 'metrics.k8s.io',
  version: 'v1beta1',
  kind: 'NodeMetrics',
  plural: 'nodes',
  singular: '',
  namespaced: false,
  message: nodeMetricsMessage,
  verbs: ['get', 'list'],
  subresources: [],
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('CPU', 'CPU usage.', ({ usage }) => usage['cpu'] ?? ''),
    textColumn('Memory', 'Memory usage.', ({ usage }) => usage['memory'] ?? ''),
    textColumn('Window', 'The CPU measurement interval.', ({ window }) => window),
  ],
});
