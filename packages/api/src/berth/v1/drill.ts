import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { choice, int32, json, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import type { Section } from '../../section/section.ts';
import { operationRules } from './operation-rules.ts';

/** A fault that an agent carries out. */
export interface DrillFault {
  readonly id: string;
  /** `Kill` or `Silence`. */
  readonly type: string;
  readonly node: string;
  readonly containerIds?: readonly string[];
  readonly durationMs?: number;
}

/** The result of an agent's latest `Kill`. An agent that supports drills reports at least an empty object. */
export interface DrillAgentReport {
  readonly id?: string;
  readonly error?: string;
}

/** A node's faults, by their id. */
export const drillSection: Section<DrillFault, DrillAgentReport> = { name: 'drill' };

export interface DrillEffect {
  readonly number: number;
  readonly atMs?: number;
  readonly text: string;
}

export interface DrillStatus {
  readonly phase?: 'Running' | 'Passed' | 'Failed' | 'Aborted' | 'Rejected';
  readonly message?: string;
  readonly grade?: string;
  readonly startedAt?: string;
  readonly updatedAt?: string;
  readonly finishedAt?: string;
  readonly runner?: string;
  readonly leaders?: readonly string[];
  readonly faults?: readonly DrillFault[];
  readonly effects?: readonly DrillEffect[];
  readonly report?: Readonly<Record<string, unknown>>;
}

export interface Drill extends ApiObject {
  /** A scenario. `@berth/scenario` parses it. */
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status?: DrillStatus;
}

const fault: Message<DrillFault> = message({
  name: 'berth.v1.DrillFault',
  description: 'A fault that the agent of a node carries out.',
  fields: {
    id: required(text(1, 'Identifies the fault in the cluster.')),
    type: required(text(2, 'What the agent does.', { values: ['Kill', 'Silence'] })),
    node: required(text(3, 'The name of the node.')),
    containerIds: texts(4, 'The containers to kill.', atomicList),
    durationMs: int32(5, 'After this time the agent ends its silence, also if it reaches no server.'),
  },
});

const effect: Message<DrillEffect> = message({
  name: 'berth.v1.DrillEffect',
  description: 'Something that a step of a drill did.',
  fields: {
    number: required(int32(1, 'Counts the effects of the drill from 1.')),
    atMs: int32(2, 'The time since the start of the drill.'),
    text: required(text(3, 'What happened.')),
  },
});

const status: Message<DrillStatus> = message({
  name: 'berth.v1.DrillStatus',
  description: 'The progress and the result of a drill. Only servers write it.',
  fields: {
    phase: choice(1, 'Absent until the leader has seen the drill. A rejected drill has caused no fault.', {
      values: ['Running', 'Passed', 'Failed', 'Aborted', 'Rejected'],
    }),
    message: text(2, 'The first finding, or why the drill was aborted or rejected.'),
    grade: text(3, 'A: all checks hold. B: warnings. C: recovered late. F: not recovered, or aborted.'),
    startedAt: time(4, 'When the drill began.'),
    updatedAt: time(5, 'When the runner last confirmed that it is running the drill.'),
    finishedAt: time(6, 'When the drill ended.'),
    runner: text(7, 'The server that runs the drill: the leader at its start.'),
    leaders: texts(
      8,
      'The leader, and during a move also the next one. Any other leader aborts the drill.',
      atomicList,
    ),
    faults: list(9, 'The faults that agents are carrying out.', fault, atomicList),
    effects: list(10, 'The latest effects of a running drill.', effect, atomicList),
    report: json(11, 'The measurements, checks and findings.'),
  },
});

const drillMessage: Message<Drill> = message({
  name: 'berth.v1.Drill',
  description:
    'Faults and checks that the leader runs once on this cluster. Deleting it aborts it and ends its faults.',
  fields: {
    ...apiObjectFields,
    spec: required(json(2, 'The scenario: seed, steps, checks, limits and assume. It cannot be changed.')),
    status: nested(3, 'The progress and the result.', status),
  },
});

export function isDrillFinished({ status }: Drill): boolean {
  return status?.phase !== undefined && status.phase !== 'Running';
}

/** The faults that agents must be carrying out for these drills. */
export function activeDrillFaults(drills: readonly Drill[]): readonly DrillFault[] {
  return drills.flatMap(({ metadata, status }) =>
    status?.phase === 'Running' && metadata.deletionTimestamp === undefined ? (status.faults ?? []) : [],
  );
}

export const drill: Kind<Drill> = kind({
  ...operationRules,
  kind: 'Drill',
  plural: 'drills',
  singular: 'drill',
  namespaced: false,
  message: drillMessage,
  checkUpdate(object, old, errors) {
    if (specDiffers(object, old)) errors.forbidden('spec', 'cannot be changed: create another Drill');
  },
  columns: [
    nameColumn,
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Grade', 'Its result.', ({ status }) => status?.grade ?? ''),
    textColumn(
      'Message',
      'Its progress or result.',
      ({ status }) => status?.message ?? status?.effects?.at(-1)?.text ?? '',
    ),
    ageColumn,
  ],
});
