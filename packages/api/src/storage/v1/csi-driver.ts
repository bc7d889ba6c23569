import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int64, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface TokenRequest {
  readonly audience: string;
  readonly expirationSeconds?: number;
}

const tokenRequest: Message<TokenRequest> = message({
  name: 'storage.v1.TokenRequest',
  description: 'A service account token that the driver needs for each pod.',
  fields: {
    audience: filled(text(1, 'The audience of the token.', { mayBeEmpty: true })),
    expirationSeconds: int64(2, 'The lifetime of the token, in seconds.', { keepZero: true, min: 600, max: 2 ** 32 }),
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
  readonly serviceAccountTokenInSecrets?: boolean;
  readonly preventPodSchedulingIfMissing?: boolean;
}

const csiDriverSpec: Message<CSIDriverSpec> = message({
  name: 'storage.v1.CSIDriverSpec',
  description: 'The capabilities and requirements of a CSI driver.',
  fields: {
    attachRequired: flag(1, 'Whether volumes must be attached to a node first.', {
      keepZero: true,
      default: true,
      immutable: true,
    }),
    podInfoOnMount: flag(2, 'Whether pod information is passed to the driver on mount.', {
      keepZero: true,
      default: false,
    }),
    volumeLifecycleModes: texts(
      3,
      'Whether the driver supports persistent volumes, ephemeral inline volumes or both.',
      {
        listType: 'set',
        mayRepeat: true,
        each: { values: ['Ephemeral', 'Persistent'] },
        default: ['Persistent'],
        immutable: true,
      },
    ),
    storageCapacity: flag(4, "Whether the scheduler considers the driver's storage capacity.", {
      keepZero: true,
      default: false,
    }),
    fsGroupPolicy: text(5, "Whether the ownership of a volume is changed to the pod's fsGroup.", {
      keepZero: true,
      default: 'ReadWriteOnceWithFSType',
      values: ['File', 'None', 'ReadWriteOnceWithFSType'],
    }),
    tokenRequests: list(6, 'The service account tokens to pass to the driver.', tokenRequest, {
      ...atomicList,
      unique: 'audience',
    }),
    requiresRepublish: flag(7, 'Whether volumes are republished periodically.', { keepZero: true, default: false }),
    seLinuxMount: flag(8, 'Whether volumes can be mounted with an SELinux label.', { keepZero: true, default: false }),
    nodeAllocatableUpdatePeriodSeconds: int64(9, "The interval at which a node's volume limit is refreshed.", {
      keepZero: true,
      min: 10,
      noEffect: 'has no effect: the volume limit is read when the driver registers',
    }),
    serviceAccountTokenInSecrets: flag(10, 'Whether tokens are passed as secrets, not in the volume context.', {
      keepZero: true,
    }),
    preventPodSchedulingIfMissing: flag(11, "Whether pods with the driver's claims need a node that has the driver.", {
      keepZero: true,
    }),
  },
  check({ serviceAccountTokenInSecrets: inSecrets, tokenRequests }, errors) {
    if (inSecrets !== undefined && tokenRequests === undefined)
      errors.invalid('serviceAccountTokenInSecrets', inSecrets, 'may only be set together with tokenRequests');
  },
});

export interface CSIDriver extends ApiObject {
  readonly spec: CSIDriverSpec;
}

const csiDriverMessage: Message<CSIDriver> = message({
  name: 'storage.v1.CSIDriver',
  description: 'Describes a CSI driver that is installed in the cluster.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The capabilities and requirements of the driver.', csiDriverSpec, { default: {} })),
  },
});

export const csiDriver: Kind<CSIDriver> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'CSIDriver',
  plural: 'csidrivers',
  singular: 'csidriver',
  namespaced: false,
  message: csiDriverMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  prepareForCreate: ({ metadata }) => {
    // In Kubernetes, the generation is unset until the first change.
    delete metadata.generation;
  },
  columns: [
    nameColumn,
    textColumn('AttachRequired', 'Whether volumes are attached first.', ({ spec }) =>
      String(spec?.attachRequired !== false),
    ),
    textColumn('PodInfoOnMount', 'Whether the driver gets pod information.', ({ spec }) =>
      String(spec?.podInfoOnMount === true),
    ),
    textColumn('StorageCapacity', 'Whether the driver reports its capacity.', ({ spec }) =>
      String(spec?.storageCapacity === true),
    ),
    textColumn('TokenRequests', 'The audiences of the requested tokens.', ({ spec }) =>
      orNone((spec?.tokenRequests ?? []).map(({ audience }) => audience).join(',')),
    ),
    textColumn('RequiresRepublish', 'Whether volumes are republished.', ({ spec }) =>
      String(spec?.requiresRepublish === true),
    ),
    textColumn('Modes', 'The supported volume lifecycle modes.', ({ spec }) =>
      (spec?.volumeLifecycleModes ?? []).join(','),
    ),
    ageColumn,
  ],
});
