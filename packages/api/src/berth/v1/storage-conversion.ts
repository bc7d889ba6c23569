import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { choice, flag, int64, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { operationRules } from './operation-rules.ts';

const actions = ['UseLoopFile', 'UseDisk', 'Return', 'RemoveOldData'] as const;
const phases = [
  'Planning',
  'Planned',
  'Copying',
  'Switching',
  'Starting',
  'RemovingOldData',
  'Completed',
  'Failed',
] as const;

export type ConversionAction = (typeof actions)[number];
export type ConversionPhase = (typeof phases)[number];

export interface StorageConversionSpec {
  readonly action: ConversionAction;
  readonly disk?: string;
  readonly confirmed?: boolean;
}

/** What the node has measured before it changes anything. */
export interface ConversionPlan {
  readonly source: string;
  readonly target: string;
  readonly dataBytes: number;
  readonly files: number;
  readonly neededBytes: number;
  readonly freeBytes: number;
  readonly downtimeSeconds: number;
  readonly oldDataID?: string;
}

export interface ConversionReport {
  readonly phase: ConversionPhase;
  readonly state: 'Running' | 'Done' | 'Failed';
  readonly message?: string;
}

export interface StorageConversionStatus {
  readonly phase?: ConversionPhase;
  readonly phaseStartedAt?: string;
  readonly message?: string;
  readonly conditions?: readonly Condition[];
  readonly plan?: ConversionPlan;
  readonly report?: ConversionReport;
  readonly services?: readonly string[];
  readonly switchedAt?: string;
}

export interface StorageConversion extends ApiObject {
  readonly spec: StorageConversionSpec;
  readonly status?: StorageConversionStatus;
}

const spec: Message<StorageConversionSpec> = message({
  name: 'berth.v1.StorageConversionSpec',
  description: "Where the node's volumes go. Only `confirmed` can be changed.",
  fields: {
    action: required(
      choice(1, 'Return and RemoveOldData apply to the old data that an earlier conversion has kept.', {
        values: actions,
      }),
    ),
    disk: text(2, 'For UseDisk: an empty block device, such as /dev/sdb. It is formatted.', { bytesMax: 255 }),
    confirmed: flag(3, 'Without it, the node only makes the plan, which expires after ten minutes.'),
  },
  check({ action, disk }, errors) {
    if (action !== 'UseDisk') {
      if (disk !== undefined) errors.forbidden('disk', 'may be set only with the action UseDisk');
    } else if (disk === undefined) errors.required('disk');
    else errors.invalidIf('disk', disk, devicePathError(disk));
  },
});

const plan: Message<ConversionPlan> = message({
  name: 'berth.v1.ConversionPlan',
  description: 'The space and the downtime that a conversion needs.',
  fields: {
    source: required(text(1, 'Where the volumes are.')),
    target: required(text(2, 'Where they go. For RemoveOldData, where the old data is.')),
    dataBytes: required(int64<number>(3, 'The size of the volumes, snapshots and standby copies.', { min: 0 })),
    files: required(int64<number>(4, 'The number of their files and directories.', { min: 0 })),
    neededBytes: required(int64<number>(5, 'The space that the copy takes.', { min: 0 })),
    freeBytes: required(int64<number>(6, 'The free space of the disk that gets the copy.', { min: 0 })),
    downtimeSeconds: required(
      int64<number>(7, 'An estimate, without the time in which the pods stop and start.', { min: 0 }),
    ),
    oldDataID: text(8, 'The UID of the earlier conversion whose old data the action applies to.'),
  },
});

const report: Message<ConversionReport> = message({
  name: 'berth.v1.ConversionReport',
  description: "The state of the node's last task.",
  fields: {
    phase: required(choice(1, 'The phase that the task belongs to.', { values: phases })),
    state: required(choice(2, 'Whether the task has ended.', { values: ['Running', 'Done', 'Failed'] })),
    message: text(3, 'Its progress, result or error.'),
  },
});

const status: Message<StorageConversionStatus> = message({
  name: 'berth.v1.StorageConversionStatus',
  description: 'The progress of a conversion.',
  fields: {
    phase: choice(1, 'Pods stop only in Switching. Completed and Failed are final.', { values: phases }),
    phaseStartedAt: time(2, 'When the phase began.'),
    message: text(3, 'What the conversion does or waits for, or why it has failed.'),
    conditions: list(
      4,
      'Switched: the volumes are on the new file system. ServicesHealthy: the old data is no longer needed.',
      condition,
      atomicList,
    ),
    plan: nested(5, 'What the node has measured.', plan),
    report: nested(6, "The state of the node's last task.", report),
    services: texts(7, 'The workloads that were healthy before the switch, and are not healthy again yet.', atomicList),
    switchedAt: time(8, "When the node switched, by the node's clock."),
  },
});

function devicePathError(path: string): string | undefined {
  return /^\/dev(?:\/[\w:+@=-][\w.:+@=-]*)+$/.test(path) ? undefined : 'must be a path below /dev, such as /dev/sdb';
}

export function isConversionFinished({ status }: { readonly status?: StorageConversionStatus | undefined }): boolean {
  return status?.phase === 'Completed' || status?.phase === 'Failed';
}

export const storageConversion: Kind<StorageConversion> = kind({
  ...operationRules,
  kind: 'StorageConversion',
  plural: 'storageconversions',
  singular: 'storageconversion',
  namespaced: false,
  message: message<StorageConversion>({
    name: 'berth.v1.StorageConversion',
    description:
      'Moves the volumes of the node with the same name to another file system. Deleting it before the switch cancels it.',
    fields: {
      ...apiObjectFields,
      spec: required(nested(2, "Where the node's volumes go.", spec)),
      status: nested(3, 'The progress.', status),
    },
  }),
  specChanged: specDiffers,
  checkUpdate(object, old, errors) {
    for (const field of ['action', 'disk'] as const)
      if (object.spec[field] !== old.spec[field])
        errors.forbidden(`spec.${field}`, 'cannot be changed: delete the StorageConversion, and create it again');
    if (old.spec.confirmed === true && object.spec.confirmed !== true)
      errors.forbidden('spec.confirmed', 'cannot be withdrawn: delete the StorageConversion to cancel it');
  },
  columns: [
    nameColumn,
    textColumn('Action', 'Where the volumes go.', ({ spec }) => spec.action),
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Planning'),
    textColumn('Message', 'What it does, or why it has failed.', ({ status }) => status?.message ?? ''),
    ageColumn,
  ],
});
