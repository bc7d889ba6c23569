import { required } from '../../schema/field.ts';
import { choice, flag, list, nested, text, textListMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ServiceReport, serviceReport } from './stack-release-status.ts';

/** What happens to a copy in each phase before its verdict. */
export const copyActivities = {
  Preparing: 'checking that the stack can be copied',
  Clearing: 'removing the earlier data',
  Copying: 'copying the data',
  Counting: 'starting the databases and reading their tables',
  Starting: 'starting the services',
  StartingControl: 'starting the serving release on the copy',
  PreparingData: 'running the preparing services',
  Releasing: 'applying the new release to the copy',
  Checking: 'running the check services',
  RollingBack: 'starting the earlier code on the migrated data',
  Comparing: 'comparing the data with its earlier state',
  OpeningRoutes: 'opening the routes',
  Moving: 'taking the prepared data to the nodes of the other stack',
  Delivering: 'replacing the data of the other stack',
} as const;

export const copyVerdicts = ['Passed', 'Failed', 'Inconclusive'] as const;
const lineResults = ['passed', 'failed', 'warning', 'unchecked', 'note'] as const;
const rollbackResults = ['works', 'fails'] as const;

export type ActiveCopyPhase = keyof typeof copyActivities;
export type CopyVerdict = (typeof copyVerdicts)[number];

/** One finding about a copy. */
export interface ReportLine {
  /** A service, a release, or a word such as `data`. */
  readonly subject: string;
  readonly result: (typeof lineResults)[number];
  readonly text: string;
}

export interface PreviewStatus {
  /** The `planSha256` that the other fields of the status describe, and when the work on it began. */
  readonly plan: string;
  readonly startedAt: string;
  /** The `dataId` for which the data was copied. */
  readonly dataId?: string;
  readonly isPrepared?: boolean;
  readonly urls?: readonly string[];
  /** By service, as `HOST:PORT`. */
  readonly allowed?: Readonly<Record<string, readonly string[]>>;
}

export interface CopiedBackup {
  readonly time: string;
  readonly earlier?: string;
  readonly between?: string;
}

export interface StackCopyStatus {
  readonly phase?: ActiveCopyPhase | CopyVerdict;
  readonly message?: string;
  readonly services?: readonly ServiceReport[];
  readonly report?: readonly ReportLine[];
  readonly rollback?: (typeof rollbackResults)[number];
  readonly control?: { readonly observations: string };
  readonly finishedAt?: string;
  readonly backup?: CopiedBackup;
  readonly preview?: PreviewStatus;
  readonly release?: string;
  readonly templates?: string;
}

const preview: Message<PreviewStatus> = message({
  name: 'berth.v1.PreviewStatus',
  description: 'What a preview has so far.',
  fields: {
    plan: required(text(1, 'The digest of the plan that the status describes.')),
    startedAt: required(time(2, 'When the work on that plan began.')),
    dataId: text(3, 'The value of spec.preview.dataId for which the data was copied.'),
    isPrepared: flag(4, 'The preparing services have succeeded on this data. Until then, nothing is open.'),
    urls: texts(5, 'Its open routes.', atomicList),
    allowed: textListMap(6, 'By service, the destinations outside the copy that it can reach.'),
  },
});

const backup: Message<CopiedBackup> = message({
  name: 'berth.v1.CopiedBackup',
  description: 'The backup from which a copy has its data.',
  fields: {
    time: required(time(1, 'When the backup began.')),
    earlier: text(2, "For a proof: the backup before, if PostgreSQL's archived log leads from it to this one."),
    between: time(3, 'The moment to which a second proof recovers from that backup.'),
  },
});

const line: Message<ReportLine> = message({
  name: 'berth.v1.ReportLine',
  description: 'One finding about a copy.',
  fields: {
    subject: required(text(1, 'A service, a release, or a word such as data.')),
    result: required(choice(2, 'Only a failed line decides the verdict.', { values: lineResults })),
    text: required(text(3, 'What was found.')),
  },
});

const control: Message<NonNullable<StackCopyStatus['control']>> = message({
  name: 'berth.v1.ControlRun',
  description: 'The run of the serving release, with which the new one is compared.',
  fields: { observations: required(text(1, 'Its pages and refused connections, in an internal format.')) },
});

export const stackCopyStatus: Message<StackCopyStatus> = message({
  name: 'berth.v1.StackCopyStatus',
  description: 'The progress of a copy, from which a new leader continues.',
  fields: {
    phase: choice(1, 'The present step, or the verdict. Absent until the work begins.', {
      values: [...(Object.keys(copyActivities) as ActiveCopyPhase[]), ...copyVerdicts],
    }),
    message: text(2, 'Why the copy has not passed.'),
    services: list(3, 'The services of the present step, or of the one that has failed.', serviceReport, atomicList),
    report: list(4, 'The findings, in their order.', line, atomicList),
    rollback: choice(5, 'Whether the earlier code runs on the migrated data. Absent if that was not tried.', {
      values: rollbackResults,
    }),
    control: nested(6, 'The run of the serving release. It is removed with the verdict.', control),
    finishedAt: time(7, 'When the verdict was reached.'),
    backup: nested(8, 'The backup, if the data is from one.', backup),
    preview: nested(9, 'The state of a preview.', preview),
    release: text(10, 'The StackRelease that replaces the data of the refilled stack.'),
    templates: text(11, 'A hash of the pod templates that a rehearsal tries. Its verdict holds only for these.'),
  },
});
