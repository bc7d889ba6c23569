import { podTemplateHash } from '../../apps/pod-template-hash.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { choice, flag, int32, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { parseTime } from '../../text/time.ts';
import { operationRules } from './operation-rules.ts';
import { copyVerdicts, type StackCopyStatus, stackCopyStatus } from './stack-copy-status.ts';
import { checkPlanSecrets, type ReleaseAuthor, releaseAuthor } from './stack-release.ts';

const purposes = ['Rehearsal', 'Proof', 'Inspection', 'Preview', 'Refill'] as const;
export type CopyPurpose = (typeof purposes)[number];

/** At most one of `backup`, `beforeRelease` and `setAside` is set. `at` stands alone, or continues `backup`. */
export interface PastData {
  readonly backup?: string;
  readonly target?: string;
  readonly beforeRelease?: number;
  readonly setAside?: boolean;
  readonly at?: string;
}

export interface PreviewSpec {
  readonly host: string;
  readonly lifetimeSeconds: number;
  readonly dataId: string;
  readonly realData?: boolean;
}

export interface StackCopySpec {
  readonly stack: string;
  readonly purpose?: CopyPurpose;
  readonly planSecrets?: readonly string[];
  readonly planSha256?: string;
  readonly timeoutSeconds?: number;
  readonly acceptedLosses?: readonly string[];
  readonly acceptedLocks?: readonly string[];
  readonly keep?: boolean;
  readonly author?: ReleaseAuthor;
  readonly data?: PastData;
  readonly preview?: PreviewSpec;
  readonly refill?: { readonly namespace: string; readonly stack: string };
}

export interface StackCopy extends ApiObject {
  readonly spec: StackCopySpec;
  readonly status?: StackCopyStatus;
}

/** On a claim of a copy: the claim or host directory of its source whose files it gets. */
export const snapshotPartAnnotation = 'berth.dev/snapshot-part';
/** The `kind` in the `dataSourceRef` of a copy's claim that gets the last directory which a claim of its source has left. */
export const setAsideKind = 'SetAsideData';
/** A further preview of the same stack is refused. */
const previewsPerStackMax = 5;

const dayMs = 86_400_000;
/** A preview whose first build has not ended after this time is deleted, because its client is gone. */
const previewBuildMs = 2 * 3_600_000;
/** A copy that has not passed, and is not kept, stays this long, so that its client can read the logs. */
const logReadingMs = 15_000;

const pastData: Message<PastData> = message({
  name: 'berth.v1.PastData',
  description: 'Earlier data of a stack.',
  fields: {
    backup: text(1, 'The name of a backup.'),
    target: text(2, 'The target of that backup. The default is default.'),
    beforeRelease: int32(3, 'The release before which the snapshots were taken.', { min: 1 }),
    setAside: flag(4, 'The data that the last rollback, restore, import or failover has set aside.'),
    at: text(5, 'A time in RFC 3339, which may have a fraction. With backup, the archived log leads from there to it.'),
  },
});

const preview: Message<PreviewSpec> = message({
  name: 'berth.v1.PreviewSpec',
  description: 'How a preview is served.',
  fields: {
    host: required(text(1, 'The name for the first host of the stack. Further hosts get a suffix in its first label.')),
    lifetimeSeconds: required(int32(2, 'How long it stays after its last plan.', { min: 1, max: 30 * 86_400 })),
    dataId: required(text(3, 'With another value, the next plan gets fresh data.', { bytesMax: 64 })),
    realData: flag(4, 'Serves the data of the stack although no service prepares it.'),
  },
});

const refill: Message<NonNullable<StackCopySpec['refill']>> = message({
  name: 'berth.v1.RefilledStack',
  description: 'A stack whose data is replaced.',
  fields: { namespace: required(text(1, 'Its namespace.')), stack: required(text(2, 'Its name.')) },
});

