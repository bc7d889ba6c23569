import {
  type KeyRange,
  type KeyValue,
  type Operation,
  type RecoverOptions,
  type Restored,
  type RestoreOptions,
  recoverMember,
  restoreSnapshot,
} from '@berth/store';
import { StateChanges } from './state-changes.ts';
import { stopUnfinishedWork } from './unfinished-work.ts';

interface EpochOptions extends Pick<RestoreOptions, 'amend' | 'world'> {
  /** Receives what the operator has to know. */
  readonly note: (text: string) => void;
}

/** Every restore of a cluster's state calls this, and not the store's function. */
export function restoreState(options: RestoreOptions & EpochOptions): Promise<Restored> {
  return restoreSnapshot({ ...options, amend: (valuesIn) => epochChanges(options, valuesIn) });
}

/** Every recovery of a cluster calls this, and not the store's function. */
export function recoverState(options: RecoverOptions & EpochOptions): ReturnType<typeof recoverMember> {
  return recoverMember({ ...options, amend: (valuesIn) => epochChanges(options, valuesIn) });
}

/** The caller's changes, followed by those of every epoch. A transaction may write a key only once. */
export function epochChanges(
  { amend, note, world }: EpochOptions,
  valuesIn: Restored['valuesIn'],
): readonly Operation[] {
  const own = amend?.(valuesIn) ?? [];
  const ranges = own.filter((each) => each.kind === 'delete');
  const byKey = new Map(own.map((each) => [keyOf(each), each]));
  const amended = (range: KeyRange): readonly KeyValue[] =>
    valuesIn(range).flatMap((kv) => {
      const change = byKey.get(kv.key);
      if (change?.kind === 'put') return { ...kv, value: change.value };
      return change !== undefined || ranges.some(({ from, to = '' }) => kv.key >= from && kv.key < to) ? [] : kv;
    });
  const state = new StateChanges(amended);
  for (const text of stopUnfinishedWork(state, world.clock.wallMs())) note(text);
  for (const each of state.operations) byKey.set(keyOf(each), each);
  return [...byKey.values()];
}

function keyOf(operation: Operation): string {
  return operation.kind === 'put' ? operation.key : operation.from;
}
