import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { Delegations } from '../../src/authn/delegations.ts';
import { releaseAdmission, releaseWriteContext } from '../../src/stacks/release-admission.ts';

const ann = { user: 'ann', groups: ['shop'] };

/** The author that is stored after a write that names `root`. */
async function authorAfter(operation: string, context: object, kind: object = resources.stackReleases) {
  const draft = { spec: { author: { user: 'root' } } };
  const request = {
    context: { cause: 'user:ann', requester: ann, ...context },
    kind,
    name: { name: 'shop.1' },
    operation,
  };
  if (releaseAdmission.appliesTo(kind as never, operation as never)) {
    await releaseAdmission.permit?.(request as never);
    await releaseAdmission.complete?.(draft as never, request as never);
  }
  return draft.spec.author;
}

test.each([ann, { ...ann, uid: 'u', extra: { scope: ['a'] } }])('the author is the requester %j', async (requester) => {
  expect(await authorAfter('create', { requester })).toStrictEqual(requester);
});

test('a constrained impersonation cannot create a release, but can delete one and create other objects', async () => {
  const context = { requester: { ...ann, constraint: {} } };
  await expect(authorAfter('create', context)).rejects.toThrow('constraint of an impersonation');
  expect(await authorAfter('delete', context)).toEqual({ user: 'root' });
  expect(await authorAfter('create', context, resources.secrets)).toEqual({ user: 'root' });
});

test('only the leader writes the status, and that keeps the author', async () => {
  await expect(authorAfter('status', {})).rejects.toThrow('only servers write the status');
  expect(await authorAfter('status', releaseWriteContext)).toEqual({ user: 'root' });
});

test('the same holds for the copy of a stack', async () => {
  expect(await authorAfter('create', {}, resources.stackCopies)).toEqual(ann);
  await expect(authorAfter('status', {}, resources.stackCopies)).rejects.toThrow('only servers write the status');
});

/** The spec that is stored after an update from `before`. */
async function specAfter(kind: object, spec: object, before: object, requester: object = ann, operation = 'update') {
  const draft = { spec };
  const request = { before: { spec: before }, context: { requester }, kind, name: { name: 'shop' }, operation };
  if (releaseAdmission.appliesTo(kind as never, operation as never))
    await releaseAdmission.complete?.(draft as never, request as never);
  return draft.spec;
}

test.each([resources.stackCopies, resources.imageWatches])(
  'the user who changes the spec of a $kind becomes its author',
  async (kind) => {
    const stored = { author: { user: 'root' } };
    expect(await specAfter(kind, stored, stored)).toEqual(stored);
    expect(await specAfter(kind, { ...stored, keep: true }, stored)).toEqual({ author: ann, keep: true });
    expect(await authorAfter('create', {}, kind)).toEqual(ann);
    await expect(authorAfter('status', {}, kind)).rejects.toThrow('only servers write the status');
  },
);

test('a schedule has an author only if it starts stacks, and only its controller passes that on', async () => {
  const { backupSchedules, stackCopies } = resources;
  const named = { author: { user: 'root' } };
  for (const operation of ['create', 'update'])
    expect(await specAfter(backupSchedules, { start: named }, {}, ann, operation)).toEqual({ start: { author: ann } });
  expect(await specAfter(backupSchedules, { verify: true }, {})).toEqual({ verify: true });
  const controller = { user: 'system:controller:scheduled-proof', groups: ['system:servers'] };
  expect(await specAfter(stackCopies, named, {}, controller)).toEqual(named);
  for (const other of [
    { ...controller, groups: [] },
    { ...controller, user: 'system:controller:job' },
  ])
    expect(await specAfter(stackCopies, named, {}, other)).toEqual({ author: other });
});

test('a delegation holds only inside the process, and until it is closed or revoked', async () => {
  let isRevoked = false;
  const delegations = new Delegations(() => isRevoked);
  const authenticate = delegations.before(async () => undefined);
  const delegation = delegations.open(ann);
  const requesterAt = (socket?: object) => authenticate({ authorization: delegation.authorization, socket } as never);
  expect([await requesterAt(), await requesterAt({})]).toEqual([ann, undefined]);
  isRevoked = true;
  await expect(requesterAt()).rejects.toThrow('the access of ann was revoked');
  delegation[Symbol.dispose]();
  expect(await requesterAt()).toBeUndefined();
});

test('the history names the user who has created a StackMove', async () => {
  expect(await authorAfter('create', {}, resources.stackMoves)).toEqual(ann);
});