const spec: Message<StackCopySpec> = message({
  name: 'berth.v1.StackCopySpec',
  description: 'What is copied, and why. Only that of a preview can be changed.',
  fields: {
    stack: required(text(1, 'The name of the stack.')),
    purpose: choice(8, 'What the leader does with the copy. The default is Rehearsal.', { values: purposes }),
    planSecrets: texts(
      2,
      'The Secrets with the plan of a rehearsal or preview. They are deleted at the end.',
      atomicList,
    ),
    planSha256: text(3, 'The digest of the plan, which contains a random value.', { bytesMax: 64 }),
    timeoutSeconds: int32(4, 'How long each start of the services may take. The default is 600.', { min: 0 }),
    acceptedLosses: texts(5, 'The columns, tables, databases, directories and volumes that may lose data.', atomicList),
    acceptedLocks: texts(12, 'The tables that a release may lock for more than ten seconds.', atomicList),
    keep: flag(6, 'Keeps the services and the data for a day unless the copy passes.'),
    author: nested(7, 'The user who has last written the spec. The server sets it.', releaseAuthor),
    data: nested(9, 'The data of a proof or an inspection. Other copies get the present data.', pastData),
    preview: nested(10, 'The settings of a preview.', preview),
    refill: nested(11, 'The stack that gets the prepared data.', refill),
  },
});

const copyMessage: Message<StackCopy> = message({
  name: 'berth.v1.StackCopy',
  description:
    'A copy of a Compose stack and its data in a sealed namespace: for a rehearsal, the proof of a backup, a look at earlier data, a preview, or the refill of another stack.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What is copied.', spec)),
    status: nested(3, 'The progress and the verdict. Only servers write it.', stackCopyStatus),
  },
});

/** A preview with a new plan has none, although its status still has that of the earlier plan. */
export function hasVerdict({ spec, status }: Partial<Pick<StackCopy, 'spec' | 'status'>>): boolean {
  const isCurrent = spec?.preview === undefined || status?.preview?.plan === spec.planSha256;
  return isCurrent && copyVerdicts.some((phase) => phase === status?.phase);
}

/** A preview is created before its images are built, so that its removal can overtake the build. */
export function awaitsPlan({ spec }: Pick<StackCopy, 'spec'>): boolean {
  return spec.preview !== undefined && spec.planSha256 === undefined;
}

/** Why a stack whose previews have these object names gets no further one. */
export function tooManyPreviews(stack: string, names: readonly string[]): string | undefined {
  if (names.length < previewsPerStackMax) return undefined;
  const shown = names.map((name) => name.replace(`${stack}.`, '')).join(', ');
  return `${stack} already has ${names.length} previews (${shown}), and the limit is ${previewsPerStackMax}. Remove one with "berth stack preview ${stack} NAME --rm"`;
}

/** The name of the claim or snapshot in which a copy has a claim or a host directory. */
export function copiedPartName(part: string): string {
  return part.startsWith('/') ? `directory-${podTemplateHash(part)}` : part;
}

export const copyNamespacePrefix = 'copy-';

/** The name of the namespace that the copy owns. */
export function copyNamespace({ metadata: { uid = '' } }: Pick<StackCopy, 'metadata'>): string {
  return `${copyNamespacePrefix}${uid.replaceAll('-', '').slice(0, 12)}`;
}

export function isOwnedByCopy({ metadata }: Pick<ApiObject, 'metadata'>): boolean {
  return metadata.ownerReferences?.some((owner) => owner.kind === 'StackCopy') === true;
}

/** When the object is deleted. The verdict of a proof stays until later ones replace it. */
export function copyExpiryMs(copy: StackCopy): number {
  const { metadata, spec, status } = copy;
  const startMs = parseTime(status?.preview?.startedAt ?? metadata.creationTimestamp ?? '') ?? 0;
  if (spec.preview !== undefined)
    return startMs + (awaitsPlan(copy) ? previewBuildMs : spec.preview.lifetimeSeconds * 1_000);
  return spec.purpose === 'Proof' && hasVerdict(copy) ? Infinity : startMs + dayMs;
}

/** Whether the copy is made to be used after its verdict. */
export function isLastingCopy({ spec }: Pick<StackCopy, 'spec'>): boolean {
  return spec.purpose === 'Preview' || spec.purpose === 'Inspection';
}

/** When its namespace is deleted, with its services and data. */
export function copyDataExpiryMs(copy: StackCopy): number {
  if (!hasVerdict(copy) || isLastingCopy(copy)) return copyExpiryMs(copy);
  const finishedMs = parseTime(copy.status?.finishedAt ?? '') ?? 0;
  if (copy.status?.phase === 'Passed') return 0;
  return Math.min(finishedMs + (copy.spec.keep ? dayMs : logReadingMs), copyExpiryMs(copy));
}

