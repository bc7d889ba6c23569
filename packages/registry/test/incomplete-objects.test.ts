import { ApiError, type Kind, kinds, type Message } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

type FieldType = Message<object>['fieldList'][number]['type'];

/**
 * Objects that each hold one branch of the schema and end in an empty value: `{}`, `{spec: {}}`, `{spec: {containers:
 * [{}]}}`.
 */
function skeletons(message: Message<object>, levels: number): readonly object[] {
  if (levels === 0) return [{}];
  const branches = message.fieldList.flatMap(({ name, type }) =>
    branchesOf(type, levels - 1).map((value) => ({ [name]: value })),
  );
  return [{}, ...branches];
}

function branchesOf(type: FieldType, levels: number): readonly unknown[] {
  if (type.kind === 'message') return skeletons(type.message, levels);
  return type.kind === 'list' ? [[], ...branchesOf(type.of, levels).map((element) => [element])] : [];
}

test.each(kinds)(
  'an incomplete $kind causes a client error, never an internal error',
  async ({ kind, resource, message, namespaced }: Kind) => {
    await using engine = await openTestRegistry();
    const namespace = namespaced ? 'default' : undefined;
    const failures: unknown[] = [];
    const note = (body: object) => (error: unknown) => {
      if (!(error instanceof ApiError) || error.code >= 500) failures.push({ body, error });
      return undefined;
    };
    const bodies = skeletons(message as unknown as Message<object>, 4);
    expect(bodies.length).toBeGreaterThan(1);
    for (const [index, skeleton] of bodies.entries()) {
      const name = `x${index}`;
      const body = { ...skeleton, metadata: { name } };
      const made = await engine.registry.create(resource, namespace, body, admin).catch(note(body));
      if (made === undefined) continue;
      const ref = { resource, name, ...(namespace === undefined ? {} : { namespace }) };
      await engine.registry.update(ref, { metadata: { name } }, admin).catch(note({ kind, update: body }));
    }
    expect(failures).toEqual([]);
  },
);
