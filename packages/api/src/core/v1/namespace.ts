import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { checkFinalizerDomains } from '../../meta/v1/object-meta-validation.ts';
import { filled } from '../../schema/field.ts';
import { list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsLabel } from '../../text/name-format.ts';

const namespaceCondition: Message<BasicCondition> = message({
  name: 'core.v1.NamespaceCondition',
  description: 'A condition of a Namespace, such as a reason why its deletion is blocked.',
  fields: {
    type: filled(text(1, 'The type of the condition.')),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: text(5, 'A machine-readable reason in CamelCase.'),
    message: text(6, 'A human-readable explanation.'),
  },
});

export interface NamespaceSpec {
  readonly finalizers?: readonly string[];
}

const namespaceSpec: Message<NamespaceSpec> = message({
  name: 'core.v1.NamespaceSpec',
  description: 'The finalizers of a Namespace.',
  fields: {
    finalizers: texts(1, 'Finalizers that must be removed before the namespace is deleted.', {
      ...atomicList,
      each: { format: qualifiedName },
    }),
  },
  check: ({ finalizers }, errors) => checkFinalizerDomains(finalizers, errors),
});

export interface NamespaceStatus {
  readonly phase?: string;
  readonly conditions?: readonly BasicCondition[];
}

const namespaceStatus: Message<NamespaceStatus> = message({
  name: 'core.v1.NamespaceStatus',
  description: 'The observed state of a Namespace.',
  fields: {
    phase: text(1, 'Active, or Terminating after deletion was requested.', {
      default: 'Active',
      values: ['Active', 'Terminating'],
    }),
    conditions: list(2, 'Conditions that explain why deletion is blocked.', namespaceCondition, mergedBy('type')),
  },
});

export interface Namespace extends ApiObject {
  readonly spec: NamespaceSpec;
  readonly status?: NamespaceStatus;
}

const namespaceMessage: Message<Namespace> = message({
  name: 'core.v1.Namespace',
  description: 'A scope for object names.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The finalizers of the namespace.', namespaceSpec)),
    status: nested(3, 'The observed state of the namespace.', namespaceStatus, { default: {} }),
  },
});

/** The server maintains this label so that namespace selectors can match by name. */
const nameLabel = 'kubernetes.io/metadata.name';

/** Removed once all objects in the namespace have been deleted. */
const namespaceFinalizer = 'kubernetes';

function setNameLabel({ metadata }: Draft<Namespace>): void {
  if (metadata.name !== undefined) metadata.labels = { ...metadata.labels, [nameLabel]: metadata.name };
}

function prepareNamespace(namespace: Draft<Namespace>): void {
  setNameLabel(namespace);
  namespace.status = { phase: 'Active' };
  const finalizers = namespace.spec.finalizers ?? [];
  if (!finalizers.includes(namespaceFinalizer)) namespace.spec.finalizers = [...finalizers, namespaceFinalizer];
}

function checkPhase({ metadata, status }: Namespace, _old: Namespace, errors: FieldErrorList): void {
  const isTerminating = status?.phase === 'Terminating';
  if (metadata.deletionTimestamp === undefined && isTerminating) {
    errors.invalid('status.phase', status.phase, "may only be 'Active' if `deletionTimestamp` is empty");
  }
  if (metadata.deletionTimestamp !== undefined && !isTerminating) {
    errors.invalid('status.phase', status?.phase, "may only be 'Terminating' if `deletionTimestamp` is not empty");
  }
}

export const namespace: Kind<Namespace> = kind({
  group: '',
  version: 'v1',
  kind: 'Namespace',
  plural: 'namespaces',
  singular: 'namespace',
  shortNames: ['ns'],
  namespaced: false,
  message: namespaceMessage,
  verbs: allVerbs.filter((verb) => verb !== 'deletecollection'),
  subresources: [statusSubresource, { name: 'finalize', verbs: ['update'] }],
  nameError: checkDnsLabel,
  prepareForCreate: prepareNamespace,
  prepareForUpdate: (object, old) => {
    setNameLabel(object);
    object.spec = { ...old.spec } as Draft<NamespaceSpec>;
  },
  checkStatusUpdate: checkPhase,
  // Deletion only marks a namespace as terminating, which blocks new objects. It is removed once it is empty.
  deletion: {
    mark: (object) => {
      object.status = { ...object.status, phase: 'Terminating' };
    },
    isHeld: ({ spec }) => (spec.finalizers?.length ?? 0) > 0,
  },
  columns: [
    nameColumn,
    textColumn('Status', 'The phase of the namespace.', ({ status }) => status?.phase ?? ''),
    ageColumn,
  ],
  selectableFields: { 'status.phase': ({ status }) => status?.phase },
});