/** Of the copies of one stack, the passed proof of the newest backup. */
export function lastProof<T extends StackCopy>(copies: readonly T[]): T | undefined {
  const keyOf = ({ status }: T): string => `${status?.backup?.time} ${status?.finishedAt}`;
  return copies
    .filter(({ spec, status }) => spec.purpose === 'Proof' && spec.data?.at === undefined && status?.phase === 'Passed')
    .toSorted((one, other) => keyOf(one).localeCompare(keyOf(other)))
    .at(-1);
}

/** The proof that follows a passed one: it recovers from the backup before to a moment between the two. */
export function logProofOf({
  metadata,
  spec,
  status,
}: StackCopy): (StackCopySpec & { readonly name: string }) | undefined {
  const { earlier, between } = status?.backup ?? {};
  if (status?.phase !== 'Passed' || earlier === undefined || between === undefined) return undefined;
  return { ...spec, name: `${metadata.name}-log`, data: { ...spec.data, backup: earlier, at: between } };
}

const fieldsOf = {
  Rehearsal: ['planSecrets', 'planSha256'],
  Proof: ['data'],
  Inspection: ['data'],
  Preview: ['preview'],
  Refill: ['refill'],
} as const satisfies Readonly<Record<CopyPurpose, readonly (keyof StackCopySpec)[]>>;

function checkCopy({ metadata, spec: own }: StackCopy, errors: FieldErrorList): void {
  const { data, planSecrets, preview, purpose = 'Rehearsal', refill, stack } = own;
  errors.invalidIf('spec.stack', stack, checkDnsLabel(stack));
  const needed: readonly (keyof StackCopySpec)[] = fieldsOf[purpose] ?? [];
  for (const field of needed.filter((each) => own[each] === undefined)) errors.required(`spec.${field}`);
  const plan = preview === undefined ? fieldsOf.Rehearsal : [];
  for (const field of [...plan, 'data', 'preview', 'refill'] as const)
    if (own[field] !== undefined && !needed.includes(field))
      errors.forbidden(`spec.${field}`, `does not apply to the purpose ${purpose}`);
  if (planSecrets !== undefined) checkPlanSecrets(planSecrets, errors);
  if (purpose === 'Proof' && data?.backup === undefined) errors.required('spec.data.backup');
  else if (data && [data.backup ?? data.at, data.beforeRelease, data.setAside].filter(Boolean).length !== 1)
    errors.required('spec.data', 'exactly one of backup, at, beforeRelease and setAside');
  if (data?.at !== undefined && parseTime(data.at) === undefined)
    errors.invalid('spec.data.at', data.at, 'must be a time such as 2026-03-29T02:13:00Z');
  if (preview) errors.invalidIf('spec.preview.host', preview.host, checkDnsSubdomain(preview.host));
  if (refill === undefined) return;
  for (const field of ['namespace', 'stack'] as const)
    errors.invalidIf(`spec.refill.${field}`, refill[field], checkDnsLabel(refill[field]));
  if (refill.namespace === metadata.namespace)
    errors.invalid('spec.refill.namespace', refill.namespace, 'must be another namespace than that of the source');
}

export const stackCopy: Kind<StackCopy> = kind({
  ...operationRules,
  kind: 'StackCopy',
  plural: 'stackcopies',
  singular: 'stackcopy',
  namespaced: true,
  message: copyMessage,
  specChanged: specDiffers,
  checkCreate: checkCopy,
  checkUpdate(object, old, errors) {
    if (!specDiffers(object, old)) return;
    const isSamePreview = old.spec.preview && object.spec.preview && old.spec.stack === object.spec.stack;
    if (isSamePreview && object.spec.planSha256 !== undefined) checkCopy(object, errors);
    else errors.forbidden('spec', 'cannot be changed');
  },
  columns: [
    nameColumn,
    textColumn('Stack', 'The stack that it is a copy of.', (each) => each.spec.stack),
    textColumn('Purpose', 'Why it was made.', (each) => each.spec.purpose ?? 'Rehearsal'),
    textColumn('Author', 'Who has started it.', (each) => each.spec.author?.user ?? ''),
    textColumn('Phase', 'Its state or its verdict.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'Why it has not passed.', ({ status }) => status?.message ?? ''),
    ageColumn,
  ],
});
