import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textListMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { operationRules } from './operation-rules.ts';
import { releaseEnds, type StackReleaseStatus, stackReleaseStatus } from './stack-release-status.ts';

export interface ReleaseAuthor {
  readonly user: string;
  readonly groups?: readonly string[];
  readonly uid?: string;
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

export interface StackReleaseSpec {
  readonly stack: string;
  readonly sequence: number;
  readonly planSecrets: readonly string[];
  readonly planSha256: string;
  readonly replaces?: string;
  readonly timeoutSeconds?: number;
  readonly cancel?: boolean;
  readonly author?: ReleaseAuthor;
}

export interface StackRelease extends ApiObject {
  readonly spec: StackReleaseSpec;
  readonly status?: StackReleaseStatus;
}

/** The type of the Secrets that hold a plan, and the label that names their stack. */
export const releasePlanType = 'berth.dev/release-plan';
/** A plan that needs more Secrets is refused. */
export const planSecretsMax = 16;

export const releaseAuthor: Message<ReleaseAuthor> = message({
  name: 'berth.v1.ReleaseAuthor',
  description: 'The user with whose permissions a release is carried out.',
  fields: {
    user: required(text(1, 'The name of the user.')),
    groups: texts(2, 'The groups of the user.', atomicList),
    uid: text(3, 'The UID of the user.'),
    extra: textListMap(4, 'Further attributes from the authentication.'),
  },
});

const spec: Message<StackReleaseSpec> = message({
  name: 'berth.v1.StackReleaseSpec',
  description: 'The plan of a deploy or a rollback. Only cancel can be changed.',
  fields: {
    stack: required(text(1, 'The name of the stack.')),
    sequence: required(
      int32(2, 'One more than the highest of the stack when the planning began. The name is STACK.SEQUENCE.', {
        min: 1,
      }),
    ),
    planSecrets: required(texts(3, 'The Secrets that hold the plan. They are deleted at the end.', atomicList)),
    planSha256: required(text(4, 'The digest of the plan, which contains a random value.', { bytesMax: 64 })),
    replaces: text(5, 'The StackRelease that was active when the planning began.'),
    timeoutSeconds: int32(6, 'After this time, a rollout that has not ended is overdue.', { min: 0 }),
    cancel: flag(7, 'Ends the release, and stops its migrations.'),
    author: nested(8, 'The user who has created the object. The server sets it.', releaseAuthor),
  },
});

const releaseMessage: Message<StackRelease> = message({
  name: 'berth.v1.StackRelease',
  description: 'A deploy or a rollback of a Compose stack, which the leader carries out.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The plan.', spec)),
    status: nested(3, 'The progress. Only servers write it.', stackReleaseStatus),
  },
});

export function checkPlanSecrets(names: readonly string[], errors: FieldErrorList): void {
  if (names.length > planSecretsMax)
    errors.invalid('spec.planSecrets', names.length, `must have at most ${planSecretsMax} names`);
  for (const [index, name] of names.entries())
    errors.invalidIf(`spec.planSecrets[${index}]`, name, checkDnsSubdomain(name));
}

export function isReleaseFinished({ status }: Pick<StackRelease, 'status'>): boolean {
  return releaseEnds.some((phase) => phase === status?.phase);
}

/**
 * Of the releases of one stack, the one that describes its state. An outdated release has changed nothing,
 * and an import changes no service.
 */
export function currentRelease<T extends StackRelease>(releases: readonly T[]): T | undefined {
  const all = releases
    .filter(({ status }) => status?.phase !== 'Outdated')
    .filter((each) => each.status?.importedClaim === undefined || !isReleaseFinished(each))
    .toSorted((one, other) => one.spec.sequence - other.spec.sequence);
  return all.at(-1);
}

export const stackRelease: Kind<StackRelease> = kind({
  ...operationRules,
  kind: 'StackRelease',
  plural: 'stackreleases',
  singular: 'stackrelease',
  namespaced: true,
  message: releaseMessage,
  specChanged: specDiffers,
  checkCreate({ metadata, spec: { planSecrets, sequence, stack } }, errors) {
    errors.invalidIf('spec.stack', stack, checkDnsLabel(stack));
    if (metadata.name !== `${stack}.${sequence}`)
      errors.invalid('metadata.name', metadata.name, `must be ${stack}.${sequence}`);
    checkPlanSecrets(planSecrets, errors);
  },
  checkUpdate(object, old, errors) {
    const cancelled = (each: StackRelease): StackRelease => ({ ...each, spec: { ...each.spec, cancel: true } });
    if (specDiffers(cancelled(object), cancelled(old)) || (old.spec.cancel && !object.spec.cancel))
      errors.forbidden('spec', 'cannot be changed, except to set cancel');
  },
  columns: [
    nameColumn,
    textColumn('Release', 'Its number in the history of the stack.', ({ status }) => String(status?.release ?? '')),
    textColumn('Author', 'Who has started it.', (each) => each.spec.author?.user ?? ''),
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'What it waits for, or why it has failed.', ({ status }) => status?.message ?? ''),
    ageColumn,
  ],
});
