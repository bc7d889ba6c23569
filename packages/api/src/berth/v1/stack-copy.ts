import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { parseTime } from '../../text/time.ts';
import { rehearsalVerdicts, type StackCopyStatus, stackCopyStatus } from './stack-copy-status.ts';
import { checkPlanSecrets, type ReleaseAuthor, releaseAuthor } from './stack-release.ts';

export interface StackCopySpec {
  readonly stack: string;
  readonly planSecrets: readonly string[];
  readonly planSha256: string;
  readonly timeoutSeconds?: number;
  readonly acceptedLosses?: readonly string[];
  readonly keep?: boolean;
  readonly author?: ReleaseAuthor;
}

export interface StackCopy extends ApiObject {
  readonly spec: StackCopySpec;
  readonly status?: StackCopyStatus;
}

/** On a claim of a copy: the claim or host directory, in the snapshot of its data source, whose files it takes over. */
export const snapshotPartAnnotation = 'berth.dev/snapshot-part';

/** A copy is deleted this long after its creation, whatever its state. */
const copyLifetimeMs = 86_400_000;
/** A copy that has not passed, and is not kept, stays this long, so that its client can read the logs. */
const logReadingMs = 15_000;

const spec: Message<StackCopySpec> = message({
  name: 'berth.v1.StackCopySpec',
  description: 'The release to rehearse. It cannot be changed.',
  fields: {
    stack: required(text(1, 'The name of the stack.')),
    planSecrets: required(texts(2, 'The Secrets that hold the plan. They are deleted at the end.', atomicList)),
    planSha256: required(text(3, 'The digest of the plan, which contains a random value.', { bytesMax: 64 })),
    timeoutSeconds: int32(4, 'How long each start of the services may take. The default is 600.', { min: 0 }),
    acceptedLosses: texts(5, 'The tables that the release may empty or remove.', atomicList),
    keep: flag(6, 'Keeps the services and the data for a day unless the rehearsal passes.'),
    author: nested(7, 'The user who has created the object. The server sets it.', releaseAuthor),
  },
});

const copyMessage: Message<StackCopy> = message({
  name: 'berth.v1.StackCopy',
  description: 'A copy of a Compose stack and its data in a sealed namespace, on which the leader rehearses a release.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The release.', spec)),
    status: nested(3, 'The progress and the verdict. Only servers write it.', stackCopyStatus),
  },
});

export function hasVerdict({ status }: Pick<StackCopy, 'status'>): boolean {
  return rehearsalVerdicts.some((phase) => phase === status?.phase);
}

export const copyNamespacePrefix = 'copy-';

/** The name of the namespace that the copy owns. */
export function copyNamespace({ metadata: { uid = '' } }: Pick<StackCopy, 'metadata'>): string {
  return `${copyNamespacePrefix}${uid.replaceAll('-', '').slice(0, 12)}`;
}

export function isOwnedByCopy({ metadata }: Pick<ApiObject, 'metadata'>): boolean {
  return metadata.ownerReferences?.some((owner) => owner.kind === 'StackCopy') === true;
}

/** When the object is deleted. */
export function copyExpiryMs({ metadata }: Pick<StackCopy, 'metadata'>): number {
  return (parseTime(metadata.creationTimestamp ?? '') ?? 0) + copyLifetimeMs;
}

/** When its namespace is deleted, with its services and data. */
export function copyDataExpiryMs(copy: StackCopy): number {
  if (!hasVerdict(copy)) return copyExpiryMs(copy);
  const finishedMs = parseTime(copy.status?.finishedAt ?? '') ?? 0;
  if (copy.status?.phase === 'Passed') return 0;
  return copy.spec.keep ? copyExpiryMs(copy) : finishedMs + logReadingMs;
}

export const stackCopy: Kind<StackCopy> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'StackCopy',
  plural: 'stackcopies',
  singular: 'stackcopy',
  shortNames: [],
  categories: [],
  namespaced: true,
  message: copyMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  jsonOnly: true,
  nameError: checkDnsSubdomain,
  runsOnce: true,
  prepareForCreate: (object) => {
    object.status = {};
  },
  specChanged: specDiffers,
  checkCreate({ spec: { planSecrets, stack } }, errors) {
    errors.invalidIf('spec.stack', stack, checkDnsLabel(stack));
    checkPlanSecrets(planSecrets, errors);
  },
  checkUpdate(object, old, errors) {
    if (specDiffers(object, old)) errors.forbidden('spec', 'cannot be changed');
  },
  columns: [
    nameColumn,
    textColumn('Stack', 'The stack that it is a copy of.', (each) => each.spec.stack),
    textColumn('Author', 'Who has started it.', (each) => each.spec.author?.user ?? ''),
    textColumn('Phase', 'Its state or its verdict.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'Why it has not passed.', ({ status }) => status?.message ?? ''),
    ageColumn,
  ],
  selectableFields: {},
});
