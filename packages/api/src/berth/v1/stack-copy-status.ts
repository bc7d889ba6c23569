import { required } from '../../schema/field.ts';
import { choice, list, nested, text, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type ServiceReport, serviceReport } from './stack-release-status.ts';

/** What a rehearsal does in each phase before its verdict. */
export const rehearsalActivities = {
  Preparing: 'checking that the stack can be copied',
  Copying: 'copying the data',
  StartingControl: 'starting the serving release on the copy',
  Releasing: 'applying the new release to the copy',
  Checking: 'running the check services',
  RollingBack: 'starting the earlier code on the migrated data',
} as const;

export const rehearsalVerdicts = ['Passed', 'Failed', 'NotRehearsed'] as const;
const lineResults = ['passed', 'failed', 'warning', 'unchecked', 'note'] as const;
const rollbackResults = ['works', 'fails'] as const;

export type ActiveCopyPhase = keyof typeof rehearsalActivities;
export type RehearsalVerdict = (typeof rehearsalVerdicts)[number];

/** One finding of a rehearsal. */
export interface RehearsalLine {
  /** A service, a release, or a word such as `data`. */
  readonly subject: string;
  readonly result: (typeof lineResults)[number];
  readonly text: string;
}

export interface StackCopyStatus {
  readonly phase?: ActiveCopyPhase | RehearsalVerdict;
  readonly message?: string;
  readonly services?: readonly ServiceReport[];
  readonly report?: readonly RehearsalLine[];
  readonly rollback?: (typeof rollbackResults)[number];
  readonly control?: { readonly observations: string };
  readonly finishedAt?: string;
}

const line: Message<RehearsalLine> = message({
  name: 'berth.v1.RehearsalLine',
  description: 'One finding of a rehearsal.',
  fields: {
    subject: required(text(1, 'A service, a release, or a word such as data.')),
    result: required(choice(2, 'Only a failed line decides the verdict.', { values: lineResults })),
    text: required(text(3, 'What was found.')),
  },
});

const control: Message<NonNullable<StackCopyStatus['control']>> = message({
  name: 'berth.v1.ControlRun',
  description: 'The run of the serving release, with which the new one is compared.',
  fields: { observations: required(text(1, 'Its pages, tables and refused connections, in an internal format.')) },
});

export const stackCopyStatus: Message<StackCopyStatus> = message({
  name: 'berth.v1.StackCopyStatus',
  description: 'The progress of a rehearsal, from which a new leader continues.',
  fields: {
    phase: choice(1, 'The present step, or the verdict. Absent until the rehearsal begins.', {
      values: [...(Object.keys(rehearsalActivities) as ActiveCopyPhase[]), ...rehearsalVerdicts],
    }),
    message: text(2, 'Why the rehearsal has not passed.'),
    services: list(3, 'The services of the present step, or of the one that has failed.', serviceReport, atomicList),
    report: list(4, 'The findings, in their order.', line, atomicList),
    rollback: choice(5, 'Whether the earlier code runs on the migrated data. Absent if that was not tried.', {
      values: rollbackResults,
    }),
    control: nested(6, 'The run of the serving release. It is removed with the verdict.', control),
    finishedAt: time(7, 'When the verdict was reached.'),
  },
});
