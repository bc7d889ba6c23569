import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { choice, flag, int64, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { operationRules } from './operation-rules.ts';
import { type ReleaseAuthor, releaseAuthor } from './stack-release.ts';

const modes = ['Failover', 'Move'] as const;
const endPhases = ['Succeeded', 'Failed', 'Cancelled', 'Refused'] as const;
const activePhases = ['Planned', 'Switching', 'Starting'] as const;

export interface StackMoveSpec {
  readonly stack: string;
  readonly mode: (typeof modes)[number];
  readonly node?: string;
  readonly force?: boolean;
  readonly confirmed?: boolean;
  readonly cancelled?: boolean;
  readonly author?: ReleaseAuthor;
}

export interface StackMoveVolume {
  readonly claim: string;
  readonly name: string;
  readonly from: string;
  readonly to?: string;
  readonly copyTime?: string;
  readonly predatesRestore?: boolean;
  readonly warning?: string;
  readonly obstacle?: string;
  readonly needsRestore?: boolean;
  readonly backup?: string;
  readonly switched?: boolean;
  readonly generation?: number;
  readonly overtaken?: boolean;
  readonly lostSince?: string;
  readonly lostUntil?: string;
  readonly hadStopped?: boolean;
}

export interface StackMoveStatus {
  readonly phase?: (typeof activePhases | typeof endPhases)[number];
  readonly reason?: 'Superseded';
  readonly message?: string;
  readonly node?: string;
  readonly addresses?: readonly string[];
  readonly volumes?: readonly StackMoveVolume[];
  readonly startedAt?: string;
  readonly switchedAt?: string;
  readonly finishedAt?: string;
}

export interface StackMove extends ApiObject {
  readonly spec: StackMoveSpec;
  readonly status?: StackMoveStatus;
}

const spec: Message<StackMoveSpec> = message({
  name: 'berth.v1.StackMoveSpec',
  description: 'The request. Only `confirmed` and `cancelled` can be set later, and neither can be unset.',
  fields: {
    stack: required(text(1, 'The name of the stack.')),
    mode: required(choice(2, 'A failover uses standby copies, and a move loses no write.', { values: modes })),
    node: text(3, 'The target of a move, or the lost node. A failover can find that by itself.'),
    force: flag(4, 'Fails over although the pods cannot start on the node of the standby copies now.'),
    confirmed: flag(5, 'Accepts the plan in the status. Nothing changes before.'),
    cancelled: flag(6, 'Stops a move unless its volumes are already switching.'),
    author: nested(7, 'The user who has created the object. The server sets it.', releaseAuthor),
  },
});

const volume: Message<StackMoveVolume> = message({
  name: 'berth.v1.StackMoveVolume',
  description: 'What happens to one volume.',
  fields: {
    claim: required(text(1, 'The name of its claim.')),
    name: required(text(2, 'Its name in the Compose file.')),
    from: required(text(3, 'The node that it leaves.')),
    to: text(4, 'The node to which it goes.'),
    copyTime: time(5, 'A failover keeps every write from before this time.'),
    predatesRestore: flag(6, 'The standby copy has data that a restore has replaced.'),
    warning: text(7, 'What else the user must know before the failover.'),
    obstacle: text(8, 'Why it stays on its node.'),
    needsRestore: flag(9, 'It has no usable standby copy.'),
    backup: text(10, 'Its last backup, if it needs a restore.'),
    switched: flag(11, 'This operation has taken it to another node.'),
    generation: int64(12, 'Its generation at the time of the plan. Later switches may be those of other operations.'),
    overtaken: flag(13, 'Another operation has taken it to another node, or is doing so.'),
    lostSince: time(14, 'A failover, also that of another operation, has lost the writes from this time on.'),
    lostUntil: time(15, 'When that failover switched the volume.'),
    hadStopped: flag(16, 'The old node is known to have accepted no write after lostUntil.'),
  },
});

const status: Message<StackMoveStatus> = message({
  name: 'berth.v1.StackMoveStatus',
  description: 'The plan and the progress, from which a new leader continues.',
  fields: {
    phase: choice(1, 'The present step, or the result. `Refused` has changed nothing.', {
      values: [...activePhases, ...endPhases],
    }),
    message: text(2, 'What it waits for, or why it has not succeeded.'),
    node: text(3, 'The target of a move, or the lost node.'),
    addresses: texts(4, 'The addresses of the lost node, which DNS records may name.', atomicList),
    volumes: list(5, 'The volumes that are concerned.', volume, atomicList),
    startedAt: time(6, 'When the volumes were asked to switch.'),
    switchedAt: time(7, 'When the last volume had switched.'),
    finishedAt: time(8, 'When it ended.'),
    reason: choice(9, 'It has failed because another operation has overtaken it.', { values: ['Superseded'] }),
  },
});

const moveMessage: Message<StackMove> = message({
  name: 'berth.v1.StackMove',
  description: 'The failover or the move of all volumes of a Compose stack.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The request.', spec)),
    status: nested(3, 'The plan and the progress.', status),
  },
});

export function isMoveFinished({ status }: Pick<StackMove, 'status'>): boolean {
  return endPhases.some((phase) => phase === status?.phase);
}

export const stackMove: Kind<StackMove> = kind({
  ...operationRules,
  kind: 'StackMove',
  plural: 'stackmoves',
  singular: 'stackmove',
  namespaced: true,
  message: moveMessage,
  specChanged: specDiffers,
  checkCreate({ spec: { cancelled, mode, node, stack } }, errors) {
    errors.invalidIf('spec.stack', stack, checkDnsLabel(stack));
    if (node !== undefined || mode === 'Move') errors.invalidIf('spec.node', node ?? '', checkDnsSubdomain(node ?? ''));
    if (cancelled) errors.forbidden('spec.cancelled', 'can only be set later');
  },
  checkUpdate(object, old, errors) {
    const request = (each: StackMove) => ({ ...each, spec: { ...each.spec, confirmed: true, cancelled: true } });
    if (specDiffers(request(object), request(old))) errors.forbidden('spec', 'cannot be changed');
    for (const field of ['confirmed', 'cancelled'] as const)
      if (old.spec[field] && !object.spec[field]) errors.forbidden(`spec.${field}`, 'cannot be unset');
    if (object.spec.cancelled && object.spec.mode === 'Failover')
      errors.forbidden('spec.cancelled', 'a failover cannot be cancelled');
  },
  columns: [
    nameColumn,
    textColumn('Stack', 'The stack whose volumes switch.', (each) => each.spec.stack),
    textColumn('Mode', 'Failover or Move.', (each) => each.spec.mode),
    textColumn('Node', 'The target of a move, or the lost node.', (each) => each.status?.node ?? ''),
    textColumn('Phase', 'Its step or its result.', (each) => each.status?.phase ?? 'Planning'),
    textColumn('Message', 'What it waits for, or why it has failed.', (each) => each.status?.message ?? ''),
    ageColumn,
  ],
});
