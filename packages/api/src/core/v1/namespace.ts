import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { checkFinalizerDomains } from '../../meta/v1/object-meta-validation.ts';
import { filled } from '../../schema/field.ts';
import { list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsLabel } from '../../text/name-format.ts';

export interface NamespaceCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const namespaceCondition: Message<NamespaceCondition> = message({
  name: 'core.v1.NamespaceCondition',
  description: 'What holds up a deletion.',
  fields: {
    type: filled(text(1, 'What is observed.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastTransitionTime: time(4, 'When status last changed.'),
    reason: text(5, 'Why, as one word.'),
    message: text(6, 'Why, in a sentence.'),
  },
});

export interface NamespaceSpec {
  readonly finalizers?: readonly string[];
}

const namespaceSpec: Message<NamespaceSpec> = message({
  name: 'core.v1.NamespaceSpec',
  description: 'What keeps a namespace from going.',
  fields: {
    finalizers: texts(1, 'Those who must do something before the namespace goes.', {
      ...atomicList,
      each: { format: qualifiedName },
    }),
  },
  check: ({ finalizers }, faults) => checkFinalizerDomains(finalizers, faults),
});

export interface NamespaceStatus {
  readonly phase?: string;
  readonly conditions?: readonly NamespaceCondition[];
}

const namespaceStatus: Message<NamespaceStatus> = message({
  name: 'core.v1.NamespaceStatus',
  description: 'Whether a namespace can be used.',
  fields: {
    phase: text(1, 'Terminating once its deletion was asked for.', {
      default: 'Active',
      values: ['Active', 'Terminating'],
    }),
    conditions: list(2, 'What holds up a deletion.', namespaceCondition, mergedBy('type')),
  },
});

export interface Namespace extends ApiObject {
  readonly spec: NamespaceSpec;
  readonly status?: NamespaceStatus;
}

const namespaceMessage: Message<Namespace> = message({
  name: 'core.v1.Namespace',
  description: 'A room for the names of objects.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'What keeps it from going.', namespaceSpec)),
    status: nested(3, 'Whether it can be used.', namespaceStatus, { default: {} }),
  },
});

/** By this label selectors of namespaces can name one. Kept by the server. */
const nameLabel = 'kubernetes.io/metadata.name';

/** Stands for the content of a namespace: taken away once all objects in it are gone. */
export const namespaceFinalizer = 'kubernetes';

function setNameLabel({ metadata }: Draft<Namespace>): void {
  if (metadata.name !== undefined) metadata.labels = { ...metadata.labels, [nameLabel]: metadata.name };
}

function prepareNamespace(namespace: Draft<Namespace>): void {
  setNameLabel(namespace);
  namespace.status = { phase: 'Active' };
  const finalizers = namespace.spec.finalizers ?? [];
  if (!finalizers.includes(namespaceFinalizer)) namespace.spec.finalizers = [...finalizers, namespaceFinalizer];
}

function checkPhase({ metadata, status }: Namespace, _old: Namespace, faults: FaultList): void {
  const isTerminating = status?.phase === 'Terminating';
  if (metadata.deletionTimestamp === undefined && isTerminating) {
    faults.invalid('status.phase', status.phase, "may only be 'Active' if `deletionTimestamp` is empty");
  }
  if (metadata.deletionTimestamp !== undefined && !isTerminating) {
    faults.invalid('status.phase', status?.phase, "may only be 'Terminating' if `deletionTimestamp` is not empty");
  }
}

export const namespace: Kind<Namespace> = kind({
  group: '',
  version: 'v1',
  kind: 'Namespace',
  plural: 'namespaces',
  singular: 'namespace',
  shortNames: ['ns'],
  categories: [],
  namespaced: false,
  message: namespaceMessage,
  verbs: allVerbs.filter((verb) => verb !== 'deletecollection'),
  subresources: [statusSubresource, { name: 'finalize', verbs: ['update'] }],
  nameFault: checkDnsLabel,
  prepareForCreate: prepareNamespace,
  prepareForUpdate: (object, old) => {
    setNameLabel(object);
    object.spec = { ...old.spec } as Draft<NamespaceSpec>;
  },
  checkStatusUpdate: checkPhase,
  // A namespace goes when it is empty: deleting it only marks it, and shuts it for new objects.
  ending: {
    mark: (object) => {
      object.status = { ...object.status, phase: 'Terminating' };
    },
    isHeld: ({ spec }) => (spec.finalizers?.length ?? 0) > 0,
  },
  columns: [
    nameColumn,
    textColumn('Status', 'Whether the namespace can be used.', ({ status }) => status?.phase ?? ''),
    ageColumn,
  ],
  selectableFields: { 'status.phase': ({ status }) => status?.phase },
});
