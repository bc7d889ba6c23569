import { required } from '../../schema/field.ts';
import {
  choice,
  flag,
  int32,
  intOrString,
  list,
  nested,
  text,
  textMap,
  texts,
  time,
} from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { type TrafficWatch, trafficWatch } from './traffic-watch.ts';

/** What a release does in each phase before its end. */
export const releaseActivities = {
  Preparing: 'preparing',
  RestoringData: 'restoring the data',
  Applying: 'writing its objects',
  Unlocking: 'unlocking the restored data',
  RollingOut: 'rolling out',
  AwaitingApproval: 'waiting for approval',
  CheckingHosts: 'checking its host names',
  Reverting: 'returning failed services to their last version',
  Completing: 'completing',
} as const;

export const releaseEnds = ['Succeeded', 'Failed', 'RolledBack', 'Cancelled', 'Superseded', 'Outdated'] as const;
const steps = ['waiting', 'starting', 'ready', 'failed', 'rolling back', 'rolled back', 'blocked', 'manual'] as const;

export type ActiveReleasePhase = keyof typeof releaseActivities;
export type ReleaseEnd = (typeof releaseEnds)[number];
export type ReleasePhase = ActiveReleasePhase | ReleaseEnd;

/** `blocked`: it waits for a service that has failed. `manual`: it, or a dependency, waits for a promotion. */
export type ServiceStep = (typeof steps)[number];

/** Where the output is that may explain why a service is not ready. */
export interface LogSource {
  readonly pod?: string;
  readonly container?: string;
  readonly checkFailure?: string;
  readonly closedPort?: number | string;
  readonly jobUid?: string;
  readonly isReady?: boolean;
  readonly note?: string;
}

export interface ServiceReport {
  readonly name: string;
  readonly step: ServiceStep;
  readonly note: string;
  readonly evidence?: LogSource;
  readonly unready?: LogSource;
}

export interface ReleaseLine {
  readonly phase: string;
  readonly text: string;
  readonly isWarning?: boolean;
  readonly isDetail?: boolean;
}

export interface StackReleaseStatus {
  readonly phase?: ReleasePhase;
  readonly outcome?: ReleaseEnd;
  readonly message?: string;
  readonly error?: string;
  readonly lastLine?: string;
  readonly release?: number;
  readonly replaceable?: boolean;
  readonly migration?: string;
  readonly overdue?: boolean;
  readonly services?: readonly ServiceReport[];
  readonly output?: readonly ReleaseLine[];
  readonly snapshots?: Readonly<Record<string, string>>;
  readonly restore?: string;
  readonly backup?: string;
  readonly importedClaim?: string;
  readonly workingHosts?: readonly string[];
  readonly judgedHosts?: readonly string[];
  readonly pageHosts?: readonly string[];
  readonly failedHosts?: readonly string[];
  readonly unjudgedServices?: readonly string[];
  readonly reverted?: readonly string[];
  readonly deferred?: boolean;
  readonly rolloutStartedAt?: string;
  readonly finishedAt?: string;
  readonly traffic?: TrafficWatch;
}

const logSource: Message<LogSource> = message({
  name: 'berth.v1.LogSource',
  description: 'Where the output is that may explain why a service is not ready.',
  fields: {
    pod: text(1, 'The name of the pod.'),
    container: text(2, 'The name of its container.'),
    checkFailure: text(3, 'The last failure of its health check.'),
    closedPort: intOrString(4, 'The routed port, if the check only connects to that.'),
    jobUid: text(5, 'The UID of a failed Job that has no pod.'),
    note: text(6, 'The state of the service at that time.'),
    isReady: flag(7, 'The container passes its checks, so their earlier failures explain nothing.'),
  },
});

export const serviceReport: Message<ServiceReport> = message({
  name: 'berth.v1.ServiceReport',
  description: 'The progress of a service.',
  fields: {
    name: required(text(1, 'Its name in the Compose file.')),
    step: required(choice(2, 'Its state.', { values: steps })),
    note: required(text(3, 'Its ready replicas, or the cause of a delay or a failure.')),
    evidence: nested(4, 'The container that has last failed.', logSource),
    unready: nested(5, 'A container that is not ready yet.', logSource),
  },
});

const line: Message<ReleaseLine> = message({
  name: 'berth.v1.ReleaseLine',
  description: 'A line that the deploying command prints.',
  fields: {
    phase: required(text(1, 'The phase that has written it.')),
    text: required(text(2, 'The text.')),
    isWarning: flag(3, 'It is printed to standard error.'),
    isDetail: flag(4, 'It names an object, and a terminal shows it only with --verbose.'),
  },
});

export const stackReleaseStatus: Message<StackReleaseStatus> = message({
  name: 'berth.v1.StackReleaseStatus',
  description: 'The progress of a release, from which a new leader continues.',
  fields: {
    phase: choice(1, 'Absent until the release begins. An Outdated release was planned for an earlier state.', {
      values: [...(Object.keys(releaseActivities) as ActiveReleasePhase[]), ...releaseEnds],
    }),
    outcome: choice(2, 'The final phase, once it is known.', { values: releaseEnds }),
    message: text(3, 'What the release waits for, or why it has not succeeded.'),
    error: text(4, 'Why the release could not continue.'),
    lastLine: text(27, 'The last line in the log of the Job that has failed. Known secret values are masked.'),
    release: int32(5, 'Its number in the history of the stack.'),
    replaceable: flag(6, 'It is failing or waits for approval, so another release may replace it.'),
    migration: text(7, 'The service whose migration is running.'),
    overdue: flag(8, 'The rollout has taken longer than spec.timeoutSeconds.'),
    services: list(9, 'The services, in their start order.', serviceReport, atomicList),
    output: list(10, 'The changes and the warnings.', line, atomicList),
    snapshots: textMap(11, 'By claim, the VolumeSnapshots that were taken before the first change.'),
    restore: text(12, 'The Restore that replaces the data.'),
    backup: text(25, 'The backup that the release restores. Such a release does not judge the services.'),
    importedClaim: text(26, 'The claim into which the release imports data. It does not judge the services either.'),
    workingHosts: texts(13, 'The hosts and paths that answered before the first change.', atomicList),
    judgedHosts: texts(14, 'Those that must answer afterwards.', atomicList),
    failedHosts: texts(15, 'Those that have given only errors since the rollout.', atomicList),
    reverted: texts(16, 'The services that return to their last version.', atomicList),
    rolloutStartedAt: time(17, 'When all objects had been written.'),
    finishedAt: time(18, 'When the release ended.'),
    traffic: nested(28, 'The watch of its requests, which continues after a success.', trafficWatch),
    deferred: flag(19, 'Removals or other changes wait for the rollout of a release that nobody follows.'),
    unjudgedServices: texts(20, 'The services whose hosts may give errors, such as a maintenance page.', atomicList),
    pageHosts: texts(21, 'The judged hosts that led to a page, so that the status 404 is an error too.', atomicList),
  },
});
