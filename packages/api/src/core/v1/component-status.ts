import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { list, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

interface ComponentCondition {
  readonly type: string;
  readonly status: string;
  readonly message?: string;
  readonly error?: string;
}

const componentCondition: Message<ComponentCondition> = message({
  name: 'core.v1.ComponentCondition',
  description: 'The health of a component.',
  fields: {
    type: required(text(1, 'Always Healthy.')),
    status: required(text(2, 'True, False or Unknown.')),
    message: text(3, 'The result of the health check.'),
    error: text(4, 'Why the health check failed.'),
  },
});

interface ComponentStatus extends ApiObject {
  readonly conditions?: readonly ComponentCondition[];
}

const componentStatusMessage: Message<ComponentStatus> = message({
  name: 'core.v1.ComponentStatus',
  description: 'The health of the store, the scheduler or the controllers. Deprecated: use /readyz.',
  fields: {
    ...apiObjectFields,
    conditions: list(2, 'The health of the component.', componentCondition, mergedBy('type')),
  },
});

/** Not stored: computed for each request. */
export const componentStatus: Kind<ComponentStatus> = kind({
  group: '',
  version: 'v1',
  kind: 'ComponentStatus',
  plural: 'componentstatuses',
  singular: 'componentstatus',
  shortNames: ['cs'],
  namespaced: false,
  message: componentStatusMessage,
  verbs: ['get', 'list'],
  subresources: [],
  nameError: () => undefined,
  deprecated: 'v1 ComponentStatus is deprecated in v1.19+',
  columns: [
    nameColumn,
    textColumn('Status', 'Whether the component is healthy.', ({ conditions }) =>
      conditions?.[0]?.status === 'True' ? 'Healthy' : 'Unhealthy',
    ),
    textColumn('Message', 'The result of the health check.', ({ conditions }) => conditions?.[0]?.message ?? ''),
    textColumn('Error', 'Why the health check failed.', ({ conditions }) => conditions?.[0]?.error ?? ''),
  ],
});
