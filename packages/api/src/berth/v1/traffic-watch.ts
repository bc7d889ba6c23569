import { required } from '../../schema/field.ts';
import { choice, int32, list, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

const states = ['Watching', 'Withdrawing', 'Passed', 'Withdrawn', 'Failing', 'NotJudged', 'Superseded'] as const;

/** A method and path that worked before a release, and fails with it. Responses with 4xx are not counted. */
export interface FailingPath {
  readonly request: string;
  readonly errors: number;
  readonly requests: number;
  readonly earlierErrors: number;
  readonly earlierRequests: number;
}

export interface TrafficWatch {
  readonly state: (typeof states)[number];
  readonly earlierRelease: number;
  readonly changedAt: string;
  readonly startedServices?: readonly string[];
  readonly keptServices?: readonly string[];
  readonly unjudgedBackends?: readonly string[];
  readonly obstacle?: string;
  readonly message?: string;
  readonly paths?: readonly FailingPath[];
  readonly command?: string;
  readonly withdrawal?: string;
  readonly endedAt?: string;
}

const failingPath: Message<FailingPath> = message({
  name: 'berth.v1.FailingPath',
  description: 'A method and path that worked before a release, and fails with it. Responses with 4xx are not counted.',
  fields: {
    request: required(text(1, 'The method, host and path. * stands for a number, a UUID or a hash.')),
    errors: required(int32(2, 'Its responses with 5xx since the release.')),
    requests: required(int32(3, 'Its requests since the release.')),
    earlierErrors: required(int32(4, 'Its responses with 5xx before the release.')),
    earlierRequests: required(int32(5, 'Its requests before the release.')),
  },
});

export const trafficWatch: Message<TrafficWatch> = message({
  name: 'berth.v1.TrafficWatch',
  description: 'The comparison of the requests after a successful release with those before it.',
  fields: {
    state: required(choice(1, 'A Failing release breaks requests, and has not been withdrawn.', { values: states })),
    earlierRelease: required(int32(2, 'The release that served before.')),
    changedAt: required(time(3, 'When the release made its first change.')),
    startedServices: texts(4, 'The workloads whose replicas the release has started.', atomicList),
    keptServices: texts(5, 'The other workloads that were ready before the release.', atomicList),
    unjudgedBackends: texts(12, 'The Services whose errors are intended, as those of a maintenance page.', atomicList),
    obstacle: text(6, 'Why the stack does not return to the earlier release by itself.'),
    message: text(7, 'What was compared, or why the release was not judged.'),
    paths: list(
      8,
      'The failing paths with the most errors. They are part of the request log.',
      failingPath,
      atomicList,
    ),
    command: text(9, 'The command that returns a Failing release to the earlier one.'),
    withdrawal: text(10, 'The StackRelease that returns to the earlier release.'),
    endedAt: time(11, 'When the watch ended.'),
  },
});

export function isWatching(traffic: TrafficWatch | undefined): boolean {
  return traffic?.state === 'Watching' || traffic?.state === 'Withdrawing';
}
