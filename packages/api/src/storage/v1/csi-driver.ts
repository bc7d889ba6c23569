import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int64, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface TokenRequest {
  readonly audience: string;
  readonly expirationSeconds?: number;
}

const tokenRequest: Message<TokenRequest> = message({
  name: 'storage.v1.TokenRequest',
  description: "A token that the driver wants of the pods' accounts.",
  fields: {
    audience: filled(text(1, 'Whom the token is for.', { mayBeEmpty: true })),
    expirationSeconds: int64(2, 'How long it is good.', { keepZero: true, min: 600, max: 2 ** 32 }),
  },
});

export interface CSIDriverSpec {
  readonly attachRequired?: boolean;
  readonly podInfoOnMount?: boolean;
  readonly volumeLifecycleModes?: readonly string[];
  readonly storageCapacity?: boolean;
  readonly fsGroupPolicy?: string;
  readonly tokenRequests?: readonly TokenRequest[];
  readonly requiresRepublish?: boolean;
  readonly seLinuxMount?: boolean;
  readonly nodeAllocatableUpdatePeriodSeconds?: Int64;
}

const csiDriverSpec: Message<CSIDriverSpec> = message({
  name: 'storage.v1.CSIDriverSpec',
  description: 'What a storage driver can do and wants.',
  fields: {
    attachRequired: flag(1, 'Whether volumes must be attached to a node first.', {
      keepZero: true,
      default: true,
      immutable: true,
    }),
    podInfoOnMount: flag(2, 'Whether it is told of the pod when it mounts.', { keepZero: true, default: false }),
    volumeLifecycleModes: texts(3, 'Whether it serves lasting volumes, such as live with a pod, or both.', {
      listType: 'set',
      mayRepeat: true,
      each: { values: ['Ephemeral', 'Persistent'] },
      default: ['Persistent'],
      immutable: true,
    }),
    storageCapacity: flag(4, 'Whether the scheduler asks how much room is left.', { keepZero: true, default: false }),
    fsGroupPolicy: text(5, "When the group of a volume's files is changed.", {
      keepZero: true,
      default: 'ReadWriteOnceWithFSType',
      values: ['File', 'None', 'ReadWriteOnceWithFSType'],
    }),
    tokenRequests: list(6, "Tokens that it wants of the pods' accounts.", tokenRequest, {
      ...atomicList,
      unique: 'audience',
    }),
    requiresRepublish: flag(7, 'Whether mounts are renewed now and then.', { keepZero: true, default: false }),
    seLinuxMount: flag(8, 'Whether volumes can be mounted with an SELinux label.', { keepZero: true, default: false }),
    nodeAllocatableUpdatePeriodSeconds: int64(9, 'How often the number of volumes for a node is asked anew.', {
      keepZero: true,
      min: 10,
    }),
  },
});

export interface CSIDriver extends ApiObject {
  readonly spec: CSIDriverSpec;
}

const csiDriverMessage: Message<CSIDriver> = message({
  name: 'storage.v1.CSIDriver',
  description: 'A storage driver.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What it can do and wants.', csiDriverSpec, { default: {} })),
  },
});

export const csiDriver: Kind<CSIDriver> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'CSIDriver',
  plural: 'csidrivers',
  singular: 'csidriver',
  shortNames: [],
  categories: [],
  namespaced: false,
  message: csiDriverMessage,
  verbs: allVerbs,
  subresources: [],
  deletionShowsObject: true,
  nameFault: checkDnsSubdomain,
  specChanged: specDiffers,
  prepareForCreate: ({ metadata }) => {
    // Kubernetes begins to count with the first change.
    delete metadata.generation;
  },
  columns: [
    nameColumn,
    textColumn('AttachRequired', 'Whether volumes are attached first.', ({ spec }) =>
      String(spec?.attachRequired !== false),
    ),
    textColumn('PodInfoOnMount', 'Whether it is told of the pod.', ({ spec }) => String(spec?.podInfoOnMount === true)),
    textColumn('StorageCapacity', 'Whether it tells how much room is left.', ({ spec }) =>
      String(spec?.storageCapacity === true),
    ),
    textColumn('TokenRequests', 'Tokens that it wants.', ({ spec }) =>
      orNone((spec?.tokenRequests ?? []).map(({ audience }) => audience).join(',')),
    ),
    textColumn('RequiresRepublish', 'Whether mounts are renewed.', ({ spec }) =>
      String(spec?.requiresRepublish === true),
    ),
    textColumn('Modes', 'What volumes it serves.', ({ spec }) => (spec?.volumeLifecycleModes ?? []).join(',')),
    ageColumn,
  ],
  selectableFields: {},
});
