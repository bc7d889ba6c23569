import { ApiError, type ApiObject, resources, storedKinds } from '@berth/api';
import { decodeStored, parseStorageKey } from '@berth/registry';
import type { UpgradeResult } from '@berth/scenario';
import { openFork } from '../fork/fork.ts';
import { modelContext } from '../fork/machines.ts';
import { differenceText } from '../fork/object-writes.ts';
import type { ForkState } from '../state/fork-state.ts';

/** How long the controllers run after the grace period of a new leader. */
const observedMs = 10_000;

/** Runs this version of Berth on the state without any change, and writes every object back in a dry run. */
export async function checkUpgrade(state: ForkState): Promise<UpgradeResult> {
  const fork = await openFork(state, { seed: 1 });
  const { core, world } = fork;
  const changed = new Map<string, { readonly before: ApiObject | undefined; after: ApiObject | undefined }>();
  using _following = core.cache.onChange(({ after, before, key, resource }) => {
    const object = `${resource}/${key}`;
    changed.set(object, { before: changed.has(object) ? changed.get(object)?.before : before, after });
  });
  await world.runFor(fork.graceMs + observedMs);
  const rewritten = [...changed].flatMap(([object, { after, before }]) => {
    const message =
      before === undefined ? after && 'created' : after === undefined ? 'deleted' : differenceText(before, after);
    return message ? [{ object, message }] : [];
  });
  const kinds = new Map(storedKinds(core.registry.kinds.all).map((kind) => [kind.resource, kind]));
  const mayBeCustom = state.withheld.has(resources.customResourceDefinitions.resource);
  const unreadable: UpgradeResult['unreadable'][number][] = [];
  const context = { ...modelContext, dryRun: true, fieldValidation: 'Strict' } as const;
  const check = async (): Promise<void> => {
    for (const kv of state.kvs) {
      const { resource = '', ...name } = parseStorageKey(kv.key) ?? { name: '' };
      const [kind, object] = [kinds.get(resource), kv.key.slice('/registry/'.length)];
      // Secrets have no values in a fork, so they would not be valid.
      if (resource === '' || resource === resources.secrets.resource || (kind === undefined && mayBeCustom)) continue;
      if (kind === undefined) unreadable.push({ object, message: 'this version does not serve its kind' });
      if (kind === undefined || changed.has(object)) continue;
      try {
        const { written } = await core.registry.replace(kind, name, 'object', decodeStored(kv), context);
        const message = differenceText(decodeStored(kv), written.object());
        if (message !== '') rewritten.push({ object, message: `at its next update: ${message}` });
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        unreadable.push({ object, message: error.message });
      }
    }
  };
  await world.run(check());
  return { unreadable, rewritten };
}
