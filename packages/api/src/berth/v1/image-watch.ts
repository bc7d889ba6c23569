import { parseCronSchedule } from '../../batch/cron-schedule.ts';
import { nextCronTime } from '../../batch/cron-time.ts';
import { isTimeZone } from '../../batch/v1/cron-job-rules.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { choice, flag, int32, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { formatAge } from '../../text/age.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import { type ReleaseAuthor, releaseAuthor } from './stack-release.ts';

export interface UpdateWindow {
  /** As `HH:MM`. */
  readonly start: string;
  readonly end: string;
  readonly timeZone?: string;
}

export interface ImageWatchSpec {
  readonly services?: readonly string[];
  readonly window?: UpdateWindow;
  readonly suspend?: boolean;
  readonly checkId?: string;
  readonly author?: ReleaseAuthor;
  readonly acceptedLosses?: readonly string[];
}

const updateStates = ['Found', 'Rehearsing', 'Passed', 'Failed', 'Inconclusive', 'Deploying'] as const;

/** A tag that names another image in its registry than the one that is deployed. */
export interface ImageUpdate {
  readonly image: string;
  readonly digest: string;
  readonly state: (typeof updateStates)[number];
  readonly since: string;
  readonly message?: string;
  readonly release?: number;
  readonly operation?: string;
  readonly templates?: string;
  readonly separate?: boolean;
}

export interface ImageContents {
  readonly reference: string;
  readonly ids: readonly string[];
}

export interface ImageWatchStatus {
  readonly checkedAt?: string;
  readonly checkId?: string;
  readonly images?: readonly string[];
  readonly error?: string;
  readonly failures?: number;
  readonly updates?: readonly ImageUpdate[];
  readonly rejected?: readonly string[];
  readonly deployed?: readonly string[];
  readonly contents?: readonly ImageContents[];
}

/** It has the name of its stack. */
export interface ImageWatch extends ApiObject {
  readonly spec: ImageWatchSpec;
  readonly status?: ImageWatchStatus;
}

const window: Message<UpdateWindow> = message({
  name: 'berth.v1.UpdateWindow',
  description: 'The time of each day in which a deploy may begin.',
  fields: {
    start: required(text(1, 'Its start, as HH:MM.')),
    end: required(text(2, 'Its end, which may be on the next day.')),
    timeZone: text(3, 'The default is UTC.'),
  },
});

const spec: Message<ImageWatchSpec> = message({
  name: 'berth.v1.ImageWatchSpec',
  description: 'Which images are watched, and what follows a passed rehearsal.',
  fields: {
    services: texts(1, 'The services whose images are watched. The default is all.', atomicList),
    window: nested(2, 'Deploys a passed update in this window. Without it, nothing is deployed.', window),
    suspend: flag(3, 'Checks only for a new checkId, and deploys nothing. Rejected digests stay rejected.'),
    checkId: text(4, 'With another value, the check is due at once, and failed updates are rehearsed again.'),
    author: nested(5, 'The user who has last written the spec. The server sets it.', releaseAuthor),
    acceptedLosses: texts(6, 'The data that an update may delete or overwrite in its rehearsal.', atomicList),
  },
});

const update: Message<ImageUpdate> = message({
  name: 'berth.v1.ImageUpdate',
  description: 'A tag that has moved.',
  fields: {
    image: required(text(1, 'The image, as the Compose file names it.')),
    digest: required(text(2, 'The digest that its tag has in the registry.')),
    state: required(choice(3, 'Its next step, or its verdict.', { values: updateStates })),
    since: required(time(4, 'When it has reached that state.')),
    message: text(5, 'Why it has not passed.'),
    release: int32(6, 'The release that served during its rehearsal.'),
    operation: text(7, 'The StackCopy that rehearses it, or the StackRelease that deploys it.'),
    templates: text(8, 'The hash of the pod templates with which it has passed.'),
    separate: flag(9, 'It has failed together with other new images, so it is tried without them.'),
  },
});

const contents: Message<ImageContents> = message({
  name: 'berth.v1.ImageContents',
  description: 'What a digest gives the nodes. The digest of an index also changes with the images of other platforms.',
  fields: {
    reference: required(text(1, 'As TAG@DIGEST.')),
    ids: required(texts(2, 'The hash of the image for each architecture on which it runs.', atomicList)),
  },
});

const status: Message<ImageWatchStatus> = message({
  name: 'berth.v1.ImageWatchStatus',
  description: 'The last check, and the updates that it has found.',
  fields: {
    checkedAt: time(1, 'When the registries were last asked.'),
    checkId: text(2, 'The value of spec.checkId at that time.'),
    images: texts(3, 'The images whose tags that check has resolved.', atomicList),
    error: text(4, 'Why that check has failed for some images.'),
    failures: int32(5, 'How many checks in a row have failed.'),
    updates: list(6, 'The updates that are not deployed.', update, atomicList),
    rejected: texts(7, 'The latest images that no deploy may start, as TAG@DIGEST.', atomicList),
    deployed: texts(8, 'The latest updates that were deployed, so that a rollback is not undone.', atomicList),
    contents: list(9, 'The images of the latest digests.', contents, atomicList),
  },
});

const watchMessage: Message<ImageWatch> = message({
  name: 'berth.v1.ImageWatch',
  description: 'Rehearses the new images of the tags that the Compose stack with this name pulls.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The settings.', spec)),
    status: nested(3, 'The findings. Only servers write them.', status),
  },
});

function checkWatch({ spec: { window: own } }: ImageWatch, errors: FieldErrorList): void {
  if (own === undefined) return;
  for (const field of ['start', 'end'] as const)
    if (!/^(?:[01]\d|2[0-3]):[0-5]\d$/.test(own[field]))
      errors.invalid(`spec.window.${field}`, own[field], 'must be a time of day such as 03:00');
  if (own.start === own.end) errors.invalid('spec.window.end', own.end, 'must differ from the start');
  if (own.timeZone !== undefined && !isTimeZone(own.timeZone))
    errors.invalid('spec.window.timeZone', own.timeZone, 'must be a time zone such as Europe/Berlin');
}

/** When the window opens next. That is `nowMs` while it is open. */
export function windowStartMs({ end, start, timeZone = 'UTC' }: UpdateWindow, nowMs: number): number {
  const [startMs = Infinity, endMs = Infinity] = [start, end].map((each) => {
    const schedule = parseCronSchedule(`${Number(each.slice(3))} ${Number(each.slice(0, 2))} * * *`);
    return typeof schedule === 'string' ? undefined : nextCronTime(schedule, timeZone, nowMs);
  });
  return endMs < startMs ? nowMs : startMs;
}

export const imageWatch: Kind<ImageWatch> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'ImageWatch',
  plural: 'imagewatches',
  singular: 'imagewatch',
  namespaced: true,
  message: watchMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  jsonOnly: true,
  nameError: checkDnsLabel,
  prepareForCreate: (object) => {
    object.status = {};
  },
  specChanged: specDiffers,
  checkCreate: checkWatch,
  checkUpdate: (object, _old, errors) => checkWatch(object, errors),
  columns: [
    nameColumn,
    textColumn('Checked', 'Time since the last check.', (each, nowMs) =>
      each.status?.checkedAt === undefined ? '<none>' : formatAge(each.status.checkedAt, nowMs),
    ),
    textColumn('Updates', 'The tags that have moved.', (each) =>
      (each.status?.updates ?? []).map(({ image, state }) => `${image}=${state}`).join(','),
    ),
    ageColumn,
  ],
});
